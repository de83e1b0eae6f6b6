package kindcluster

import (
	"context"
	"encoding/json"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
)

// waitForKubeProxy waits until every kube-proxy, if the cluster has any, is watching its Node object. The pods
// have no readiness probe, so it waits for the Starting event that each kube-proxy sends at that point
// (cmd/kube-proxy/app/server.go, lines 632-639 of v1.37.1). Events can be lost, so a timeout is not an error.
func waitForKubeProxy(ctx context.Context, client apiclient.Interface) {
	set, err := client.AppsV1().DaemonSets(metav1.NamespaceSystem).Get(ctx, "kube-proxy", metav1.GetOptions{})
	if err != nil {
		return
	}
	_ = wait.PollUntilContextTimeout(ctx, 250*time.Millisecond, 30*time.Second, true, func(ctx context.Context) (bool, error) {
		body, err := client.CoreV1().RESTClient().Get().AbsPath("/api/v1/events").SetHeader("Accept", "application/json").
			Param("fieldSelector", "reportingComponent=kube-proxy,reason=Starting").DoRaw(ctx)
		if err != nil {
			return false, err
		}
		var events corev1.EventList
		err = json.Unmarshal(body, &events)
		started := map[string]bool{}
		for i := range events.Items {
			started[events.Items[i].InvolvedObject.Name] = true
		}
		return len(started) >= int(set.Status.DesiredNumberScheduled), err
	})
}
