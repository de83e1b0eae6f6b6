package cluster

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/agent"
)

// podStartTimeout leaves time to pull the agent image.
const podStartTimeout = 2 * time.Minute

// TryAgent starts one agent pod, in the host network or not, and calls it through the API server. The error gives the
// cause and the fix. If an agent in the host network fails, checks that need one end at once with the same error.
// Call it before any check runs.
func (c *Cluster) TryAgent(ctx context.Context, hostNetwork bool) (err error) {
	if err := c.withoutDataPlane(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, podStartTimeout)
	defer cancel()
	var client *agent.Client
	ports := fmt.Sprintf("pods on TCP port %d", controlPort)
	if hostNetwork {
		defer func() { c.hostNetworkError = err }()
		ports = fmt.Sprintf("nodes on TCP ports %d-%d", firstHostPort, firstHostPort+hostPorts-1)
		client, err = c.host(ctx, c.nodes[0].Name)
	} else {
		client, err = c.resolver(ctx)
	}
	switch {
	case refused(err):
		return fmt.Errorf("the cluster does not admit a test pod: %w; exempt namespaces with the label %s from that policy (on OpenShift, grant an SCC that allows hostNetwork)", err, candidate.RunLabel)
	case err != nil:
		return fmt.Errorf("a test pod does not start: %w; check that the nodes can pull --agent-image %s", err, c.options.AgentImage)
	}
	ctx, cancel = context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	if err := client.Ready(ctx, true); err != nil {
		return fmt.Errorf("the API server cannot reach a test pod: %w; allow connections from the control plane to %s", err, ports)
	}
	return nil
}

// trafficNamespace returns a namespace for test pods. Some use the host network, which the baseline Pod Security Standard forbids.
func (c *Cluster) trafficNamespace(name string) *corev1.Namespace {
	return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{candidate.RunLabel: c.runID, candidate.PodSecurityLabel: "privileged"}}}
}
