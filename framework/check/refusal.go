package check

import (
	"fmt"
	"net/http"
	"regexp"

	"github.com/onsi/gomega/types"
)

// BeRefusedOver is like BeRefused, for invalid requests whose status code a separate requirement tests. It also accepts a 500 whose
// message matches the regexp, because the server has then detected the client's mistake. A crash or an unrelated error does not match.
func BeRefusedOver(mistake *regexp.Regexp) types.GomegaMatcher {
	return rejectedWithMessageMatcher{onResponse(fmt.Sprintf("the request to be rejected (4xx, or 500 with a message that matches %s)", mistake), func(a Response) bool {
		return a.Status != nil && (a.Code >= 400 && a.Code < 500 || a.Code == http.StatusInternalServerError && mistake.MatchString(a.Status.Message))
	})}
}

// rejectedWithMessageMatcher is the type of BeRefusedOver's matcher. It is distinct so that a failure report can describe it without the regular expression.
type rejectedWithMessageMatcher struct{ types.GomegaMatcher }

var portMentionPattern = regexp.MustCompile(`(?i)(\b|node)ports?\b`)

// BeRefusedNodePort is like BeRefusedOver, for a nodePort or healthCheckNodePort that is in use or out of range. The requirements
// api-node-port-client-error and api-health-check-node-port-client-error test the status code. kube-apiserver returns 500 for an unavailable
// healthCheckNodePort, and for an update that repeats a nodePort (pkg/registry/core/service/storage/alloc.go, v1.37.1, lines 510, 840 and 875).
func BeRefusedNodePort() types.GomegaMatcher { return BeRefusedOver(portMentionPattern) }
