package reference

import (
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestEnvironmentIsThatOfTheStart(t *testing.T) {
	f := newFixture(t)
	environmentOf := func(pod string) []string {
		t.Helper()
		variables, err := f.Environment(t.Context(), podName(pod))
		f.Expect(err).NotTo(HaveOccurred())
		return variables
	}
	f.startBackend("early", "node-1")
	web := f.createService(nil)
	f.startBackend("late", "node-1")
	host := "WEB_SERVICE_HOST=" + web.Spec.ClusterIP
	f.Expect(environmentOf("early")).NotTo(ContainElement(HavePrefix("WEB_")), "it began before the Service")
	f.Expect(environmentOf("late")).To(ContainElement(host))
	_, err := f.StartPod(t.Context(), candidate.Pod{
		PodName: podName("own"), Node: "node-1", WithoutServiceLinks: true, Variables: map[string]string{"OWN": "$(KUBERNETES_SERVICE_PORT)"},
	})
	f.Expect(err).NotTo(HaveOccurred())
	f.Expect(environmentOf("own")).To(And(ContainElement("OWN=443"), ContainElement(HavePrefix("KUBERNETES_SERVICE_HOST=")), Not(ContainElement(host))))
	f.Expect(f.Remove(t.Context(), podName("late"))).To(Succeed())
	_, err = f.Environment(t.Context(), podName("late"))
	f.Expect(err).To(HaveOccurred(), "a pod that is gone")
}

func TestReadinessFollowsTheProbe(t *testing.T) {
	f := newFixture(t)
	f.startBackend("one", "node-1")
	f.startBackend("two", "node-2")
	s := f.createService(func(s *corev1.Service) { s.Spec.Ports = s.Spec.Ports[:1] })
	answering := func() map[string]bool {
		pods := map[string]bool{}
		for range 40 {
			pods[f.respondingPods(f.send(tcpProbeFromNode("node-3", addrPort(s.Spec.ClusterIP, 80))))[0]] = true
		}
		return pods
	}
	f.Expect(answering()).To(HaveLen(2))
	f.Expect(f.AnswerReadiness(t.Context(), podName("one"), false)).To(Succeed())
	f.Expect(answering()).To(Equal(map[string]bool{"two": true}))
	f.Expect(f.AnswerReadiness(t.Context(), podName("one"), true)).To(Succeed())
	f.Expect(answering()).To(HaveLen(2))
}
