//go:build unix

package cli

import (
	"fmt"
	"math/rand/v2"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/testutil/effort"
)

// A planter draws the values of a run's inputs: random private ones, and words that the checks use too.
type planter struct {
	*rand.Rand
	words   []string // each is used once, before any private value
	private []string
}

func (p *planter) secret() string {
	letters := make([]byte, 6+p.IntN(12))
	for i := range letters {
		letters[i] = "cgjkqvxz"[p.IntN(8)]
	}
	p.private = append(p.private, string(letters))
	return string(letters) + []string{"", "-7", ".corp"}[p.IntN(3)]
}

// values returns n different values, among them all of p.words.
func (p *planter) values(n int) []string {
	all := slices.Clone(p.words)
	for len(all) < n {
		all = append(all, p.secret())
	}
	p.Shuffle(n, func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

// command returns a shell command that runs line, has secrets in forms that no pattern finds, and prints one.
func (p *planter) command(line string) string {
	return fmt.Sprintf("echo %s >&2; : -p %s -H 'PRIVATE-TOKEN: %s' --client-secret /%s --password '$%s' --secret %s; %s",
		p.secret(), p.secret(), p.secret(), p.secret(), p.secret(), p.words[p.IntN(len(p.words))], line)
}

func TestPlantedValuesStayOutOfABundleThatStillWorks(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	const requirement = "api-type-change-keeps-cluster-ip"
	faults, err := parseFaults([]string{"cluster-ip-mutable"})
	if err != nil {
		t.Fatal(err)
	}
	for seed := range uint64(2) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			g, p := NewWithT(t), &planter{Rand: rand.New(rand.NewPCG(seed, 0)), words: []string{"web", "app", "tcp", "project"}}
			s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", faults: faults})
			server := httptest.NewServer(s)
			defer server.Close()
			dir := filepath.Join(t.TempDir(), p.secret())
			g.Expect(os.Mkdir(dir, 0o700)).To(Succeed())
			v := p.values(9)
			context, cluster, user, node, kubeconfig, claim, annotation, subnet, property := v[0], v[1], v[2], v[3], v[4], v[5], v[6], v[7], v[8]
			g.Expect(s.server.StoreNode(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: node}, Status: corev1.NodeStatus{
				Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}},
				Addresses:  []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: "127.0.0.9"}},
			}})).To(Succeed())
			mustWriteFile(t, filepath.Join(dir, kubeconfig), fmt.Sprintf(
				`{"current-context":%q,"contexts":[{"name":%[1]q,"context":{"cluster":%q,"user":%q}}],`+
					`"clusters":[{"name":%[2]q,"cluster":{"server":%[4]q}}],"users":[{"name":%[3]q,"user":{"token":%[5]q}}]}`,
				context, cluster, user, server.URL, p.secret()))
			mustWriteFile(t, filepath.Join(dir, claim), testSubmitterYAML+smallClaimYAML+
				fmt.Sprintf("\ndeclarations: {load-balancers: service-controller}\nloadBalancer: {annotations: {subnet: %q}}", subnet))
			mustWriteFile(t, filepath.Join(dir, "run.yaml"), fmt.Sprintf("on-failure: %q", p.command("true")))
			flags := []string{
				"--tier", "cluster", "--disposable", "--seed", "1", "--implementation", claim, "--config", "run.yaml",
				"--base-image", p.secret() + ".example.org/busybox", "--namespace-annotation", "team=" + annotation, "--namespace-annotation", "tier=web",
				"--junit-property", "job=" + property, "--junit-property", "url=https://ci/?token=" + p.secret(),
			}
			if seed%2 == 0 {
				flags = append(flags, "--kubeconfig", kubeconfig, "--context", context)
			} else {
				flags = append(flags, "--service-cidr", "10.96.0.0/16", "--cluster-command", p.command("cat "+kubeconfig),
					"--cluster-teardown-command="+p.command("true"))
			}
			conformance := func(want int, arguments ...string) string {
				g.THelper()
				stdout, stderr, code := runConformance(t, dir, arguments...)
				g.Expect(code).To(Equal(want), "%s\n%s%s", arguments, stdout, stderr)
				return stdout
			}
			conformance(report.ExitNonConformant, append([]string{"run", "--slow", "--essential", "--report-dir", "plain"}, flags...)...)
			expectNowhere(t, "PRIVATE-TOKEN|token=[a-z]", filepath.Join(dir, "plain"), "")
			conformance(report.ExitNonConformant, append([]string{"certify", "--out", "bundle"}, flags...)...)
			private := append(slices.Clone(p.private), regexp.QuoteMeta(server.Listener.Addr().String()))
			expectNowhere(t, strings.Join(private, "|"), filepath.Join(dir, "bundle.tar.gz"), "")
			conformance(0, "report", "verify", "bundle.tar.gz")

			for _, from := range []string{"plain", "bundle"} {
				script := conformance(0, "report", "defect", from, requirement, "--script")
				g.Expect(script).To(ContainSubstring(`"name":"web"`), from)
				if _, err := exec.LookPath("kubectl"); err == nil {
					bash := exec.CommandContext(t.Context(), "bash", "-c", script)
					bash.Env = slices.Concat(os.Environ(), isolatedEnv(t, dir), []string{"KUBECONFIG=" + s.kubeconfig})
					output, _ := bash.CombinedOutput()
					g.Expect(bash.ProcessState.ExitCode()).To(Equal(report.ExitNonConformant), "%s: %s", from, output)
				}
			}
		})
	}
}
