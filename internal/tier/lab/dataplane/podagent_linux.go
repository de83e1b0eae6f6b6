package dataplane

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/lab/isolation"
	"github.com/service-conformance/conformance/internal/tier/lab/network"
	"github.com/service-conformance/conformance/internal/util/insist"
)

// kubeletSimulator acts as the scheduler and kubelets for Pods that users create in a persistent lab. It binds each Pod to a
// node, creates its network, starts a backend on its ports, and marks it Running. It ignores images and commands. A
// single goroutine does all the work.
type kubeletSimulator struct {
	cluster        *World
	podStore       cache.Store
	queue          workqueue.TypedRateLimitingInterface[string]
	pods           map[string]*simulatedPod // keyed by NAMESPACE/NAME
	externalClient *network.Outside
	boundPodCount  int // the number of pods bound so far, for round-robin scheduling
}

// simulatedPod is a running pod, with the UID of the object that it was started for.
type simulatedPod struct {
	*pod
	uid types.UID
}

// StartPodAgent runs the Pods that users create, until ctx ends. The pods last until the process exits.
func StartPodAgent(ctx context.Context, w *World) (err error) {
	a := &kubeletSimulator{
		cluster: w, pods: map[string]*simulatedPod{},
		queue: workqueue.NewTypedRateLimitingQueue(workqueue.NewTypedItemExponentialFailureRateLimiter[string](50*time.Millisecond, 10*time.Second)),
	}
	if a.externalClient, err = w.externalClientVia(w.Shared[0]); err != nil {
		return err
	}
	add := func(object any) {
		if key, err := cache.DeletionHandlingMetaNamespaceKeyFunc(object); err == nil {
			a.queue.Add(key)
		}
	}
	var controller cache.Controller
	a.podStore, controller = cache.NewInformerWithOptions(cache.InformerOptions{
		ListerWatcher: cache.NewListWatchFromClient(w.Api.CoreV1().RESTClient(), "pods", metav1.NamespaceAll, fields.Everything()),
		ObjectType:    &corev1.Pod{},
		Handler:       cache.ResourceEventHandlerFuncs{AddFunc: add, UpdateFunc: func(_, object any) { add(object) }, DeleteFunc: add},
	})
	go controller.RunWithContext(ctx)
	if !cache.WaitForCacheSync(ctx.Done(), controller.HasSynced) {
		return context.Cause(ctx)
	}
	if err := a.writeNamespaceList(); err != nil {
		return err
	}
	context.AfterFunc(ctx, a.queue.ShutDown)
	go func() {
		for {
			key, shutdown := a.queue.Get()
			if shutdown {
				return
			}
			if err := a.reconcile(ctx, key); err == nil {
				a.queue.Forget(key)
			} else if ctx.Err() == nil {
				a.reportError(ctx, key, err)
				a.queue.AddRateLimited(key)
			}
			a.queue.Done(key)
		}
	}()
	return nil
}

func (a *kubeletSimulator) reconcile(ctx context.Context, key string) error {
	item, exists, err := a.podStore.GetByKey(key)
	if err != nil {
		return err
	}
	p := a.pods[key]
	if !exists {
		return a.stopPod(key)
	}
	object := item.(*corev1.Pod)
	if object.Annotations[startedByRunAnnotation] != "" {
		return nil // the run that started this pod also removes it
	}
	if p != nil && p.uid != object.UID { // the Pod was recreated under the same name
		if err := a.stopPod(key); err != nil {
			return err
		}
		p = nil
	}
	switch {
	case object.Spec.NodeName == "" && object.DeletionTimestamp == nil:
		return a.bindToNode(ctx, object)
	case a.node(object.Spec.NodeName) == nil:
		return nil // not a node of this lab
	case object.DeletionTimestamp != nil:
		if left := time.Until(object.DeletionTimestamp.Time); p != nil && left > 0 { // keep serving during the grace period
			a.queue.AddAfter(key, left)
			return nil
		}
		if err := a.stopPod(key); err != nil {
			return err
		}
		return a.deleteObject(ctx, object)
	case object.Status.Phase == corev1.PodSucceeded || object.Status.Phase == corev1.PodFailed:
		return a.stopPod(key)
	case p == nil:
		if p, err = a.startAndRecordPod(object); err != nil {
			return err
		}
	}
	if object.Status.Phase == corev1.PodRunning {
		return nil // leave later status changes to the user
	}
	return a.markRunning(ctx, p, object)
}

