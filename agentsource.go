// Package conformance embeds the source of the agent, the program that runs in test pods. It is in the module's root because only a package there can embed
// go.mod. The library is in the packages under framework.
package conformance

import "embed"

// AgentSource holds everything in this module that cmd/conformance-agent is built from. A binary from `go install` has no prebuilt agent,
// and compiles one from it when needed.
//
//go:embed go.mod go.sum cmd/conformance-agent/*.go internal/tier/agent/*.go internal/tier/traffic/*.go framework/candidate/*.go framework/spec/*.go fixtures
//go:embed internal/environment/*.go internal/catalogue/deviation/*.go internal/catalogue/provenance/*.go
//go:embed internal/util/releases/*.go internal/util/insist/*.go internal/util/testobjects/*.go internal/util/glob/*.go internal/util/kubeversion/*.go
//go:embed internal/util/plaintext/*.go internal/util/wait/*.go
var AgentSource embed.FS
