package apischema

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"path"
	"strings"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// openAPISchema holds the parts of an OpenAPI schema that the checks read.
type openAPISchema struct {
	Type                 string                   `json:"type"`
	Format               string                   `json:"format"`
	Ref                  string                   `json:"$ref"`
	AllOf                []openAPISchema          `json:"allOf"`
	Items                *openAPISchema           `json:"items"`
	AdditionalProperties *openAPISchema           `json:"additionalProperties"`
	Properties           map[string]openAPISchema `json:"properties"`
	Required             []string                 `json:"required"`
	Enum                 []any                    `json:"enum"`
	Default              any                      `json:"default"`
	ListType             string                   `json:"x-kubernetes-list-type"`
	ListMapKeys          []string                 `json:"x-kubernetes-list-map-keys"`
	MapType              string                   `json:"x-kubernetes-map-type"`
	PatchStrategy        string                   `json:"x-kubernetes-patch-strategy"`
	PatchMergeKey        string                   `json:"x-kubernetes-patch-merge-key"`
	Kinds                []struct {
		Group, Version, Kind string
	} `json:"x-kubernetes-group-version-kind"`
}

// typeName returns the field's type in short form, such as string, integer/int32, []string or map[string]string.
// For a reference, it returns the last part of the name of the referenced schema.
func (s *openAPISchema) typeName() string {
	switch {
	case s.Ref != "":
		return s.Ref[strings.LastIndexAny(s.Ref, "./")+1:]
	case len(s.AllOf) > 0:
		return s.AllOf[0].typeName()
	case s.Type == "array" && s.Items != nil:
		return "[]" + s.Items.typeName()
	case s.Type == "object" && s.AdditionalProperties != nil:
		return "map[string]" + s.AdditionalProperties.typeName()
	case s.Format != "":
		return s.Type + "/" + s.Format
	}
	return s.Type
}

// fetchOpenAPISchemas returns the schemas of api/v1, from the URL that the /openapi/v3 index lists.
func fetchOpenAPISchemas(ctx context.Context, cp *check.ControlPlane) map[string]openAPISchema {
	ginkgo.GinkgoHelper()
	a := cp.Do(ctx, http.MethodGet, "/openapi/v3", "", nil)
	Expect(a).To(check.BeAccepted())
	var index struct {
		Paths map[string]struct{ ServerRelativeURL string }
	}
	Expect(json.Unmarshal(a.Body, &index)).To(Succeed())
	Expect(index.Paths, check.As("paths in /openapi/v3")).To(HaveKey("api/v1"))
	location, err := url.Parse(index.Paths["api/v1"].ServerRelativeURL)
	Expect(err).NotTo(HaveOccurred())
	a = cp.Do(ctx, http.MethodGet, path.Clean(location.Path), "", nil, check.Query("hash", location.Query().Get("hash")))
	Expect(a).To(check.BeAccepted())
	var document struct {
		Components struct{ Schemas map[string]openAPISchema }
	}
	Expect(json.Unmarshal(a.Body, &document)).To(Succeed())
	return document.Components.Schemas
}

func mustGetCoreV1Schema(schemas map[string]openAPISchema, name string) openAPISchema {
	ginkgo.GinkgoHelper()
	Expect(schemas, check.As("the OpenAPI v3 document of api/v1").Observed("it has no such schema")).To(HaveKey("io.k8s.api.core.v1."+name), "the schema of %s", name)
	return schemas["io.k8s.api.core.v1."+name]
}

