package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/framework/spec"
)

// ErrNodePortRange says that the node port range of the cluster is not the one that was given or assumed.
var ErrNodePortRange = errors.New("wrong node port range")

// discoverNodePorts finds the node port range, and which of its ports checks may use. No API reports the range, so it comes from
// Options.NodePorts or from an error message, and is otherwise assumed to be the default.
func (c *Cluster) discoverNodePorts(ctx context.Context, client apiclient.Interface) error {
	given := c.options.NodePorts
	reported, sample, err := c.probeNodePorts(ctx, client, corev1.NamespaceDefault)
	if apierrors.IsForbidden(err) { // policies often protect the default namespace
		var temporary sharedNamespace
		if err = temporary.ensure(ctx, c, c.newNamespaceObject("conformance-"+c.runID+"-ports")); err == nil {
			reported, sample, err = c.probeNodePorts(ctx, client, temporary.name)
		}
		_ = temporary.remove(ctx, c) // if this fails, the namespace is reported as a leftover when the run ends
	}
	if err != nil && !isAPIRejection(err) {
		return fmt.Errorf("discover the node port range: %w", err)
	}
	c.nodePorts = cmp.Or(reported, given, spec.DefaultNodePorts)
	c.nodePortsAssumed = cmp.Or(reported, given) == spec.PortRange{}
	if cmp.Or(given, c.nodePorts) != c.nodePorts {
		return fmt.Errorf("%w: the cluster has %s, not %s; correct or omit --node-port-range", ErrNodePortRange, reported, given)
	}
	for _, p := range sample {
		if c.nodePortsAssumed && p.NodePort != 0 && !c.nodePorts.Contains(int(p.NodePort)) {
			return fmt.Errorf("%w: the API server does not report it, and allocates %d, which is outside the default %s; specify it with --node-port-range",
				ErrNodePortRange, p.NodePort, c.nodePorts)
		}
	}
	if safe := c.safeNodePorts(); safe != c.nodePorts && !c.options.Disposable && !c.options.AllowDisruptive {
		c.description.SafeNodePorts = &safe
	}
	return nil
}

// safeNodePorts is the part of the node port range on which the nodes are known not to listen. It can be empty.
func (c *Cluster) safeNodePorts() spec.PortRange {
	return c.nodePorts.Intersect(cmp.Or(c.options.SafeNodePorts, spec.DefaultNodePorts))
}

// portRangePattern finds the range in the rejection of a node port, such as kube-apiserver's "The range of valid ports is 30000-32767".
var portRangePattern = regexp.MustCompile(`(?i)range[^0-9"]*([0-9]+-[0-9]+)`)

// probeNodePorts creates a Service with an invalid node port, and parses the range from the error. It cannot use a dry run, for which
// kube-apiserver does not check the range. If the error has no range, it returns the ports that a dry run allocates as a sample.
func (c *Cluster) probeNodePorts(ctx context.Context, client apiclient.Interface, namespace string) (reported spec.PortRange, sample []corev1.ServicePort, err error) {
	services := client.CoreV1().Services(namespace)
	svc := &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{GenerateName: "conformance-", Labels: c.objectLabels()},
		Spec:       corev1.ServiceSpec{Type: corev1.ServiceTypeNodePort, Ports: []corev1.ServicePort{{NodePort: 65536}}},
	}
	stored, err := services.Create(ctx, svc, metav1.CreateOptions{})
	if err == nil {
		return reported, nil, services.Delete(ctx, stored.Name, metav1.DeleteOptions{})
	}
	if !isAPIRejection(err) || apierrors.IsForbidden(err) {
		return reported, nil, err
	}
	if found := portRangePattern.FindStringSubmatch(err.Error()); found != nil {
		if reported, err = spec.ParsePortRange(found[1]); err == nil {
			return reported, nil, nil
		}
	}
	svc.Spec.Ports = nil
	for i := range int32(8) {
		svc.Spec.Ports = append(svc.Spec.Ports, corev1.ServicePort{Name: fmt.Sprint("p", i), Port: 80 + i})
	}
	if stored, err = services.Create(ctx, svc, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}}); err != nil {
		return reported, nil, err
	}
	_ = services.Delete(ctx, stored.Name, metav1.DeleteOptions{}) // in case the server ignores dryRun
	return reported, stored.Spec.Ports, nil
}

func (c *Cluster) nodePortsText() string {
	text := c.nodePorts.String()
	if c.nodePortsAssumed {
		text += ", assumed because the API server does not report it (see --node-port-range)"
	}
	switch safe := c.description.SafeNodePorts; {
	case safe == nil:
		return text
	case safe.Size() == 0:
		return text + "; none is used, because the nodes may listen on them (see --safe-node-ports)"
	default:
		return text + fmt.Sprintf("; only %s are used, on request, because the nodes may listen on the others (see --safe-node-ports)", safe)
	}
}
