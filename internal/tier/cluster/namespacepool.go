package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/internal/util/insist"
)

// namespacePool lends namespaces to one check after another. The zero value is ready for use.
type namespacePool struct {
	mu            sync.Mutex
	changed       chan struct{} // closed whenever a namespace has been cleaned
	idle          []string
	cleaningCount int      // how many namespaces are being cleaned
	serial        int      // the numeric suffix of the newest namespace's name
	allNames      []string // every namespace that may exist

	cleaning sync.WaitGroup
}

// cleanTimeout bounds the cleaning of a namespace. If that takes longer, the namespace is deleted.
const cleanTimeout = 20 * time.Second

// take returns the most recently used idle namespace. It prefers waiting for a namespace that is being cleaned to creating one, which needs
// new pods. If it has to create a namespace, the name contains infix, and the function object builds the Namespace.
func (p *namespacePool) take(ctx context.Context, c *Cluster, infix string, object func(name string) *corev1.Namespace) (string, error) {
	p.mu.Lock()
	for ; p.cleaningCount > 0 && (len(p.idle) == 0 || len(p.idle)+p.cleaningCount == len(p.allNames)); p.mu.Lock() {
		if p.changed == nil {
			p.changed = make(chan struct{})
		}
		changed := p.changed
		p.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
			return "", context.Cause(ctx)
		}
	}
	if last := len(p.idle) - 1; last >= 0 {
		name := p.idle[last]
		p.idle = p.idle[:last]
		p.mu.Unlock()
		return name, nil
	}
	p.serial++
	name := fmt.Sprintf("conformance-%s-%s-%d", c.runID, infix, p.serial)
	p.allNames = append(p.allNames, name) // record it first, so that remove deletes it even if the request seems to fail
	p.mu.Unlock()
	if err := c.createNamespace(ctx, object(name)); err != nil {
		return "", err
	}
	return name, nil
}

// cleanAndReturn cleans a namespace in the background, and returns it to the pool. If the cleaning fails, the namespace is deleted instead.
func (p *namespacePool) cleanAndReturn(c *Cluster, name string, clean func(context.Context) error) {
	p.mu.Lock()
	p.cleaningCount++
	p.mu.Unlock()
	p.cleaning.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), cleanTimeout)
		defer cancel()
		reusable := clean(ctx) == nil
		ctx, cancel = context.WithTimeout(context.Background(), insist.Timeout) // a new context, because the first one may have expired
		defer cancel()
		deleted := !reusable && c.deleteNamespaceAndPods(ctx, name) == nil
		p.mu.Lock()
		defer p.mu.Unlock()
		p.cleaningCount--
		if reusable {
			p.idle = append(p.idle, name)
		}
		if deleted {
			p.allNames = slices.DeleteFunc(p.allNames, func(other string) bool { return other == name })
		}
		if p.changed != nil {
			close(p.changed)
			p.changed = nil
		}
	})
}

func (p *namespacePool) names() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.allNames)
}

func (p *namespacePool) remove(ctx context.Context, c *Cluster) error {
	defer p.cleaning.Wait() // delete first and wait afterwards, because background cleaning can be slow and an interrupted run has little time
	allNames := p.names()
	errs := make([]error, len(allNames))
	var done sync.WaitGroup
	for i, name := range allNames {
		done.Go(func() { errs[i] = c.deleteNamespaceAndPods(ctx, name) })
	}
	done.Wait()
	return errors.Join(errs...)
}

// lendNamespace gives a pooled namespace to a check that starts no pods. Namespaces are reused because deleting one takes the namespace controller
// two requests for every kind of resource (deleteAllContent in pkg/controller/namespace/deletion, v1.37.1), which costs the cluster more than most
// API checks do.
func (c *Cluster) lendNamespace(ctx context.Context, lease *controlPlane) error {
	name, err := c.apiNamespaces.take(ctx, c, "api", c.newNamespaceObject)
	if err != nil {
		return err
	}
	release := lease.release
	lease.namespace, lease.release = name, sync.OnceFunc(func() {
		c.apiNamespaces.cleanAndReturn(c, name, lease.cleanFuncIfReusable(func(ctx context.Context) error { return c.ensureNoServices(ctx, name) }))
		release()
	})
	return nil
}

// ensureNoServices returns an error if a finalizer still holds a Service in a namespace, because a later check may need its name.
func (c *Cluster) ensureNoServices(ctx context.Context, name string) error {
	list, err := c.client.CoreV1().Services(name).List(ctx, metav1.ListOptions{})
	if err == nil && len(list.Items) > 0 {
		err = fmt.Errorf("namespace %s has Services", name)
	}
	return err
}

// cleanFuncIfReusable returns its argument or, if the check was disturbed or is a failed traffic check, a failing function that prevents reuse of the namespace.
func (cp *controlPlane) cleanFuncIfReusable(clean func(context.Context) error) func(context.Context) error {
	if cp.spoiled.Load() {
		return func(context.Context) error { return errors.New("its check was disturbed or failed") }
	}
	return clean
}
