package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	utilwait "k8s.io/apimachinery/pkg/util/wait"

	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/util/wait"
)

// Two runs on one cluster would request the same node ports and addresses. So each run keeps updating an annotation on
// a headless Service. Another run can then distinguish a live run from a killed one, without comparing clocks.
const (
	heartbeatKey      = "service-conformance/presence"
	heartbeatInterval = 2 * time.Second
	// heartbeatTimeout is how long a run's heartbeat annotation must stay unchanged for that run to count as killed.
	heartbeatTimeout = 3 * heartbeatInterval
)

// ErrAnotherRun says that the cluster is being tested already.
var ErrAnotherRun = errors.New("another run is testing this cluster")

// runHeartbeat is a run's heartbeat, which is stored as JSON in the annotation heartbeatKey of a headless Service.
type runHeartbeat struct {
	Time     time.Time         `json:"time"`
	Shard    environment.Shard `json:"shard,omitzero"`
	Starting bool              `json:"starting,omitempty"`
	// Exclusive is true if the run exhausts IP or port ranges, so that not even another shard can run at the same time.
	Exclusive bool `json:"exclusive,omitempty"`
}

// presence holds the state of the heartbeat that announces this test run to other runs on the same cluster.
type presence struct {
	namespace     sharedNamespace
	claimed       atomic.Bool
	stopHeartbeat func()
}

// claimCluster announces the run, and fails if another run is active. If the cluster rejects the heartbeat Service, the run goes unannounced.
func (c *Cluster) claimCluster(ctx context.Context) error {
	first, killed := c.findOtherRuns(ctx, nil)
	if o := &c.options; first == "" && o.Shard.Of == 0 && (o.Resumes != "" && o.Resumes == c.Identity(ctx) || o.Disposable && len(killed) > 0) {
		cleaning, cancel := context.WithTimeout(ctx, OutageLimit)
		defer cancel()
		if _, err := Cleanup(cleaning, c.client, 0); err != nil {
			return fmt.Errorf("remove what the last run left: %w", err)
		}
	}
	if first == "" && c.writeHeartbeat(ctx) == nil {
		beating, stop := context.WithCancel(context.WithoutCancel(ctx))
		var done sync.WaitGroup
		done.Go(func() {
			for wait.Sleep(beating, heartbeatInterval) == nil {
				_ = c.writeHeartbeat(beating) // the next heartbeat retries
			}
		})
		c.presence.stopHeartbeat = func() { stop(); done.Wait() }
		first, _ = c.findOtherRuns(ctx, killed) // look for runs that have started at the same time
		c.presence.claimed.Store(first == "")
	}
	if first != "" {
		return fmt.Errorf("%w, from namespace %s; wait until it has ended, or divide the checks with --shard and omit --disposable", ErrAnotherRun, first)
	}
	return nil
}

func (c *Cluster) heartbeatNamespace() string { return c.presence.namespace.currentName(c, "run") }

func (c *Cluster) writeHeartbeat(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	if err := c.presence.namespace.ensure(ctx, c, c.newNamespaceObject(c.heartbeatNamespace())); err != nil {
		return err
	}
	value, _ := json.Marshal(runHeartbeat{time.Now(), c.options.Shard, !c.presence.claimed.Load(), c.options.Disposable}) // marshaling this struct cannot fail
	meta := metav1.ObjectMeta{Name: "presence", Labels: c.objectLabels(), Annotations: map[string]string{heartbeatKey: string(value)}}
	meta.Labels[heartbeatKey] = "true"
	services := c.client.CoreV1().Services(c.heartbeatNamespace())
	_, err := services.Patch(ctx, meta.Name, types.MergePatchType, fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%q}}}`, heartbeatKey, value), metav1.PatchOptions{})
	if apierrors.IsNotFound(err) && c.presence.namespace.renewIfDeleted(ctx, c) == "" {
		_, err = services.Create(ctx, &corev1.Service{ObjectMeta: meta, Spec: corev1.ServiceSpec{ClusterIP: corev1.ClusterIPNone}}, metav1.CreateOptions{})
	}
	if err == nil && c.heartbeatServiceHasClusterIP(ctx, meta.Name) { // delete the Service, so that a wrongly allocated cluster IP does not fail unrelated checks
		return errors.Join(errors.New("the headless Service has a cluster IP"), services.Delete(ctx, meta.Name, metav1.DeleteOptions{}))
	}
	return err
}

func (c *Cluster) heartbeatServiceHasClusterIP(ctx context.Context, name string) bool {
	if c.presence.claimed.Load() {
		return false
	}
	svc, err := c.client.CoreV1().Services(c.heartbeatNamespace()).Get(ctx, name, metav1.GetOptions{})
	return err == nil && svc.Spec.ClusterIP != corev1.ClusterIPNone
}

// findOtherRuns returns the namespace of an active run that has priority over this one, and the namespaces of killed runs.
// If two runs are both starting, the one whose namespace sorts first has priority.
func (c *Cluster) findOtherRuns(ctx context.Context, ignored []string) (first string, killed []string) {
	before, mine := map[string]time.Time{}, c.options.Shard
	_ = utilwait.PollUntilContextTimeout(ctx, heartbeatInterval/4, heartbeatTimeout, true, func(ctx context.Context) (bool, error) {
		list, err := c.client.CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{LabelSelector: heartbeatKey})
		if err != nil {
			return false, err
		}
		killed = nil
		decided := true
		for _, svc := range list.Items {
			var b runHeartbeat
			if json.Unmarshal([]byte(svc.Annotations[heartbeatKey]), &b) != nil || svc.Namespace == c.heartbeatNamespace() || slices.Contains(ignored, svc.Namespace) ||
				b.Shard.Of == mine.Of && b.Shard.Index != mine.Index && !b.Exclusive && !c.options.Disposable {
				continue
			}
			before[svc.Namespace] = cmp.Or(before[svc.Namespace], b.Time)
			if before[svc.Namespace].Equal(b.Time) {
				killed, decided = append(killed, svc.Namespace), decided && time.Since(b.Time) > time.Hour
			} else if !b.Starting || c.presence.stopHeartbeat == nil || svc.Namespace < c.heartbeatNamespace() {
				first = svc.Namespace
			}
		}
		return decided || first != "", nil
	})
	return first, killed
}

func (c *Cluster) endPresence(ctx context.Context) error {
	if c.presence.stopHeartbeat != nil {
		c.presence.stopHeartbeat()
		_ = c.client.CoreV1().Services(c.heartbeatNamespace()).Delete(ctx, "presence", metav1.DeleteOptions{}) // if this fails, deleting the namespace removes the object
	}
	return c.presence.namespace.remove(ctx, c)
}

// Identity returns a unique ID of the cluster, or "" if the namespace "default" cannot be read.
func (c *Cluster) Identity(ctx context.Context) string {
	ns, err := c.client.CoreV1().Namespaces().Get(ctx, metav1.NamespaceDefault, metav1.GetOptions{})
	if err != nil {
		return ""
	}
	return string(ns.UID)
}
