package cluster

import (
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/service-conformance/conformance/framework/candidate/apiclient/fromclientset"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

func TestResidueIsWhatTheRunLeft(t *testing.T) {
	namespace := func(name, run string) *corev1.Namespace {
		return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{testobjects.RunLabel: run}}}
	}
	cidr := func(name string) *networkingv1.ServiceCIDR {
		return &networkingv1.ServiceCIDR{ObjectMeta: metav1.ObjectMeta{Name: name}}
	}
	client := fake.NewClientset(namespace("of-checks", "run"), namespace("of-agents", "cluster"), namespace("of-others", "other"), cidr("kubernetes"), cidr("conformance-run-1-2"), cidr("conformance-other-1-2"),
		&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: dnsBackupName}})
	r, err := findResidue(t.Context(), fromclientset.Of(client), "run", []string{"run", "cluster"}, true)
	want := []string{"Namespace of-agents", "Namespace of-checks", "ConfigMap kube-system/conformance-set-aside, a backup of the DNS Service", "ServiceCIDR conformance-run-1-2"}
	if err != nil || !slices.Equal(r.Left, want) {
		t.Errorf("left %q, want %q, error %v", r.Left, want, err)
	}
	r, err = findResidue(t.Context(), fromclientset.Of(fake.NewClientset(namespace("of-others", "other"))), "run", []string{"run"}, true)
	if err != nil || len(r.Left) > 0 {
		t.Errorf("left %q, error %v", r.Left, err)
	}
}

func TestNamespacesAreLeftOnlyIfTheirDeletionStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := fake.NewClientset()
		namespaces := client.CoreV1().Namespaces()
		for i := range 61 {
			namespaces.Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{
				Name: strconv.Itoa(i), Labels: map[string]string{testobjects.RunLabel: "run"}, DeletionTimestamp: new(metav1.Now()),
			}}, metav1.CreateOptions{})
		}
		go func() { // a slow namespace controller, which never deletes the last namespace
			for i := range 60 {
				time.Sleep(3 * time.Second)
				namespaces.Delete(t.Context(), strconv.Itoa(i), metav1.DeleteOptions{})
			}
		}()
		r, err := findResidue(t.Context(), fromclientset.Of(client), "run", []string{"run"}, false)
		if want := []string{"Namespace 60, which is being deleted"}; err != nil || !slices.Equal(r.Left, want) {
			t.Errorf("left %q, want %q, error %v", r.Left, want, err)
		}
	})
}