// documentedFieldTypes maps each type in the Service v1 API reference to its fields and their types. It omits trafficDistribution and ipMode.
var documentedFieldTypes = map[string]map[string]string{
	"Service": {"apiVersion": "string", "kind": "string", "metadata": "ObjectMeta", "spec": "ServiceSpec", "status": "ServiceStatus"},
	"ServiceSpec": {
		"allocateLoadBalancerNodePorts": "boolean", "clusterIP": "string", "clusterIPs": "[]string", "externalIPs": "[]string", "externalName": "string",
		"externalTrafficPolicy": "string", "healthCheckNodePort": "integer/int32", "internalTrafficPolicy": "string", "ipFamilies": "[]string",
		"ipFamilyPolicy": "string", "loadBalancerClass": "string", "loadBalancerIP": "string", "loadBalancerSourceRanges": "[]string",
		"ports": "[]ServicePort", "publishNotReadyAddresses": "boolean", "selector": "map[string]string", "sessionAffinity": "string",
		"sessionAffinityConfig": "SessionAffinityConfig", "type": "string",
	},
	"ServicePort": {
		"appProtocol": "string", "name": "string", "nodePort": "integer/int32", "port": "integer/int32", "protocol": "string", "targetPort": "IntOrString",
	},
	"SessionAffinityConfig": {"clientIP": "ClientIPConfig"},
	"ClientIPConfig":        {"timeoutSeconds": "integer/int32"},
	"ServiceStatus":         {"conditions": "[]Condition", "loadBalancer": "LoadBalancerStatus"},
	"LoadBalancerStatus":    {"ingress": "[]LoadBalancerIngress"},
	"LoadBalancerIngress":   {"hostname": "string", "ip": "string", "ports": "[]PortStatus"},
	"PortStatus":            {"error": "string", "port": "integer/int32", "protocol": "string"},
}

