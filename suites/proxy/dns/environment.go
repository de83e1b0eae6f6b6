package dns

import (
	"context"
	"fmt"
	"strings"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

var _ = ginkgo.Describe("the environment variables of a container", func() {
	check.It(spec.ProxyEnvironmentClusterIP, "sets environment variables for a Service's cluster IP and ports in a container", func(ctx context.Context, net *check.Network) {
		single := net.Expose(ctx, check.Service("single", check.WithPorts(check.Port("", corev1.ProtocolTCP, 8000, check.BackendPort))))
		several := net.Expose(ctx, check.Service("several", kit.OnNodePorts(), check.WithPorts(
			check.Port("web", corev1.ProtocolTCP, 80, check.BackendPort), check.Port("log", corev1.ProtocolUDP, 514, check.BackendPort))))
		expectEnvironment(ctx, net, "Services are created", candidate.Pod{}, func(g Gomega, env *containerEnv) {
			expectServiceVariables(g, env, "SINGLE", single)
			expectServiceVariables(g, env, "SEVERAL", several)
		})
	})

	check.It(spec.ProxyEnvironmentClusterIP, "sets environment variables to a Service's primary cluster IP, whichever IP family it has", check.DualStack(),
		check.Also(spec.ProxyEnvironmentContainerLinks),
		func(ctx context.Context, net *check.Network) {
			first, second := net.PrimaryFamily(), net.OtherFamily()
			services := map[string]*corev1.Service{
				"DUAL":    net.Expose(ctx, kit.Exposed("dual", kit.InBothFamilies())),
				"SECOND":  net.Expose(ctx, kit.Exposed("second", check.WithFamilies(second))),
				"REVERSE": net.Expose(ctx, kit.Exposed("reverse", kit.InBothFamilies(), check.WithFamilies(second, first))),
			}
			each := func(assert func(Gomega, *containerEnv, string, *corev1.Service)) func(Gomega, *containerEnv) {
				return func(g Gomega, env *containerEnv) {
					for prefix, svc := range services {
						assert(g, env, prefix, svc)
					}
				}
			}
			check.Deciding(func() {
				expectEnvironment(ctx, net, "Services of both families are created", candidate.Pod{}, each(expectServiceVariables))
			}, spec.ProxyEnvironmentClusterIP)
			check.Deciding(func() {
				expectEnvironment(ctx, net, "Services of both families are created (link variables)", candidate.Pod{}, each(expectLinkVariables))
			}, spec.ProxyEnvironmentContainerLinks)
		})

	check.It(spec.ProxyEnvironmentPortNames, "sets an environment variable for each named port of a Service", func(ctx context.Context, net *check.Network) {
		svc := net.Expose(ctx, check.Service("app", check.WithPorts(
			check.Port("web", corev1.ProtocolTCP, 80, check.BackendPort), check.Port("web-ui-2", corev1.ProtocolTCP, 81, check.BackendPort))))
		has := func(what string) {
			ginkgo.GinkgoHelper()
			expectEnvironment(ctx, net, what, candidate.Pod{}, func(g Gomega, env *containerEnv) {
				for _, p := range svc.Spec.Ports {
					name := "APP_SERVICE_PORT_" + strings.ToUpper(strings.ReplaceAll(p.Name, "-", "_"))
					if !env.isSetByAdmission(name) {
						g.Expect(env.variablesWithPrefix("APP")).To(HaveKeyWithValue(name, fmt.Sprint(p.Port)), "port %s of Service %s", p.Name, svc.Name)
					}
				}
			})
		}
		has("a Service is created")
		if net.Claims(spec.FeatureUDP) {
			svc = net.Change(ctx, svc.Name, `{"spec":{"ports":[{"name":"web","port":82,"targetPort":8080},{"name":"log","protocol":"UDP","port":514,"targetPort":8080}]}}`)
			has("its ports are changed")
		}
	})

	check.It(spec.ProxyEnvironmentContainerLinks, "sets Docker link environment variables for each port of a Service", func(ctx context.Context, net *check.Network) {
		single := net.Expose(ctx, check.Service("single", check.WithPorts(check.Port("", corev1.ProtocolTCP, 8000, check.BackendPort))))
		both := net.Expose(ctx, kit.Exposed("both")) // has a TCP and a UDP port with the same number
		expectEnvironment(ctx, net, "Services are created", candidate.Pod{}, func(g Gomega, env *containerEnv) {
			expectLinkVariables(g, env, "SINGLE", single)
			expectLinkVariables(g, env, "BOTH", both)
		})
	})

	check.It(spec.ProxyEnvironmentNames, "names Service environment variables in upper case, with underscores for dashes", func(ctx context.Context, net *check.Network) {
		svc := net.Expose(ctx, check.Service("my-own-app", check.WithPorts(
			check.Port("web-ui", corev1.ProtocolTCP, 80, check.BackendPort), check.Port("x-2", corev1.ProtocolTCP, 81, check.BackendPort))))
		expectEnvironment(ctx, net, "a Service is created", candidate.Pod{}, func(g Gomega, env *containerEnv) {
			expectServiceVariables(g, env, "MY_OWN_APP", svc)
			for name := range env.variablesWithPrefix("MY_OWN_APP") {
				g.Expect(name).To(MatchRegexp("^[A-Z0-9_]+$"), "name of a variable of Service %s", svc.Name)
			}
		})
	})

	check.It(spec.ProxyEnvironmentNameLeadingDigit, "sets environment variables for a Service whose name begins with a digit", func(ctx context.Context, net *check.Network) {
		digit, word := net.Expose(ctx, kit.Exposed("1")), net.Expose(ctx, kit.Exposed("9app"))
		expectEnvironment(ctx, net, "Services are created", candidate.Pod{}, func(g Gomega, env *containerEnv) {
			expectServiceVariables(g, env, "1", digit)
			expectServiceVariables(g, env, "9APP", word)
		})
	})

	check.It(spec.ProxyEnvironmentNamespace, "sets environment variables only for Services in the pod's namespace and the kubernetes Service", func(ctx context.Context, net *check.Network) {
		elsewhere := net.NewNamespace(ctx)
		foreign := net.Expose(ctx, kit.Exposed("foreign", check.InNamespace(elsewhere)))
		own := net.Expose(ctx, kit.Exposed("own"))
		server := getKubernetesService(ctx, net)
		expectEnvironment(ctx, net, "Services are created in two namespaces", candidate.Pod{}, func(g Gomega, env *containerEnv) {
			expectServiceVariables(g, env, "OWN", own)
			expectServiceVariables(g, env, "KUBERNETES", server)
			g.Expect(env.variablesWithPrefix("FOREIGN")).To(BeEmpty(), "variables for a Service in another namespace")
		})
		there := candidate.Pod{PodName: candidate.PodName{Namespace: elsewhere}}
		expectEnvironment(ctx, net, "Services are created in two namespaces", there, func(g Gomega, env *containerEnv) {
			expectServiceVariables(g, env, "FOREIGN", foreign)
			expectServiceVariables(g, env, "KUBERNETES", server)
			g.Expect(env.variablesWithPrefix("OWN")).To(BeEmpty(), "variables for a Service in another namespace")
		})
	})

	check.It(spec.ProxyEnvironmentHeadless, "sets no environment variables for headless and ExternalName Services", func(ctx context.Context, net *check.Network) {
		net.Expose(ctx, kit.Exposed("headless", check.Headless()))
		net.Expose(ctx, kit.Exposed("alias", check.ExternalName(kit.ExternalHost), check.WithPorts(check.Port("tcp", corev1.ProtocolTCP, kit.ExposedPort, 0))))
		// Create an ordinary Service last. Once its variables appear, the node has also seen the two Services above.
		last := net.Expose(ctx, kit.Exposed("last"))
		expectEnvironment(ctx, net, "a headless, an ExternalName and a ClusterIP Service are created", candidate.Pod{}, func(g Gomega, env *containerEnv) {
			expectServiceVariables(g, env, "LAST", last)
			g.Expect(env.variablesWithPrefix("HEADLESS")).To(BeEmpty(), "variables of the headless Service")
			g.Expect(env.variablesWithPrefix("ALIAS")).To(BeEmpty(), "variables of the Service of type ExternalName")
		})
	})

	check.It(spec.ProxyEnvironmentDisabled, "sets environment variables only for the kubernetes Service when enableServiceLinks is false", func(ctx context.Context, net *check.Network) {
		app := net.Expose(ctx, kit.Exposed("app"))
		expectEnvironment(ctx, net, "a Service is created", candidate.Pod{}, func(g Gomega, env *containerEnv) { expectServiceVariables(g, env, "APP", app) })
		// The node has now seen the Service, so missing variables cannot be due to lag.
		expectEnvironment(ctx, net, "a Service is created (the pod has enableServiceLinks: false)", candidate.Pod{WithoutServiceLinks: true}, func(g Gomega, env *containerEnv) {
			hosts := []string{}
			for name := range env.variables {
				if strings.HasSuffix(strings.ToUpper(name), "_SERVICE_HOST") && !strings.EqualFold(name, "KUBERNETES_SERVICE_HOST") {
					hosts = append(hosts, name)
				}
			}
			g.Expect(hosts).To(BeEmpty(), "address variables of other Services than kubernetes")
			g.Expect(env.variablesWithPrefix("APP")).To(BeEmpty(), "variables of Service %s", app.Name)
		})
	})

	check.It(spec.ProxyEnvironmentAPIServerAlways, "sets environment variables for the kubernetes Service even when enableServiceLinks is false", func(ctx context.Context, net *check.Network) {
		server := getKubernetesService(ctx, net)
		expectEnvironment(ctx, net, "enableServiceLinks is false", candidate.Pod{WithoutServiceLinks: true}, func(g Gomega, env *containerEnv) {
			expectServiceVariables(g, env, "KUBERNETES", server)
		})
	})

	check.It(spec.ProxyEnvironmentCurrent, "sets environment variables from the Services as they are when the container starts", func(ctx context.Context, net *check.Network) {
		app := net.Expose(ctx, kit.Exposed("app"))
		expectApp := func(what string) {
			ginkgo.GinkgoHelper()
			expectEnvironment(ctx, net, what, candidate.Pod{}, func(g Gomega, env *containerEnv) { expectServiceVariables(g, env, "APP", app) })
		}
		expectApp("a Service is created")
		former := app.Spec.ClusterIP
		net.Unexpose(ctx, app.Name)
		// Occupy the old cluster IP, so that the recreated Service gets another one. If this is rejected, some other Service already has that IP.
		net.Create(ctx, kit.Exposed("holder", check.WithClusterIP(former)))
		other := net.Expose(ctx, kit.Exposed("other"))
		expectEnvironment(ctx, net, "the Service is deleted and another is created", candidate.Pod{}, func(g Gomega, env *containerEnv) {
			expectServiceVariables(g, env, "OTHER", other)
			g.Expect(env.variablesWithPrefix("APP")).To(BeEmpty(), "variables of a Service that was deleted")
		})
		app = net.Expose(ctx, kit.Exposed("app"))
		expectApp("a Service with the same name is created")
		app = net.Change(ctx, app.Name, `{"spec":{"ports":[{"name":"tcp","port":81,"targetPort":8080},{"name":"new","port":82,"targetPort":8080}]}}`)
		expectApp("its ports are changed")
	})

	check.It(spec.ProxyEnvironmentOwnFirst, "lets a container's own env entries override Service environment variables", func(ctx context.Context, net *check.Network) {
		app := net.Expose(ctx, kit.Exposed("app"))
		own := candidate.Pod{Variables: map[string]string{"APP_SERVICE_HOST": "own.example.com", "APP_PORT": "", "OWN": "mine"}}
		expectEnvironment(ctx, net, "a Service is created", own, func(g Gomega, env *containerEnv) {
			port := fmt.Sprint(app.Spec.Ports[0].Port)
			g.Expect(env.variables).To(HaveKeyWithValue("APP_SERVICE_PORT", port), "a Service variable that the container does not override")
			for name, value := range own.Variables {
				g.Expect(env.variables).To(HaveKeyWithValue(name, value), "a variable that the container sets")
			}
			for name, value := range env.injectedLiterals() {
				g.Expect(env.injectedValues).To(HaveKeyWithValue(name, value), "a variable that the container sets")
			}
		})
	})

	check.It(spec.ProxyEnvironmentReferences, "expands references to Service environment variables in a container's env entries", func(ctx context.Context, net *check.Network) {
		app := net.Expose(ctx, kit.Exposed("app"))
		referring := candidate.Pod{Variables: map[string]string{
			"ADDRESS": "$(APP_SERVICE_HOST)", "URL": "http://$(APP_SERVICE_HOST):$(APP_SERVICE_PORT)/path", "ESCAPED": "$$(APP_SERVICE_HOST)",
		}}
		expectEnvironment(ctx, net, "a Service is created", referring, func(g Gomega, env *containerEnv) {
			ip := app.Spec.ClusterIP
			g.Expect(env.variables).To(HaveKeyWithValue("ADDRESS", ip), "a variable that references a Service variable")
			g.Expect(env.variables).To(HaveKeyWithValue("URL", fmt.Sprintf("http://%s:%d/path", ip, kit.ExposedPort)), "a variable that references two Service variables")
			g.Expect(env.variables).To(HaveKeyWithValue("ESCAPED", "$(APP_SERVICE_HOST)"), "a variable with an escaped reference")
		})
	})
})

func getKubernetesService(ctx context.Context, net *check.Network) *corev1.Service {
	ginkgo.GinkgoHelper()
	svc, err := net.Client().CoreV1().Services(metav1.NamespaceDefault).Get(ctx, "kubernetes", metav1.GetOptions{})
	check.Must(err)
	return svc
}
