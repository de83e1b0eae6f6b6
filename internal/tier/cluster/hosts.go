package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/agent"
)

// hosts holds the pods that all checks share: one in the host network of each node, the client pods, and the backend of the
// canary Service. They start when they are first needed.
type hosts struct {
	mu         sync.Mutex
	podsByName map[string]*sharedPodStart // keyed by pod name
	namespace  sharedNamespace
}

// sharedPodStart is the result of starting a shared pod, which happens once.
type sharedPodStart struct {
	once sync.Once
	pod  *pod
	err  error
}

func (c *Cluster) sharedPodNamespace() string { return c.hosts.namespace.currentName(c, "hosts") }

func (c *Cluster) hostNetworkAgent(ctx context.Context, node string) (*agent.Client, error) {
	return c.sharedAgent(ctx, hostNetworkPod(node))
}

func hostNetworkPod(node string) candidate.Pod {
	return candidate.Pod{PodName: candidate.PodName{Name: "host-" + shortNodeName(node)}, Node: node, HostNetwork: true}
}

// dnsClientAgent returns the agent that sends DNS queries, which runs in the first client pod.
func (c *Cluster) dnsClientAgent(ctx context.Context) (*agent.Client, error) {
	return c.sharedAgent(ctx, clientPod(append(c.undrainedNodes(), c.nodes[0])[0].Name, 1, candidate.ReusablePorts()[:2]))
}

func (c *Cluster) sharedAgent(ctx context.Context, want candidate.Pod) (*agent.Client, error) {
	p, _, err := c.sharedPod(ctx, want)
	if err != nil {
		return nil, err
	}
	return p.agent, nil
}

// sharedPod returns the shared pod named want.Name, and whether this call has started it.
func (c *Cluster) sharedPod(ctx context.Context, want candidate.Pod) (_ *pod, isNew bool, _ error) {
	c.hosts.mu.Lock()
	if c.hosts.podsByName == nil {
		c.hosts.podsByName = map[string]*sharedPodStart{}
	}
	s := c.hosts.podsByName[want.Name]
	if s == nil {
		s = &sharedPodStart{}
		c.hosts.podsByName[want.Name] = s
	}
	c.hosts.mu.Unlock()
	s.once.Do(func() {
		isNew, want.Namespace = true, c.sharedPodNamespace()
		p := &pod{Pod: want, cluster: c, readinessMode: readyAtStart}
		err := c.ensureSharedPodNamespace(ctx)
		if err == nil {
			err = p.start(ctx)
		}
		c.hosts.mu.Lock()
		defer c.hosts.mu.Unlock()
		if s.pod, s.err = p, err; err != nil {
			_ = p.remove(ctx) // clean up the failed pod, so that the next caller can start it again
			delete(c.hosts.podsByName, want.Name)
		}
	})
	if s.err != nil {
		return nil, false, fmt.Errorf("agent %s: %w", want.Name, s.err)
	}
	return s.pod, isNew, nil
}

// discardSharedPod deletes a shared pod, unless another check has already replaced it.
func (c *Cluster) discardSharedPod(ctx context.Context, p *pod) {
	c.hosts.mu.Lock()
	defer c.hosts.mu.Unlock()
	if s := c.hosts.podsByName[p.Name]; s != nil && s.pod == p {
		_ = p.remove(ctx) // frees the name for a replacement
		delete(c.hosts.podsByName, p.Name)
	}
}

// ensureSharedPodNamespace creates the namespace of the shared pods. Its Pod Security label allows the host network.
func (c *Cluster) ensureSharedPodNamespace(ctx context.Context) error {
	return c.hosts.namespace.ensure(ctx, c, c.newPodNamespaceObject(c.sharedPodNamespace()))
}

func (c *Cluster) sharedAgents() (agents []*agent.Client) {
	c.hosts.mu.Lock()
	defer c.hosts.mu.Unlock()
	for _, s := range c.hosts.podsByName {
		if s.pod != nil {
			agents = append(agents, s.pod.agent)
		}
	}
	return agents
}

// forgetEvictedAgents drops the shared pods that are gone or terminating, so that the next use replaces them. It returns their names.
func (c *Cluster) forgetEvictedAgents(ctx context.Context) (evicted []candidate.PodName) {
	c.hosts.mu.Lock()
	defer c.hosts.mu.Unlock()
	list, err := c.client.CoreV1().Pods(c.sharedPodNamespace()).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil
	}
	for key, s := range c.hosts.podsByName {
		if s.pod != nil && !slices.ContainsFunc(list.Items, func(o corev1.Pod) bool {
			return o.Name == s.pod.Name && o.DeletionTimestamp == nil && o.Status.Phase != corev1.PodFailed
		}) {
			_ = s.pod.remove(ctx) // frees the name for a replacement
			delete(c.hosts.podsByName, key)
			evicted = append(evicted, s.pod.PodName)
		}
	}
	return evicted
}
