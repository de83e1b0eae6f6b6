package reproducer

import (
	"net/http"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/internal/model/hazard"
	"github.com/service-conformance/conformance/internal/result/transcript"
)

// This file restricts a script to what a check would do, because a report is untrusted input.

// acceptedPaths are the patterns that a script passes to kubectl proxy, which refuses all other paths.
var acceptedPaths = []string{
	`^/(version|openapi/.*|api|api/v1|api/v1/services)/?$`,
	`^/api/v1/namespaces(/reproducer-[0-9-]+)?$`,
	`^/(api|apis/discovery.k8s.io)/v1/namespaces/[^/]+/(services|endpoints|endpointslices)(/|$)`,
	`^/api/v1/namespaces/reproducer-[0-9-]+/pods/[^/]+$`,
	`^/apis/networking.k8s.io/[^/]+/(servicecidrs|ipaddresses)(/|$)`,
}

var acceptedPathPattern = regexp.MustCompile(strings.Join(acceptedPaths, "|"))

// checkAllowedRequests returns an error if a request is outside acceptedPaths, or changes an existing object in another namespace.
func (p *plan) checkAllowedRequests() error {
	for _, s := range p.steps {
		if s.Request == nil {
			continue
		}
		path, _, _ := strings.Cut(p.expand(s.target, identity, func(v *variable) string {
			if v.kind == namespace {
				return "reproducer-1"
			}
			return v.value
		}), "?")
		foreign := strings.Contains(path, "/namespaces/") && !strings.Contains(path, "/namespaces/reproducer-1") && path != "/api/v1/namespaces/default/services/kubernetes"
		if !acceptedPathPattern.MatchString(path) || strings.Contains(path, "/pods/") && !onlySetsLabels(s.Request) || strings.Contains(path, "%2") || s.Request.Writes() && s.Request.Method != http.MethodPost && foreign && s.recordedResponse.Code != http.StatusNotFound {
			return noScriptErrorf("the check sends %s %s, which a script may not", s.Request.Method, s.Request.Path())
		}
	}
	return nil
}

func onlySetsLabels(q *transcript.Request) bool {
	var patch struct {
		Metadata struct{ Labels map[string]*string }
	}
	return q.Method == http.MethodPatch && yaml.UnmarshalStrict([]byte(q.Body), &patch) == nil
}

// disruptionRisk describes how the script could affect other workloads, or returns "" if it cannot.
func (p *plan) disruptionRisk() string {
	if p.Disruptive {
		return "it can disrupt other workloads"
	}
	for _, s := range p.steps {
		if s.Request == nil || !s.Request.Writes() {
			continue
		}
		own := slices.ContainsFunc(p.Namespaces, func(name string) bool { return strings.Contains(s.objectPath+"/", "/namespaces/"+name+"/") })
		if !own {
			return "it writes outside its own namespace"
		}
		if s.Request.Method == http.MethodPatch && strings.Contains(s.Request.Body, `finalizers"`) {
			return "it may remove a finalizer that a controller has put on its Service"
		}
		var object runtime.Object = &corev1.Service{}
		if strings.Contains(s.objectPath, "/endpointslices") {
			object = &discoveryv1.EndpointSlice{}
		}
		if (s.recordedResponse.Accepted() || len(s.expectedConditions) > 0) && yaml.Unmarshal([]byte(s.Request.Body), object) == nil {
			if what := hazard.Of(object, corev1.IPFamily(familyOf(p.cidrs[0].Addr()))); what != "" {
				return "it stores " + what
			}
		}
	}
	return ""
}
