package cluster

import (
	"context"
	"fmt"
	"maps"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

// trafficNamespace returns a namespace for test pods. Some use the host network, which the baseline Pod Security Standard forbids.
func (c *Cluster) trafficNamespace(name string) *corev1.Namespace {
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{candidate.RunLabel: c.runID, candidate.PodSecurityLabel: "privileged"}}}
	c.options.Metadata.AddTo(ns)
	return ns
}

// objectLabels returns the labels of the tier's own objects, other than namespaces.
func (c *Cluster) objectLabels() map[string]string {
	labels := map[string]string{}
	maps.Copy(labels, c.options.Metadata.ObjectLabels)
	labels[candidate.RunLabel] = c.runID
	return labels
}

// sharedNamespace is a namespace that is created when it is first needed, and lasts until the run ends.
type sharedNamespace struct {
	mu      sync.Mutex
	name    string // set once it may exist
	created bool
}

func (n *sharedNamespace) ensure(ctx context.Context, c *Cluster, name string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.created {
		return nil
	}
	n.name = name
	// An interruption must not cut the request off: the server could carry it out after remove has run.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), candidate.InsistTimeout)
	defer cancel()
	if _, err := candidate.Create(ctx, c.client.CoreV1().Namespaces(), c.trafficNamespace(name)); err != nil && !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("create namespace %s: %w", name, err)
	}
	n.created = true
	return nil
}

func (n *sharedNamespace) remove(ctx context.Context, c *Cluster) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.name == "" {
		return nil
	}
	return c.removeShared(ctx, n.name)
}
