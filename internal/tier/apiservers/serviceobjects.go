package apiservers

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// DeleteServiceObjects deletes the Services, EndpointSlices and Endpoints in the namespaces of the given runs. It does
// not rely on any controller.
func DeleteServiceObjects(ctx context.Context, client apiclient.Interface, runIDs ...string) error {
	core := client.CoreV1()
	namespaces, err := core.Namespaces().List(ctx, metav1.ListOptions{LabelSelector: testobjects.RunLabel + " in (" + strings.Join(runIDs, ",") + ")"})
	if err != nil {
		return fmt.Errorf("list the namespaces of the run: %w", err)
	}
	var deletions errgroup.Group
	deletions.SetLimit(16)
	for _, ns := range namespaces.Items {
		deletions.Go(func() error {
			return errors.Join(
				client.DiscoveryV1().EndpointSlices(ns.Name).DeleteCollection(ctx, metav1.DeleteOptions{}, metav1.ListOptions{}),
				core.Endpoints(ns.Name).DeleteCollection(ctx, metav1.DeleteOptions{}, metav1.ListOptions{}),
				core.RESTClient().Delete().Namespace(ns.Name).Resource("services").Do(ctx).Error())
		})
	}
	return deletions.Wait()
}
