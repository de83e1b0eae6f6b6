package reference

import (
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/tier/reference/apiserver"
	"github.com/service-conformance/conformance/internal/tier/reference/banded"
	"github.com/service-conformance/conformance/internal/tier/reference/dns"
	"github.com/service-conformance/conformance/internal/tier/reference/endpoints"
	"github.com/service-conformance/conformance/internal/tier/reference/kubelet"
	"github.com/service-conformance/conformance/internal/tier/reference/proxy"
	"github.com/service-conformance/conformance/internal/tier/reference/rule"
	"github.com/service-conformance/conformance/internal/tier/reference/service"
)

// Rules returns the reference implementation's rules (named pieces of its behavior) with the requirements that they implement, sorted by name.
func Rules() []rule.Entry {
	all := slices.Concat(rule.Entries(registry.NewBook()), banded.Book(), apiserver.Book(), dns.Book(), endpoints.Book(), kubelet.Book(), proxy.Book(), service.Book())
	slices.SortStableFunc(all, func(a, b rule.Entry) int { return strings.Compare(a.Name, b.Name) })
	return all
}
