package modes

import (
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// proxyModeCase returns a case that requests /proxyMode from the proxy on the node, and expects the given mode in the response.
func proxyModeCase(node, mode string) check.Case {
	return check.Case{From: check.Host(node), To: kit.OnLoopback(candidate.ProxyMetricsPort), Path: "/proxyMode", Want: check.Want{
		Text: "proxy mode " + mode, Shots: 1,
		Met: func(os []candidate.Outcome) bool {
			return !slices.ContainsFunc(os, func(o candidate.Outcome) bool { return o.HTTP == nil || strings.TrimSpace(o.HTTP.Body) != mode })
		},
	}}
}
