package fault

import "github.com/service-conformance/conformance/framework/spec"

// Bugs that show beyond a number of Services or endpoints only.
var (
	ServicesBeyondTable = NewSlow("services-beyond-500-not-served", "Only the first 500 Services are proxied.",
		spec.ProxyManyServices)
	EndpointsBeyondTable = NewSlow("endpoints-beyond-5000-lost", "After the first 5000 endpoints, only one endpoint of each further Service is used.",
		spec.ProxyManyServices)
	LateAmongMany = NewSlow("changes-late-among-many", "With more than 500 Services, changes are programmed two minutes late.",
		spec.ProxyScale)
)
