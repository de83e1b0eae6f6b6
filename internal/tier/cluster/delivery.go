package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/agent"
	"github.com/service-conformance/conformance/internal/tier/agent/delivery"
)

// DefaultBaseImage is the BusyBox image of the Kubernetes 1.37 e2e tests, which many registry mirrors have.
const DefaultBaseImage = "registry.k8s.io/e2e-test-images/busybox:1.37.0-2"

// agentDir is where pods store the agent binary if there is no agent image. Each node then gets a "source pod", from which its test pods download
// the agent by pod IP. So the binary crosses the API server once per node, and downloads need no Service, DNS or inter-node network.
const agentDir = "/agent"

// nonRootUser is the user of pods whose image would run as root.
const nonRootUser = 65532

var errAgentNotDelivered = errors.New("the agent was not delivered")

// sources tracks the pods, one per node, that serve the agent binary to test pods when there is no agent image.
type sources struct {
	namespace sharedNamespace
	nodes     sync.Map // maps a node name to its *agentSourceSlot
	podCount  atomic.Int64

	payloadsLock sync.Mutex
	payloads     map[string]packedAgent // keyed by architecture
}

// packedAgent is the compressed agent for an architecture, or the error from building it.
type packedAgent struct {
	payload *delivery.Payload
	err     error
}

type agentSourceSlot struct {
	podLock chan struct{} // a mutex, as a channel so that waiting for it can be canceled
	pod     *pod          // the pod that serves the agent binary, or nil
}

func (c *Cluster) uploadsAgentBinary() bool {
	return c.options.AgentImage == "" && c.options.Pods.BaseImage != "" && c.options.Pods.AgentBinary != nil
}

// image returns the image of test pods, or "" if the run starts none.
func (c *Cluster) image() string {
	if c.uploadsAgentBinary() {
		return c.options.Pods.BaseImage
	}
	return c.options.AgentImage
}

// sourceNamespace returns the namespace of the pods that serve the agent binary. It has no test pods, so the very first download shows whether a
// network policy blocks traffic between the run's namespaces.
func (c *Cluster) sourceNamespace() string { return c.sources.namespace.currentName(c, "sources") }

// agentBinaryFor returns the agent binary for a node's architecture. The first call for an architecture may compile the binary.
func (c *Cluster) agentBinaryFor(ctx context.Context, node string) (*delivery.Payload, error) {
	s, architecture := &c.sources, c.selection.architecture(node)
	s.payloadsLock.Lock()
	defer s.payloadsLock.Unlock()
	p, known := s.payloads[architecture]
	if known {
		return p.payload, p.err
	}
	var binary []byte
	if binary, p.err = c.options.Pods.AgentBinary(ctx, architecture); p.err == nil {
		p.payload, p.err = delivery.Pack(binary)
	}
	if s.payloads == nil {
		s.payloads = map[string]packedAgent{}
	}
	if ctx.Err() == nil {
		s.payloads[architecture] = p
	}
	return p.payload, p.err
}

// sourcePodOn returns the pod that serves the agent binary on a node. It starts one if needed. Pass a failed pod as lost to have it replaced.
func (c *Cluster) sourcePodOn(ctx context.Context, node string, lost *pod) (*pod, error) {
	entry, _ := c.sources.nodes.LoadOrStore(node, &agentSourceSlot{podLock: make(chan struct{}, 1)})
	s := entry.(*agentSourceSlot)
	select {
	case s.podLock <- struct{}{}:
		defer func() { <-s.podLock }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if s.pod != nil && s.pod != lost {
		return s.pod, nil
	}
	if s.pod != nil {
		_ = s.pod.remove(ctx) // if this fails, deleting the namespace removes the object
		s.pod = nil
	}
	payload, err := c.agentBinaryFor(ctx, node)
	if err != nil {
		return nil, err
	}
	if err := c.sources.namespace.ensure(ctx, c, c.newPodNamespaceObject(c.sourceNamespace())); err != nil {
		return nil, err
	}
	name := candidate.PodName{Namespace: c.sourceNamespace(), Name: fmt.Sprintf("source-%s-%d", shortNodeName(node), c.sources.podCount.Add(1))}
	p := &pod{Pod: candidate.Pod{PodName: name, Node: node, WithoutServiceLinks: true}, cluster: c, readinessMode: readyAtStart, servedAgentBinary: payload}
	if err = p.start(ctx); err == nil {
		err = p.upload(ctx, payload.Compressed)
	}
	if err != nil {
		_ = p.remove(ctx) // ignore a failed removal, because err is more useful to report
		return nil, err
	}
	s.pod = p
	return p, nil
}

// upload sends the agent binary to the pod that will serve it. With a nil body, it only checks that the pod already has the binary.
func (p *pod) upload(ctx context.Context, body []byte) error {
	response, err := agent.Repeat(ctx, func(bool) ([]byte, error) { return p.agent.Do(ctx, http.MethodPost, delivery.UploadPath, nil, body) })
	switch {
	case err != nil:
		return fmt.Errorf("%w: %w", errUnreachable, err)
	case string(response) != delivery.Stored:
		return fmt.Errorf("upload the agent to pod %s: %.200s", p.PodName, strings.TrimSpace(string(response)))
	}
	return nil
}

// createWithAgent creates the pod. If the pod cannot download the agent because the source pod has failed, it replaces that pod and retries.
func (p *pod) createWithAgent(ctx context.Context) (err error) {
	if !p.cluster.uploadsAgentBinary() || p.servedAgentBinary != nil {
		return p.create(ctx)
	}
	if p.source, err = p.cluster.sourcePodOn(ctx, p.Node, nil); err != nil {
		return err
	}
	if err = p.create(ctx); !errors.Is(err, errAgentNotDelivered) || p.source.stillServesAgent(ctx) {
		return err
	}
	if p.source, err = p.cluster.sourcePodOn(ctx, p.Node, p.source); err != nil {
		return err
	}
	if err := p.remove(ctx); err != nil {
		return err
	}
	return p.create(ctx)
}

func (p *pod) stillServesAgent(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, agentResponseTimeout)
	defer cancel()
	return p.upload(ctx, nil) == nil
}

// addAgentDelivery changes the pod spec so that the pod either serves the agent binary or downloads it, if the run has no agent image. It uses no
// init container, which would add a second or two to the start of each pod.
func (p *pod) addAgentDelivery(spec *corev1.PodSpec) {
	container := &spec.Containers[0]
	switch {
	case p.servedAgentBinary != nil:
		container.Command, container.Env = p.servedAgentBinary.Serve(agentDir, strconv.Itoa(controlPort)), nil
	case p.source != nil:
		container.Command = p.source.servedAgentBinary.Fetch(agentDir, netip.AddrPortFrom(p.source.Addresses[0], controlPort))
	default:
		return
	}
	container.Args = nil
	container.VolumeMounts = []corev1.VolumeMount{{Name: "agent", MountPath: agentDir}}
	spec.Volumes = []corev1.Volume{{Name: "agent", VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}}}
	if !p.cluster.adapted.noUserID.Load() {
		spec.SecurityContext.RunAsUser = new(int64(nonRootUser))
	}
}
