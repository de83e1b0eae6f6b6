package reference

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/tier/reference/apiserver"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

var _ contract.Accountable = (*Reference)(nil)

// CloseAndAccount implements contract.Accountable. It reports the objects that checks left behind in shared control planes, and
// closes r. Exclusive control planes are not searched, because each is destroyed when its check ends.
func (r *Reference) CloseAndAccount(ctx context.Context, run string) (environment.Residue, error) {
	found := environment.Residue{Looked: []string{"Namespaces", "Nodes", "ServiceCIDRs"}}
	r.mu.Lock()
	servers := slices.Collect(maps.Values(r.shared))
	own := map[string]bool{"ServiceCIDR kubernetes": true}
	if r.world != nil {
		r.world.mu.Lock()
		r.world.currentObjects() // called for its side effect: the load balancer controller removes its finalizers from deleted Services
		r.world.mu.Unlock()
		servers = append(servers, r.world.server)
		for _, h := range r.world.sharedNodes {
			own["Node "+h.Node.Node.Name] = true
		}
	}
	r.mu.Unlock()
	var listErrs error
	for _, server := range servers {
		for _, kind := range []struct{ kind, path string }{
			{"Namespace", "/api/v1/namespaces?labelSelector=" + url.QueryEscape(testobjects.RunLabel+"="+run)},
			{"ServiceCIDR", "/apis/networking.k8s.io/v1/servicecidrs"},
			{"Node", "/api/v1/nodes"},
		} {
			names, err := listObjectNames(ctx, server, kind.path)
			listErrs = errors.Join(listErrs, err)
			for _, name := range names {
				name = kind.kind + " " + name
				if !own[name] {
					found.Left = append(found.Left, name)
				}
			}
		}
	}
	slices.Sort(found.Left)
	return found, errors.Join(r.Close(ctx), listErrs)
}

// listObjectNames lists the names of the objects at path. It returns none if the server does not serve that resource.
func listObjectNames(ctx context.Context, server *apiserver.Server, path string) (names []string, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, server.URL()+path, http.NoBody)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+server.Token())
	response, err := server.RoundTrip(request)
	if err != nil {
		return nil, fmt.Errorf("look for what is left: %w", err)
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusNotFound {
		return nil, nil
	}
	var list metav1.PartialObjectMetadataList
	if err := json.NewDecoder(response.Body).Decode(&list); err != nil {
		return nil, fmt.Errorf("%s: %s: %w", path, response.Status, err)
	}
	for _, o := range list.Items {
		names = append(names, o.Name)
	}
	return names, nil
}