var _ = ginkgo.Describe("the schema", func() {
	check.It(spec.APIOpenapiPublished, "publishes the OpenAPI v3 schema of Service",
		func(ctx context.Context, cp *check.ControlPlane) {
			Expect(mustGetCoreV1Schema(fetchOpenAPISchemas(ctx, cp), "Service").Kinds, check.As("x-kubernetes-group-version-kind in the OpenAPI schema of Service")).To(ContainElement(And(
				HaveField("Group", ""), HaveField("Version", "v1"), HaveField("Kind", "Service"))))
		})

	check.It(spec.APIOpenapiIPMode, "declares ipMode of LoadBalancerIngress as a string in the OpenAPI schema",
		func(ctx context.Context, cp *check.ControlPlane) {
			properties := mustGetCoreV1Schema(fetchOpenAPISchemas(ctx, cp), "LoadBalancerIngress").Properties
			Expect(properties, check.As("properties in the OpenAPI schema of LoadBalancerIngress").Observed("it is missing")).To(HaveKey("ipMode"))
			mode := properties["ipMode"]
			Expect(mode.typeName(), check.As("the type of LoadBalancerIngress.ipMode in the OpenAPI schema")).To(Equal("string"))
		})

	check.It(spec.APIOpenapiFields, "declares every Service field with its type in the OpenAPI schema",
		func(ctx context.Context, cp *check.ControlPlane) {
			schemas := fetchOpenAPISchemas(ctx, cp)
			for name, fields := range sortedByKey(documentedFieldTypes) {
				schema := mustGetCoreV1Schema(schemas, name)
				for field, kind := range sortedByKey(fields) {
					Expect(schema.Properties, check.As("properties in the OpenAPI schema of %s", name).Observed("it is missing")).To(HaveKey(field), "%s.%s", name, field)
					property := schema.Properties[field]
					Expect(property.typeName(), check.As("the type of %s.%s in the OpenAPI schema", name, field)).To(Equal(kind), "%s.%s", name, field)
				}
			}
		})

	check.It(spec.APIOpenapiRequired, "declares the required Service fields in the OpenAPI schema",
		func(ctx context.Context, cp *check.ControlPlane) {
			schemas := fetchOpenAPISchemas(ctx, cp)
			Expect(mustGetCoreV1Schema(schemas, "ServicePort").Required, check.As("required fields in the OpenAPI schema of ServicePort")).To(ConsistOf("port"))
			Expect(mustGetCoreV1Schema(schemas, "PortStatus").Required, check.As("required fields in the OpenAPI schema of PortStatus")).To(ConsistOf("port", "protocol"))
			for _, name := range []string{"Service", "ServiceSpec", "ServiceStatus", "LoadBalancerIngress"} {
				Expect(mustGetCoreV1Schema(schemas, name).Required, check.As("required fields in the OpenAPI schema of %s", name)).To(BeEmpty(), "%s", name)
			}
		})

	check.It(spec.APIOpenapiListTypes, "declares which Service lists are keyed and which are atomic in the OpenAPI schema",
		func(ctx context.Context, cp *check.ControlPlane) {
			schemas := fetchOpenAPISchemas(ctx, cp)
			service, status := mustGetCoreV1Schema(schemas, "ServiceSpec"), mustGetCoreV1Schema(schemas, "ServiceStatus")
			Expect(service.Properties["ports"]).To(And(HaveField("ListType", "map"), HaveField("ListMapKeys", ConsistOf("port", "protocol"))), "the schema of ServiceSpec.ports")
			Expect(status.Properties["conditions"]).To(And(HaveField("ListType", "map"), HaveField("ListMapKeys", ConsistOf("type"))), "the schema of ServiceStatus.conditions")
			atomic := []string{"clusterIPs", "ipFamilies"}
			if cp.OfVersion(">=1.30") {
				atomic = append(atomic, "externalIPs", "loadBalancerSourceRanges")
				Expect(mustGetCoreV1Schema(schemas, "LoadBalancerStatus").Properties["ingress"]).To(HaveField("ListType", "atomic"), "the schema of LoadBalancerStatus.ingress")
			}
			for _, field := range atomic {
				Expect(service.Properties[field]).To(HaveField("ListType", "atomic"), "the schema of ServiceSpec.%s", field)
			}
			Expect(service.Properties["selector"]).To(HaveField("MapType", "atomic"), "the schema of ServiceSpec.selector")
			Expect(mustGetCoreV1Schema(schemas, "LoadBalancerIngress").Properties["ports"]).To(HaveField("ListType", "atomic"), "the schema of LoadBalancerIngress.ports")
		})

	check.It(spec.APIOpenapiPatchStrategy, "declares the patch strategy and merge key of ports and conditions in the OpenAPI schema",
		func(ctx context.Context, cp *check.ControlPlane) {
			schemas := fetchOpenAPISchemas(ctx, cp)
			Expect(mustGetCoreV1Schema(schemas, "ServiceSpec").Properties["ports"]).To(And(HaveField("PatchStrategy", "merge"), HaveField("PatchMergeKey", "port")), "the schema of ServiceSpec.ports")
			Expect(mustGetCoreV1Schema(schemas, "ServiceStatus").Properties["conditions"]).To(And(HaveField("PatchStrategy", "merge"), HaveField("PatchMergeKey", "type")), "the schema of ServiceStatus.conditions")
		})

	check.It(spec.APIOpenapiEnums, "declares the values of enumerated Service fields in the OpenAPI schema",
		func(ctx context.Context, cp *check.ControlPlane) {
			schemas := fetchOpenAPISchemas(ctx, cp)
			for field, values := range sortedByKey(map[string][]any{
				"type":                  {"ClusterIP", "NodePort", "LoadBalancer", "ExternalName"},
				"sessionAffinity":       {"None", "ClientIP"},
				"externalTrafficPolicy": {"Cluster", "Local"},
				"internalTrafficPolicy": {"Cluster", "Local"},
				"ipFamilyPolicy":        {"SingleStack", "PreferDualStack", "RequireDualStack"},
			}) {
				Expect(mustGetCoreV1Schema(schemas, "ServiceSpec").Properties[field]).To(HaveField("Enum", ContainElements(values...)), "the schema of ServiceSpec.%s", field)
			}
			Expect(mustGetCoreV1Schema(schemas, "ServicePort").Properties["protocol"]).To(HaveField("Enum", ContainElements("TCP", "UDP", "SCTP")), "the schema of ServicePort.protocol")
		})

	check.It(spec.APIOpenapiDefaults, "declares TCP as the default port protocol in the OpenAPI schema",
		func(ctx context.Context, cp *check.ControlPlane) {
			Expect(mustGetCoreV1Schema(fetchOpenAPISchemas(ctx, cp), "ServicePort").Properties["protocol"]).To(HaveField("Default", "TCP"), "the schema of ServicePort.protocol")
		})
})
