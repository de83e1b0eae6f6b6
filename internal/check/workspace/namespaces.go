package workspace

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/util/insist"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// Namespace returns the main namespace.
func (w *Workspace) Namespace() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.spaces[0]
}

// Namespaces returns all namespaces, the main one first.
func (w *Workspace) Namespaces() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.spaces)
}

// Owns reports whether a namespace belongs to the workspace.
func (w *Workspace) Owns(namespace string) bool { return slices.Contains(w.Namespaces(), namespace) }

// Borrow makes an existing namespace the main one. Clean empties it, but does not delete it.
func (w *Workspace) Borrow(lent string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.spaces, w.lent = []string{lent}, lent
}

var namespaceSerial atomic.Int64

// NamespacePrefix begins the names of namespaces that the suite makes.
const NamespacePrefix = "conformance-"

// CreateNamespace adds a namespace, and returns its name.
func (w *Workspace) CreateNamespace(ctx context.Context) (string, error) {
	name := fmt.Sprintf(NamespacePrefix+"%s-%d-%d", harness.Active.RunID, ginkgo.GinkgoParallelProcess(), namespaceSerial.Add(1))
	if harness.Active.Round > 0 {
		name += "-" + strconv.Itoa(harness.Active.Round)
	}
	w.mu.Lock()
	w.spaces = append(w.spaces, name) // before it exists: whatever becomes of the request, Clean looks for it
	w.mu.Unlock()
	// An interruption must not cut the request off: the server could carry it out after Clean has been here.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), harness.Patiently(insist.Timeout))
	defer cancel()
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{testobjects.RunLabel: harness.Active.RunID}}}
	ns.Annotations = map[string]string{testobjects.CheckAnnotation: w.declared.Name}
	if w.declared.Traffic { // some backends use the host network
		ns.Labels[testobjects.PodSecurityLabel] = "privileged"
	}
	metadata := w.Lease.Access().Metadata
	metadata.AddTo(ns)
	if _, err := metadata.CreateNamespace(ctx, w.Client.CoreV1().Namespaces(), ns); err != nil {
		return "", fmt.Errorf("create namespace %s: %w", name, err)
	}
	return name, nil
}

// Temporarily calls probe with a workspace that has one namespace, which it deletes afterwards. It is for code that runs outside any check.
func Temporarily(ctx context.Context, lease candidate.ControlPlane, what *candidate.Description, purpose string, probe func(*Workspace) error) (err error) {
	w, err := New(lease, &harness.Declaration{Name: purpose}, what)
	if err == nil {
		err = w.Connect(Hooks{})
	}
	if err != nil {
		return err
	}
	name := NamespacePrefix + purpose + "-" + strings.ToLower(rand.Text()[:6])
	w.spaces = []string{name}
	defer func() {
		cleaning, cancel := context.WithTimeout(context.WithoutCancel(ctx), CleanTimeout)
		defer cancel()
		if e := w.removeNamespaces(cleaning); err == nil {
			err = e
		}
	}()
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{testobjects.RunLabel: purpose}}}
	lease.Access().Metadata.AddTo(ns)
	if _, err := insist.Create(ctx, w.Client.CoreV1().Namespaces(), ns); err != nil {
		return fmt.Errorf("create namespace %s: %w", name, err)
	}
	return probe(w)
}
