package check

import (
	"fmt"
	"net/http"
	"regexp"

	"github.com/onsi/gomega/types"
)

// BeRefusedOver is BeRefused for a client's mistake whose status code is a requirement of its own. It also accepts a 500 whose message
// matches mistake, because the server has then found that mistake. A crash or an unrelated error does not match.
func BeRefusedOver(mistake *regexp.Regexp) types.GomegaMatcher {
	return refusedOver{onResponse(fmt.Sprintf("the request to be rejected (4xx, or 500 with a message that matches %s)", mistake), func(a Response) bool {
		return a.Status != nil && (a.Code >= 400 && a.Code < 500 || a.Code == http.StatusInternalServerError && mistake.MatchString(a.Status.Message))
	})}
}

// refusedOver marks the matcher of BeRefusedOver, so that the recorded case can describe it without the regular expression.
type refusedOver struct{ types.GomegaMatcher }

var namesPort = regexp.MustCompile(`(?i)(\b|node)ports?\b`)

// BeRefusedNodePort is BeRefusedOver for a nodePort or healthCheckNodePort that is in use or out of range. The status
// code belongs to api-node-port-client-error and api-health-check-node-port-client-error. kube-apiserver returns 500
// for an unavailable healthCheckNodePort, and for an update that repeats a nodePort
// (pkg/registry/core/service/storage/alloc.go, v1.37.1, lines 510, 840 and 875).
func BeRefusedNodePort() types.GomegaMatcher { return BeRefusedOver(namesPort) }
