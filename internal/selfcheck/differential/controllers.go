package differential

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/util/wait"
)

// defaultControllerTimeout is how long Kubernetes' controllers may take to match the reference, unless Pair.Following is
// set. A comparison that finds a real difference takes this long.
const defaultControllerTimeout = 10 * time.Second

// Nodes creates, on both servers, the three Nodes that generated Pods run on. Two of them have a zone.
func (p *Pair) Nodes(ctx context.Context) error {
	for _, server := range []Server{p.Reference, p.Real} {
		for name, zone := range map[string]string{"node-1": "zone-a", "node-2": "zone-b", "node-3": ""} {
			labels := map[string]string{"kubernetes.io/hostname": name}
			if zone != "" {
				labels["topology.kubernetes.io/zone"] = zone
			}
			node := toJSON(map[string]any{"metadata": map[string]any{"name": name, "labels": labels}})
			a, err := server.send(ctx, "POST /api/v1/nodes", "", "", []byte(node))
			if err != nil {
				return err
			}
			if a.code != http.StatusCreated {
				return fmt.Errorf("create Node %s: %d %s", name, a.code, a.text)
			}
			ready := `{"status":{"conditions":[{"type":"Ready","status":"True"}],"allocatable":{"cpu":"4"}}}`
			if _, err := server.send(ctx, "PATCH /api/v1/nodes/"+name+"/status", mergePatch, "", []byte(ready)); err != nil {
				return err
			}
		}
	}
	return nil
}

// CompareControllers sends a sequence from RandomPods to both servers. After each request, it waits for the controllers and
// compares their EndpointSlices and Endpoints.
func (p *Pair) CompareControllers(ctx context.Context, slot int, s Story) ([]Told, error) {
	return p.runSequence(ctx, slot, s, nil, func(step *exchange) ([]Told, bool, error) {
		if step.want.code != step.got.code {
			return []Told{{Request: step.request, What: "code", Reference: toJSON(step.want.code), Real: toJSON(step.got.code)}}, true, nil
		}
		if step.want.code >= http.StatusBadRequest {
			return nil, false, nil
		}
		found, err := awaitSameEndpoints(ctx, step.reference, step.realServerRun, cmp.Or(p.Following, defaultControllerTimeout))
		for i := range found {
			found[i].Request, found[i].Listed = step.request, true
		}
		return found, len(found) > 0, err
	})
}

// awaitSameEndpoints waits until both servers have the same endpoints, and returns the differences that remain at the timeout.
func awaitSameEndpoints(ctx context.Context, reference, other *sequenceRun, within time.Duration) (found []Told, err error) {
	var want, got any
	err = wait.PollUntilContextTimeout(ctx, 5*time.Millisecond, within, true, func(context.Context) (bool, error) {
		var err error
		if want, err = reference.listEndpoints(ctx); err != nil {
			return false, err
		}
		got, err = other.listEndpoints(ctx)
		return err == nil && reflect.DeepEqual(want, got), err
	})
	if !wait.Interrupted(err) || ctx.Err() != nil {
		return nil, errors.Join(err, ctx.Err())
	}
	for _, path := range diffPaths("", want, got) {
		found = append(found, Told{What: path, Reference: toJSON(valueAt(want, path)), Real: toJSON(valueAt(got, path))})
	}
	return found, nil
}

// ShrinkControllers is like Shrink, for a sequence from RandomPods.
func (p *Pair) ShrinkControllers(ctx context.Context, slot int, s Story, d Told) (Story, Told, error) {
	return p.shrink(ctx, slot, s, d, p.CompareControllers)
}

// listEndpoints returns every endpoint in the namespace's EndpointSlices and Endpoints, keyed by its ports, IP family and
// labels. It ignores empty slices, and how endpoints are split into slices and subsets.
func (t *sequenceRun) listEndpoints(ctx context.Context) (any, error) {
	var sliceList discoveryv1.EndpointSliceList
	var objects corev1.EndpointsList
	for path, list := range map[string]any{"/apis/discovery.k8s.io/v1/namespaces/{namespace}/endpointslices": &sliceList, resourceKinds[2].path: &objects} {
		a, err := t.server.send(ctx, "GET "+t.placeholders.Replace(path), "", "", nil)
		if err != nil {
			return nil, err
		}
		if err := json.Unmarshal([]byte(a.text), list); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	all := map[string][]string{}
	add := func(what, endpoint string) {
		// Keys become parts of dotted paths, so they must not contain dots.
		what = strings.NewReplacer(t.namespace, "{namespace}", ".", "·").Replace(what)
		all[what] = append(all[what], strings.ReplaceAll(endpoint, t.namespace, "{namespace}"))
	}
	for i := range sliceList.Items {
		slice := &sliceList.Items[i]
		slices.SortFunc(slice.Ports, func(a, b discoveryv1.EndpointPort) int { return cmp.Compare(toJSON(a), toJSON(b)) })
		for j := range slice.Endpoints {
			if ref := slice.Endpoints[j].TargetRef; ref != nil {
				ref.UID = ""
			}
			add(fmt.Sprintf("slices %s ports %s labels %s", slice.AddressType, toJSON(slice.Ports), toJSON(slice.Labels)), toJSON(slice.Endpoints[j]))
		}
	}
	for i := range objects.Items {
		object := &objects.Items[i]
		what := fmt.Sprintf("endpoints %s labels %s capacity %s", object.Name, toJSON(object.Labels), object.Annotations[corev1.EndpointsOverCapacity])
		for _, subset := range object.Subsets {
			for ready, addresses := range map[string][]corev1.EndpointAddress{"ready": subset.Addresses, "not ready": subset.NotReadyAddresses} {
				for _, address := range addresses {
					if ref := address.TargetRef; ref != nil {
						ref.UID = ""
					}
					for _, port := range subset.Ports {
						add(what, ready+" "+toJSON(address)+" "+toJSON(port))
					}
					if len(subset.Ports) == 0 {
						add(what, ready+" "+toJSON(address))
					}
				}
			}
		}
	}
	listed := map[string]any{}
	for what, texts := range all {
		slices.Sort(texts)
		listed[what] = strings.Join(texts, "\n")
	}
	return listed, nil
}