// bindToNode assigns a pod to a node, round-robin. The only scheduling constraints that it honors are the nodeSelector and a node's spec.unschedulable.
func (a *kubeletSimulator) bindToNode(ctx context.Context, object *corev1.Pod) error {
	nodes, err := a.cluster.Api.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: labels.SelectorFromSet(object.Spec.NodeSelector).String()})
	if err != nil {
		return err
	}
	var names []string
	for _, n := range nodes.Items {
		if a.node(n.Name) != nil && !n.Spec.Unschedulable {
			names = append(names, n.Name)
		}
	}
	if len(names) == 0 {
		return fmt.Errorf("no node matches its nodeSelector: %s", labels.FormatLabels(object.Spec.NodeSelector))
	}
	binding := &corev1.Binding{
		ObjectMeta: metav1.ObjectMeta{Namespace: object.Namespace, Name: object.Name, UID: object.UID},
		Target:     corev1.ObjectReference{Kind: "Node", Name: names[a.boundPodCount%len(names)]},
	}
	err = a.cluster.Api.CoreV1().RESTClient().Post().Namespace(object.Namespace).Resource("pods").Name(object.Name).SubResource("binding").Body(binding).Do(ctx).Error()
	if apierrors.IsNotFound(err) || apierrors.IsConflict(err) { // deleted or already bound; the watch will report either
		return nil
	}
	if err == nil {
		a.boundPodCount++
	}
	return err
}

func (a *kubeletSimulator) node(name string) *Node {
	for _, n := range a.cluster.Shared {
		if n.Name == name {
			return n
		}
	}
	return nil
}

func (a *kubeletSimulator) startAndRecordPod(object *corev1.Pod) (*simulatedPod, error) {
	n := a.node(object.Spec.NodeName)
	started, err := n.startPod(candidate.Pod{
		PodName: candidate.PodName{Namespace: object.Namespace, Name: object.Name}, Node: n.Name, HostNetwork: object.Spec.HostNetwork, Ports: listenPorts(&object.Spec),
	})
	if err != nil {
		return nil, err
	}
	p := &simulatedPod{pod: started, uid: object.UID}
	a.pods[object.Namespace+"/"+object.Name] = p
	return p, a.writeNamespaceList()
}

func (a *kubeletSimulator) stopPod(key string) error {
	p := a.pods[key]
	if p == nil {
		return nil
	}
	delete(a.pods, key)
	err := a.writeNamespaceList() // remove the pod from the places file first, because p.stop frees the listed file descriptor for reuse
	p.stop()
	return err
}

func (a *kubeletSimulator) markRunning(ctx context.Context, p *simulatedPod, object *corev1.Pod) error {
	object = object.DeepCopy() // the original belongs to the informer's cache
	object.Status = p.status()
	started := true
	for _, c := range object.Spec.Containers {
		object.Status.ContainerStatuses = append(object.Status.ContainerStatuses, corev1.ContainerStatus{
			Name: c.Name, Image: c.Image, Ready: true, Started: &started,
			State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.Now()}},
		})
	}
	_, err := a.cluster.Api.CoreV1().Pods(object.Namespace).UpdateStatus(ctx, object, metav1.UpdateOptions{})
	if apierrors.IsNotFound(err) {
		return nil // the watch will report the deletion
	}
	return err
}

