// Package suite has assertions for the test of assertlint, which must refuse exactly those that are marked.
package suite

import (
	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
)

func assertions(g Gomega, a check.Response, svc *corev1.Service, n int, err error) {
	Expect(a).To(check.BeAccepted())
	Expect(err).NotTo(HaveOccurred())
	Expect(svc).To(HaveField("Spec.Type", "NodePort"))
	Expect(n, check.As("clients that moved")).NotTo(BeZero())
	Expect(n).To(BeZero(), "clients that moved, of %d", n)
	g.Expect(check.Field(svc, "spec.ports[%d].nodePort", n)).To(BeZero())
	Expect(check.Field(svc, "kind")).To(Equal("Service"))
	Eventually(n).Should(check.As("clients").Matching(BeZero()))
	check.As("the watch").Fail("it ended")

	Expect(n).NotTo(BeZero())                                    // refused
	g.Expect(n > 0).Should(BeTrue())                             // refused
	Expect(svc).NotTo(BeNil(), "%s: %d", svc.Name, n)            // refused
	Expect(svc.Labels).To(BeEmpty(), svc.Name)                   // refused
	Expect(check.Field(svc, "spec.clusterIp")).To(BeEmpty())     // refused
	Expect(check.Field(svc, "spec.ports.port")).To(BeZero())     // refused
	Expect(check.Field(svc, "spec.ports[%d].port")).To(BeZero()) // refused
	Eventually(n).Should(BeZero())                               // refused
	ginkgo.Fail("no")                                            // refused
}
