package cluster

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/util/testobjects"
	"github.com/service-conformance/conformance/internal/util/wait"
)

var _ contract.Accountable = (*Cluster)(nil)

// namespaceStallTimeout is how long to wait for the next namespace to disappear before the remaining ones count as leftovers. The namespace
// controller works through a backlog at its own pace, so the total wait has no limit.
const namespaceStallTimeout = time.Minute

// CloseAndAccount implements contract.Accountable. It calls Close, and lists the objects that the run left behind, such as a DNS Service backup.
func (c *Cluster) CloseAndAccount(ctx context.Context, run string) (environment.Residue, error) {
	err := c.Close(ctx)
	if err != nil && c.server != nil && c.waitOutOutage(ctx) == nil { // retry if the API server was down during Close
		err = c.Close(ctx)
	}
	r, lookErr := findResidue(ctx, c.client, run, []string{run, c.runID}, c.description.Has(spec.ServiceCIDRAPI))
	return r, errors.Join(err, lookErr)
}

// findResidue looks for the objects of a run. labels lists the RunLabel values that the run's namespaces can have.
func findResidue(ctx context.Context, client apiclient.Interface, run string, labels []string, serviceCIDRAPI bool) (environment.Residue, error) {
	r := environment.Residue{Looked: []string{"Namespaces"}}
	namespaces, err := awaitNamespaceDeletion(ctx, client, labels)
	if err != nil {
		return r, err
	}
	for _, ns := range namespaces {
		line := "Namespace " + ns.Name
		if ns.DeletionTimestamp != nil {
			line += ", which is being deleted" + deletionBlockers(ctx, client, &ns)
		}
		r.Left = append(r.Left, line)
	}
	switch _, err := client.CoreV1().ConfigMaps(metav1.NamespaceSystem).Get(ctx, dnsBackupName, metav1.GetOptions{}); {
	case err == nil:
		r.Left = append(r.Left, fmt.Sprintf("ConfigMap %s/%s, a backup of the DNS Service", metav1.NamespaceSystem, dnsBackupName))
		fallthrough
	case apierrors.IsNotFound(err):
		r.Looked = append(r.Looked, "ConfigMaps")
	case !apierrors.IsForbidden(err): // a run that may not read ConfigMaps has created no backup
		return r, fmt.Errorf("look for the ConfigMap %s: %w", dnsBackupName, err)
	}
	if !serviceCIDRAPI {
		return r, nil
	}
	cidrs, err := client.NetworkingV1().ServiceCIDRs().List(ctx, metav1.ListOptions{})
	if err != nil {
		return r, fmt.Errorf("list the ServiceCIDRs: %w", err)
	}
	for _, s := range cidrs.Items {
		if strings.HasPrefix(s.Name, "conformance-"+run) {
			r.Left = append(r.Left, "ServiceCIDR "+s.Name)
		}
	}
	r.Looked = append(r.Looked, "ServiceCIDRs")
	addresses, err := client.NetworkingV1().IPAddresses().List(ctx, metav1.ListOptions{LabelSelector: testobjects.RunLabel + "=" + run})
	if err != nil {
		return r, ignoreNotFoundOrForbidden(err)
	}
	r.Looked = append(r.Looked, "IPAddresses")
	if len(addresses.Items) > 0 {
		r.Left = append(r.Left, fmt.Sprintf("%d IPAddresses, such as %s", len(addresses.Items), addresses.Items[0].Name))
	}
	return r, nil
}

// awaitNamespaceDeletion waits for the run's terminating namespaces to disappear, and returns the namespaces that remain.
func awaitNamespaceDeletion(ctx context.Context, client apiclient.Interface, labels []string) ([]corev1.Namespace, error) {
	fewest, progress := math.MaxInt, time.Now()
	for {
		all, err := client.CoreV1().Namespaces().List(ctx, metav1.ListOptions{LabelSelector: fmt.Sprintf("%s in (%s)", testobjects.RunLabel, strings.Join(labels, ","))})
		if err != nil {
			return nil, fmt.Errorf("list the Namespaces of the run: %w", err)
		}
		if len(all.Items) < fewest || time.Since(progress) > namespaceStallTimeout/12 && loadBalancerDeletionPending(ctx, client) {
			fewest, progress = len(all.Items), time.Now()
		}
		terminating := slices.ContainsFunc(all.Items, func(ns corev1.Namespace) bool { return ns.DeletionTimestamp != nil })
		if !terminating || time.Since(progress) > namespaceStallTimeout {
			return all.Items, nil
		}
		if wait.Sleep(ctx, 500*time.Millisecond) != nil {
			return all.Items, nil //nolint:nilerr // an interrupted wait reports what is left, as a stalled one does
		}
	}
}
