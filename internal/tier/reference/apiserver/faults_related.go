package apiserver

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// sliceAndQuotaFaults affect the validation of EndpointSlices and the enforcement of ResourceQuotas.
var sliceAndQuotaFaults = []clusterFaultEdit{
	{fault.New("slice-loopback-accepted", "An EndpointSlice may have a loopback address.", spec.APISliceSpecialAddresses), ignoreSliceErrorsContaining("loopback")},
	{fault.New("slice-address-type-mutable", "The addressType of an EndpointSlice can be updated.", spec.APISliceAddressType), ignoreSliceErrorsContaining("immutable")},
	{fault.New("slice-family-unchecked", "An IPv4 EndpointSlice may have IPv6 addresses.", spec.APISliceAddressType), ignoreSliceErrorsContaining("must be an IPv4")},
	{fault.New("slice-size-unlimited", "An EndpointSlice may have any number of endpoints.", spec.APISliceEndpoints), ignoreSliceErrorsContaining("endpoints: Too many")},
	{fault.New("slice-port-names-repeat", "Two ports of an EndpointSlice may have the same name.", spec.APISlicePorts), ignoreSliceErrorsContaining("Duplicate")},
	{fault.New("quota-ignores-services", "ResourceQuotas do not limit Services.", spec.APIQuota), capQuotaUsage(0)},
	{fault.New("quota-one-node-port-each", "A quota on node ports counts Services, not ports.", spec.APIQuota), capQuotaUsage(1)},
	{fault.New("quota-rejection-leaks", "A Service that exceeds a quota keeps its node ports allocated.", spec.APINodePortRefusedWhole), func(b *clusterBook) {
		onQuotaExceeded.In(b).Replace(transaction.Commit)
	}},
}

func ignoreSliceErrorsContaining(text string) func(*clusterBook) {
	return sliceValidated.Replaced(func(errs field.ErrorList) field.ErrorList {
		return slices.DeleteFunc(errs, func(e *field.Error) bool { return strings.Contains(e.Error(), text) })
	})
}

func capQuotaUsage(n int64) func(*clusterBook) {
	return quotaUsage.Wrapped(func(right quotaUsageRule) quotaUsageRule {
		return func(svc *corev1.Service, name corev1.ResourceName) int64 { return min(n, right(svc, name)) }
	})
}
