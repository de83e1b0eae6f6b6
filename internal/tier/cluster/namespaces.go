package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/util/insist"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

var errCreateNamespace = errors.New("create namespace")

func (c *Cluster) newNamespaceObject(name string) *corev1.Namespace {
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{testobjects.RunLabel: c.runID}}}
	c.options.Metadata.AddTo(ns)
	return ns
}

// newPodNamespaceObject returns a namespace for test pods. It is privileged by default, because some test pods use the host network.
func (c *Cluster) newPodNamespaceObject(name string) *corev1.Namespace {
	ns := c.newNamespaceObject(name)
	ns.Labels[testobjects.PodSecurityLabel] = cmp.Or(ns.Labels[testobjects.PodSecurityLabel], "privileged")
	return ns
}

// createNamespace creates a namespace, and remembers if the cluster admits it only without the Pod Security label.
func (c *Cluster) createNamespace(ctx context.Context, ns *corev1.Namespace) error {
	// An interruption must not cancel the request: the server could still create the namespace after cleanup has tried to delete it.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), insist.Timeout)
	defer cancel()
	withoutLabel, err := c.metadata().CreateNamespace(ctx, c.client.CoreV1().Namespaces(), ns)
	if err != nil {
		return fmt.Errorf("%w %s: %w", errCreateNamespace, ns.Name, err)
	}
	if withoutLabel {
		c.adapted.noPodSecurityLabel.Store(true)
	}
	return nil
}

// metadata returns the label and annotation settings that the run's objects need to pass the cluster's admission policies.
func (c *Cluster) metadata() candidate.Metadata {
	m := c.options.Metadata
	m.NoPodSecurityLabel = m.NoPodSecurityLabel || c.adapted.noPodSecurityLabel.Load()
	return m
}

// objectLabels returns the labels for the objects that this package creates, other than namespaces.
func (c *Cluster) objectLabels() map[string]string {
	labels := map[string]string{}
	maps.Copy(labels, c.options.Metadata.ObjectLabels)
	labels[testobjects.RunLabel] = c.runID
	return labels
}

// sharedNamespace is a namespace that is created when it is first needed, and lasts until the run ends.
type sharedNamespace struct {
	mu           sync.Mutex
	name         string // set before the create request, so that cleanup covers a request that only seemed to fail
	created      bool
	renewalCount atomic.Int64
}

// currentName returns the current name of the namespace, which changes whenever a deleted namespace is replaced.
func (n *sharedNamespace) currentName(c *Cluster, purpose string) string {
	return strings.TrimSuffix(fmt.Sprintf("conformance-%s-%s-%d", c.runID, purpose, n.renewalCount.Load()), "-0")
}

// renewIfDeleted switches to a new name if someone has deleted the namespace. It then returns the old name, and otherwise "".
func (n *sharedNamespace) renewIfDeleted(ctx context.Context, c *Cluster) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.created || !c.isDeleted(ctx, n.name) {
		return ""
	}
	n.created = false
	n.renewalCount.Add(1)
	return n.name
}

func (n *sharedNamespace) ensure(ctx context.Context, c *Cluster, ns *corev1.Namespace) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.created && n.name == ns.Name {
		return nil
	}
	n.name = ns.Name
	if err := c.createNamespace(ctx, ns); err != nil && !apierrors.IsAlreadyExists(err) {
		return err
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
	return c.deleteNamespaceAndPods(ctx, n.name)
}
