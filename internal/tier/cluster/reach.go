package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/agent"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// podStartTimeout bounds the start of a test pod, including the pull of its image.
const podStartTimeout = 2 * time.Minute

// errUnreachable says that a pod runs, but that requests through the API server do not arrive.
var errUnreachable = errors.New("the API server cannot reach a test pod")

// TryAgent starts agent pods and calls them through the API server. The error gives the cause and the fix. Call it
// before any check runs.
//
// If hostNetwork is false, it tries every node, and leaves out those where the agent does not run. If too few remain, the
// cluster has no data plane from then on. That is an error if Options.AgentImage is set, and otherwise a
// *candidate.UnavailableError.
//
// If hostNetwork is true, it also finds usable host ports. If that fails, checks that need the host network end at once with the same error.
func (c *Cluster) TryAgent(ctx context.Context, hostNetwork bool) error {
	if err := c.withoutDataPlane(); err != nil {
		return err
	}
	if hostNetwork {
		c.hostNetworkError = c.tryHostNetwork(ctx)
		return c.hostNetworkError
	}
	errs := make([]error, len(c.nodes))
	var trials errgroup.Group
	trials.SetLimit(maxSourcePods)
	for i, node := range c.nodes {
		trials.Go(func() error {
			errs[i] = c.tryTestPodOn(ctx, node.Name)
			return errs[i]
		})
	}
	if trials.Wait() == nil || ctx.Err() != nil {
		return context.Cause(ctx)
	}
	for i, node := range c.nodes {
		if errs[i] != nil {
			c.selection.excludeNode(node.Name, errs[i].Error())
		}
	}
	if err := c.findDataPlane(ctx); err != nil || c.withoutDataPlane() == nil {
		return err
	}
	if !c.uploadsAgentBinary() {
		return cmp.Or(errs...)
	}
	c.noTestPods = candidate.UnavailableHere("--agent-image", "%v", cmp.Or(errs...))
	return c.noTestPods
}

// tryTestPodOn starts a test pod on a node, and deletes it again.
func (c *Cluster) tryTestPodOn(ctx context.Context, node string) error {
	if c.uploadsAgentBinary() { // compile the agent first, so that compiling does not count against the pod's start timeout
		if _, err := c.agentBinaryFor(ctx, node); err != nil {
			return err
		}
	}
	p := &pod{Pod: candidate.Pod{PodName: candidate.PodName{Namespace: c.sharedPodNamespace(), Name: "trial-" + shortNodeName(node)}, Node: node}, cluster: c, readinessMode: readyAtStart}
	defer func() { _ = p.remove(ctx) }() // if this fails, deleting the namespace removes the pod
	return c.startAndCallAgent(ctx, fmt.Sprintf("pods on TCP port %d", controlPort), func(ctx context.Context) (*agent.Client, error) {
		err := c.ensureSharedPodNamespace(ctx)
		if err == nil {
			err = p.start(ctx)
		}
		return p.agent, err
	})
}

// startAndCallAgent starts an agent, calls it, and explains a failure. ports describes, for the error message, what the API server must reach.
func (c *Cluster) startAndCallAgent(ctx context.Context, ports string, start func(context.Context) (*agent.Client, error)) error {
	ctx, cancel := context.WithTimeout(ctx, podStartTimeout)
	defer cancel()
	client, err := start(ctx)
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, agentResponseTimeout+2*firstRequestTimeout)
		defer cancel()
		if err = client.Ready(ctx, true); err == nil {
			return nil
		}
		err = fmt.Errorf("%w: %w", errUnreachable, err)
	}
	switch {
	case errors.Is(err, errUnreachable):
		return fmt.Errorf("%w; %s", err, c.podAccessAdvice(ctx, ports))
	case errors.Is(err, errAgentNotDelivered):
		return fmt.Errorf("%w; allow connections between namespaces with the label %s, or use --agent-image", err, testobjects.RunLabel)
	case candidate.IsUnavailable(err):
		return err
	case isAPIRejection(err) && errors.Is(err, errCreateNamespace):
		return fmt.Errorf("the cluster does not admit a namespace for test pods: %w; %s", err, suggestFix("Namespace", err))
	case isAPIRejection(err):
		return fmt.Errorf("the cluster does not admit a test pod: %w; %s", err, suggestFix("Pod", err))
	case c.uploadsAgentBinary():
		return fmt.Errorf("a test pod does not start: %w; name a BusyBox image that the nodes can pull with --base-image, or use --agent-image (a registry that needs a login takes --image-pull-secret)", err)
	}
	return fmt.Errorf("a test pod does not start: %w; check that the nodes can pull --agent-image %s and run it (a registry that needs a login takes --image-pull-secret)", err, c.options.AgentImage)
}

// podAccessAdvice says how to let the API server reach test pods on some ports, by port forwarding or through its proxy.
// Since Kubernetes 1.38 the API server can disable both, and then no permission or firewall rule helps.
func (c *Cluster) podAccessAdvice(ctx context.Context, ports string) string {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), firstRequestTimeout) // ctx may have expired while waiting for the pod
	defer cancel()
	var served metav1.APIResourceList
	body, err := c.client.CoreV1().RESTClient().Get().AbsPath("/api/v1").SetHeader("Accept", "application/json").DoRaw(ctx)
	known := err == nil && json.Unmarshal(body, &served) == nil
	listed := func(subresource string) bool {
		return known && slices.ContainsFunc(served.APIResources, func(r metav1.APIResource) bool { return r.Name == "pods/"+subresource })
	}
	// kube-apiserver cannot disable pods/binding, so a server that omits it does not list its subresources in full.
	disabled := func(subresource string) bool { return listed("binding") && !listed(subresource) }
	enable := func(names string) string {
		return "remove " + names + " from the API server's --disable-pod-subresources"
	}
	forward, proxy := "grant pods/portforward", "allow connections from the control plane to "+ports
	switch {
	case disabled("portforward") && disabled("proxy"):
		return enable("portforward or proxy")
	case disabled("portforward"):
		forward = enable("portforward")
	case disabled("proxy"):
		proxy = enable("proxy")
	}
	return forward + ", or " + proxy
}

// findDataPlane adds to c.description the capabilities that traffic checks need. A repeated call discards the results of the earlier one.
func (c *Cluster) findDataPlane(ctx context.Context) error {
	if c.apiOnly == nil {
		c.apiOnly = new(c.description)
	}
	c.description = *c.apiOnly
	c.description.Capabilities = slices.Clone(c.apiOnly.Capabilities)
	err := c.discoverDataPlane(ctx)
	if c.uploadsAgentBinary() && isAPIRejection(err) { // no agent image was given, so missing permissions only disable the traffic checks
		c.description, c.noTestPods = *c.apiOnly, candidate.UnavailableHere("the permissions in fixtures/rbac.yaml", "%v", err)
		return nil
	}
	return err
}
