package preflight

import (
	"context"
	"encoding/json"
	"strings"
	"time"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
)

// checkAPIServices warns about unavailable APIServices. The namespace controller cannot finish deleting a namespace unless it can discover
// every resource (deleteAllContent in pkg/controller/namespace/deletion, v1.37.1). It reads aggregated discovery, which needs no permissions.
func checkAPIServices(ctx context.Context, client apiclient.Interface) []Finding {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	var groups struct {
		Items []struct {
			Metadata struct{ Name string }
			Versions []struct{ Version, Freshness string }
		}
	}
	body, err := client.CoreV1().RESTClient().Get().AbsPath("/apis").
		SetHeader("Accept", "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,application/json").DoRaw(ctx)
	if err != nil || json.Unmarshal(body, &groups) != nil {
		return nil // best effort: the final cleanup also reports what blocks a namespace's deletion
	}
	var stale []string
	for _, group := range groups.Items {
		for _, v := range group.Versions {
			if v.Freshness == "Stale" {
				stale = append(stale, v.Version+"."+group.Metadata.Name)
			}
		}
	}
	if len(stale) == 0 {
		return nil
	}
	return []Finding{{
		Name: "cleanup", Severity: Warning, Fix: "repair or delete them, and the namespaces go by themselves",
		Detail: "every namespace of the run will stay Terminating while these APIServices are unavailable: " + strings.Join(stale, ", "),
	}}
}
