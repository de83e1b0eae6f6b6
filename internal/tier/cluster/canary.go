package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/util/insist"
)

// The canary is a Service with a fixed port, which shows that existing Services still work, and a port that keeps
// changing, which shows that the proxy still applies changes. A crashed proxy usually leaves its rules in place.
const (
	canaryPort, canaryTargetPort = 80, 8080

	canaryInterval = time.Second
	// maxCanaryOutage is how long the fixed port may be unreachable. maxCanaryLag is how long the proxy may take to apply a change.
	maxCanaryOutage = 10 * time.Second
	maxCanaryLag    = 90 * time.Second
)

// Canary is an ordinary Service that is monitored to detect whether the run harms the other workloads of a live cluster.
type Canary struct {
	// reachesBackend reports whether a client pod reaches the backend through a port of the Service.
	reachesBackend  func(ctx context.Context, port int32) (bool, error)
	setChangingPort func(ctx context.Context, port int32) error
	// replaceIfEvicted starts a new canary if this one failed because of a node drain or a deletion, and otherwise returns nil. It may be nil.
	replaceIfEvicted func(ctx context.Context) (*Canary, error)
}

// StartCanary creates the canary and waits until it serves. Close deletes it.
func (c *Cluster) StartCanary(ctx context.Context) (*Canary, error) {
	if err := c.withoutDataPlane(); err != nil {
		return nil, err
	}
	nodes, err := c.awaitNodes(ctx)
	if err != nil {
		return nil, err
	}
	began := time.Now()
	client, err := c.dnsClientAgent(ctx)
	if err != nil {
		return nil, err
	}
	const name = "canary"
	selector := map[string]string{"app": name}
	if _, err := c.sharedAgent(ctx, candidate.Pod{
		PodName: candidate.PodName{Name: name}, Node: nodes[min(1, len(nodes)-1)].Name, Labels: selector,
		Ports: []candidate.PodPort{{Protocol: corev1.ProtocolTCP, Number: canaryTargetPort}},
	}); err != nil {
		return nil, err
	}
	services, target := c.client.CoreV1().Services(c.sharedPodNamespace()), intstr.FromInt32(canaryTargetPort)
	svc, err := insist.Create(ctx, services, &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint(name, "-", c.leases.Add(1)), Labels: c.objectLabels()}, Spec: corev1.ServiceSpec{
		Selector: selector, Ports: []corev1.ServicePort{{Name: "fixed", Port: canaryPort, TargetPort: target}, {Name: "changing", Port: canaryPort + 1, TargetPort: target}},
	}})
	if err != nil {
		return nil, err
	}
	address, err := netip.ParseAddr(svc.Spec.ClusterIP)
	if err != nil {
		return nil, err
	}
	canary := &Canary{
		reachesBackend: func(ctx context.Context, port int32) (bool, error) {
			outcomes, err := client.Probe(ctx, name, []candidate.Probe{{To: netip.AddrPortFrom(address, uint16(port)), Protocol: corev1.ProtocolTCP, Timeout: 2 * time.Second}})
			return len(outcomes) == 1 && len(outcomes[0]) == 1 && outcomes[0][0].Pod.Name == name, err
		},
		setChangingPort: func(ctx context.Context, port int32) error {
			return insist.Patch(ctx, services, svc.Name, types.JSONPatchType, fmt.Sprintf(`[{"op":"replace","path":"/spec/ports/1/port","value":%d}]`, port))
		},
		replaceIfEvicted: func(ctx context.Context) (*Canary, error) {
			c.detectLostNodesAndObjects(ctx)
			if c.drains.since(began)+c.deletions.since(began) == "" {
				return nil, nil
			}
			return c.StartCanary(ctx)
		},
	}
	if err := wait.PollUntilContextTimeout(ctx, canaryInterval, 3*maxCanaryOutage, true, func(ctx context.Context) (bool, error) { return canary.reachesBackend(ctx, canaryPort) }); err != nil {
		return nil, fmt.Errorf("a pod cannot reach a new Service: %w", err)
	}
	return canary, nil
}

// Watch blocks until the canary degrades and describes how, or returns nil when ctx ends. An evicted canary is replaced.
func (c *Canary) Watch(ctx context.Context) error {
	for {
		err := c.watchUntilFailure(ctx)
		if err != nil && c.replaceIfEvicted != nil {
			switch next, lost := c.replaceIfEvicted(ctx); {
			case lost != nil:
				return fmt.Errorf("the canary was evicted, and a new one does not work: %w", lost)
			case next != nil:
				c = next
				continue
			}
		}
		if !errors.Is(err, errCanaryUnobserved) {
			return err
		}
	}
}

// errCanaryUnobserved means that the API server or the client pod failed, so it is unknown whether the canary Service works.
var errCanaryUnobserved = errors.New("the canary cannot be observed")

func (c *Canary) watchUntilFailure(ctx context.Context) error {
	served, changed, port := time.Now(), time.Now(), int32(canaryPort+1)
	ticker := time.NewTicker(canaryInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		switch ok, err := c.reachesBackend(ctx, canaryPort); {
		case err != nil:
			return errCanaryUnobserved
		case ok:
			served = time.Now()
		case time.Since(served) > maxCanaryOutage:
			return fmt.Errorf("the canary Service has not responded for %s", maxCanaryOutage)
		}
		if time.Since(changed) < maxCanaryOutage {
			continue
		}
		ok, err := c.reachesBackend(ctx, port)
		if ok {
			port, changed = port+1, time.Now()
		} else if err == nil && time.Since(changed) > maxCanaryLag {
			return fmt.Errorf("the service proxy has not applied a change to the canary Service for %s", maxCanaryLag)
		}
		if c.setChangingPort(ctx, port) != nil { // repeat the patch in case one was lost; if it fails, restart the lag timer, because the proxy is not at fault
			changed = time.Now()
		}
	}
}
