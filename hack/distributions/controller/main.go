// Command controller imitates what the controllers of Kubernetes distributions do to the Services in the cluster of $KUBECONFIG.
package main

import (
	"context"
	"errors"
	"flag"
	"log"
	"os"
	"path/filepath"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/cache"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/tier/cluster"
)

// externalResourceDir is a directory with a marker file for each simulated load balancer and listener, which have no Kubernetes API object.
type externalResourceDir string

func (l externalResourceDir) setExists(kind string, svc *corev1.Service, exists bool) {
	path := filepath.Join(string(l), kind+"_"+svc.Namespace+"_"+svc.Name)
	if exists {
		must(os.WriteFile(path, nil, 0o644))
	} else {
		must(os.RemoveAll(path))
	}
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	name := flag.String("provider", "", "load balancer provider: aws, gke, azure or k3s")
	teardownDelay := flag.Duration("teardown", 0, "time to delete a load balancer")
	dir := flag.String("ledger", "ledger", "directory that lists what exists outside of the API")
	quota := flag.Bool("quota", false, "give each namespace a ResourceQuota")
	emptyStatus := flag.Bool("empty-status", false, "empty the status of other classes when an EndpointSlice changes")
	listeners := flag.Bool("health-listeners", false, "keep a health check listener when the type changes")
	flag.Parse()
	ctx := context.Background()
	client, err := cluster.Connect(os.Getenv("KUBECONFIG"))
	must(errors.Join(err, os.MkdirAll(*dir, 0o755)))
	core, p := client.CoreV1().RESTClient(), providers[*name]
	p.client, p.externalResources, p.teardownDelay, p.balancers = client, externalResourceDir(*dir), *teardownDelay, map[types.UID]*loadBalancer{}
	services := startInformer(ctx, cache.NewListWatchFromClient(core, "services", "", fields.Everything()), &corev1.Service{}, func(old, now *corev1.Service) {
		if *listeners {
			trackHealthCheckListener(p.externalResources, old, now)
		}
	})
	if *quota {
		startInformer(ctx, cache.NewListWatchFromClient(core, "namespaces", "", fields.Everything()), &corev1.Namespace{}, func(old, now *corev1.Namespace) {
			if old == nil {
				addQuota(ctx, client, now.Name)
			}
		})
	}
	if all := client.DiscoveryV1().EndpointSlices(""); *emptyStatus {
		list := func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) { return all.List(ctx, o) }
		startInformer(ctx, &cache.ListWatch{ListWithContextFunc: list, WatchFuncWithContext: all.Watch}, &discoveryv1.EndpointSlice{}, func(_, now *discoveryv1.EndpointSlice) {
			if now != nil {
				p.clearForeignStatus(ctx, now.Namespace, now.Labels[discoveryv1.LabelServiceName])
			}
		})
	}
	for range time.Tick(time.Second / 4) {
		for _, svc := range services.List() {
			p.reconcile(ctx, svc.(*corev1.Service))
		}
	}
}

// startInformer calls onChange(old, now) for each event. old is nil for a new object, and now is nil for a deleted object.
func startInformer[T runtime.Object](ctx context.Context, source cache.ListerWatcher, kind T, onChange func(old, now T)) cache.Store {
	var none T
	store, informer := cache.NewInformerWithOptions(cache.InformerOptions{ListerWatcher: source, ObjectType: kind, Handler: cache.ResourceEventHandlerFuncs{
		AddFunc:    func(now any) { onChange(none, now.(T)) },
		UpdateFunc: func(old, now any) { onChange(old.(T), now.(T)) },
		DeleteFunc: func(old any) {
			if missed, ok := old.(cache.DeletedFinalStateUnknown); ok {
				old = missed.Obj
			}
			onChange(old.(T), none)
		},
	}})
	go informer.RunWithContext(ctx)
	return store
}

// addQuota imitates gke-resource-quotas, with the limits that users of small clusters report. See also kubernetes/kubernetes#67761.
func addQuota(ctx context.Context, client apiclient.Interface, namespace string) {
	quota := &corev1.ResourceQuota{ObjectMeta: metav1.ObjectMeta{Name: "gke-resource-quotas"}}
	quota.Spec.Hard = corev1.ResourceList{corev1.ResourceServices: resource.MustParse("500"), corev1.ResourcePods: resource.MustParse("1500")}
	if err := client.CoreV1().RESTClient().Post().Namespace(namespace).Resource("resourcequotas").Body(quota).Do(ctx).Error(); err != nil {
		log.Print(err)
	}
}

// trackHealthCheckListener imitates the listener bookkeeping of ovn-kubernetes/ovn-kubernetes, go-controller/pkg/node/healthcheck_service.go.
// It opens no port.
func trackHealthCheckListener(l externalResourceDir, old, now *corev1.Service) {
	has := func(svc *corev1.Service) bool { return svc != nil && svc.Spec.HealthCheckNodePort != 0 }
	absentOrCluster := func(svc *corev1.Service) bool {
		return svc == nil || svc.Spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyCluster
	}
	switch {
	case has(now) && absentOrCluster(old):
		l.setExists("listener", now, true)
	case has(old) && absentOrCluster(now):
		l.setExists("listener", old, false)
	}
}