// reportError logs why a pod could not be reconciled, and puts the reason in its status while it is Pending.
func (a *kubeletSimulator) reportError(ctx context.Context, key string, reason error) {
	fmt.Fprintf(os.Stderr, "%s pod %s: %v\n", time.Now().Format(time.DateTime), key, reason)
	item, exists, err := a.podStore.GetByKey(key)
	if err != nil || !exists {
		return
	}
	object := item.(*corev1.Pod).DeepCopy()
	if object.Status.Phase != corev1.PodPending || object.Status.Message == reason.Error() {
		return
	}
	object.Status.Reason, object.Status.Message = "NotStarted", reason.Error()
	if _, err := a.cluster.Api.CoreV1().Pods(object.Namespace).UpdateStatus(ctx, object, metav1.UpdateOptions{}); err != nil {
		fmt.Fprintf(os.Stderr, "%s pod %s: update status: %v\n", time.Now().Format(time.DateTime), key, err) // the status update is retried after the next reconcile error
	}
}

func (a *kubeletSimulator) deleteObject(ctx context.Context, object *corev1.Pod) error {
	now := int64(0)
	err := a.cluster.Api.CoreV1().Pods(object.Namespace).Delete(ctx, object.Name, metav1.DeleteOptions{
		GracePeriodSeconds: &now, Preconditions: &metav1.Preconditions{UID: &object.UID},
	})
	if apierrors.IsNotFound(err) || apierrors.IsConflict(err) {
		return nil
	}
	return err
}

// writeNamespaceList records the namespaces that `lab shell` can enter.
func (a *kubeletSimulator) writeNamespaceList() error {
	var places []Place
	add := func(name string, n *network.Namespace, addresses ...netip.Addr) error {
		inode, err := NamespaceInode(n.Descriptor())
		places = append(places, Place{Name: name, Addresses: addresses, Descriptor: n.Descriptor(), Inode: inode})
		return err
	}
	for _, n := range a.cluster.Shared {
		if err := add(n.Name, n.network.Namespace, n.network.Addresses...); err != nil {
			return err
		}
	}
	if err := add(externalClientShellName, a.externalClient.Namespace, a.externalClient.Addresses[0][0], a.externalClient.Addresses[1][0]); err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(a.pods)) {
		if err := add(key, a.pods[key].networkNamespace(), a.pods[key].Addresses...); err != nil {
			return err
		}
	}
	return WritePlaces(a.cluster.parts.Dir, places)
}

// defaultPorts are the ports that a pod listens on if its containers declare none.
var defaultPorts = []int{80, 8080}

// listenPorts returns the supported ports that the containers declare, or else defaultPorts. Host-network pods get no defaults.
func listenPorts(spec *corev1.PodSpec) []candidate.PodPort {
	var ports []candidate.PodPort
	seen := map[candidate.PodPort]bool{}
	add := func(name string, protocol corev1.Protocol, number int) {
		key := candidate.PodPort{Protocol: protocol, Number: number}
		if !seen[key] { // two containers may declare the same port
			seen[key] = true
			key.Name = name
			ports = append(ports, key)
		}
	}
	for _, c := range spec.Containers {
		for _, p := range c.Ports {
			if p.Protocol == corev1.ProtocolTCP || p.Protocol == corev1.ProtocolUDP || p.Protocol == corev1.ProtocolSCTP && isolation.SCTPWorks() {
				add(p.Name, p.Protocol, int(p.ContainerPort))
			}
		}
	}
	if len(ports) == 0 && !spec.HostNetwork {
		for _, number := range defaultPorts {
			add("", corev1.ProtocolTCP, number)
			add("", corev1.ProtocolUDP, number)
		}
	}
	return ports
}

// clientPodsNamespaceName is the namespace of the client pods that test runs share in a long-running lab (`conformance lab up`).
const clientPodsNamespaceName = "conformance-clients"

// MakeClientsNamespace creates a namespace for the shared client pods, to keep them out of the user's namespaces.
func (w *World) MakeClientsNamespace(ctx context.Context) error {
	w.clientPodNamespace = clientPodsNamespaceName
	_, err := insist.Create(ctx, w.Api.CoreV1().Namespaces(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: clientPodsNamespaceName}})
	return err
}
