package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/testutil/effort"
)

const (
	focusLoadBalancerFlag = " --focus *LoadBalancer?Service?with?a?health?check?node?port?right*"
	portInUseDeviation    = "deviations: [{requirement: api-node-port-in-use, request: update, observed: accepted, reason: known}]"
)

func TestWriteModelDecidesTheExitCode(t *testing.T) {
	t.Parallel()
	const (
		typeChange = " --focus *type?on?a?change?from?LoadBalancer?to?NodePort"
		only65536  = "deviations: [{requirement: alloc-range-ipv6-112-108, reason: known}, {requirement: alloc-dynamic-random, reason: known}]"
		repairRace = "format: 2\ndeviations: [{requirement: alloc-upgrade-secondary-unique, request: create, observed: accepted, reason: known}]"
	)
	type row struct{ name, flags, expectations, fails string }
	for _, c := range effort.Cases([]row{
		{"the band of an update in another check", "--fault upgrade-from-lower-band --focus api-dual-stack-upgrade", "", "alloc-upper-band-first"},
		{"a field that another check does not look at", "--fault type-change-resets-policy --focus api-loadbalancer-*,api-health-check-node-port-cleared --skip *generated*", "", "api-spec-preserved"},
		{"a MUST after the same bug has failed a SHOULD", "--fault node-port-reassigned --focus api-type-change-18", "", "api-type-change"},
		{"a deletion through the status subresource", "--quick --fault status-finalizer-keeps --focus *allocations?of?a?terminating*", "", "alloc-delete-releases"},
		{"a skipped requirement", "--fault type-change-resets-policy --skip api-spec-preserved" + typeChange, "", ""},
		{"a fallback among concurrent clients", "--fault lower-band-first --focus alloc-history-explained-1", "", "alloc-upper-band-first"},
		{"a known deviation alone", "--fault range-limited --focus *address?of?fd00:10:96::/108*", only65536, ""},
		{"what follows a known deviation", "--fault range-limited,large-ipv6-allocates-nothing --focus *address?of?fd00:10:96::/108*", only65536, "alloc-dynamic-assigned"},
		{"an address that is never reserved, beside the known race", "--fault update-address-not-held --focus *secondary?IP?family?right*", repairRace, "alloc-unique"},
		{"an entry for another wrong result", "--fault node-port-twice" + focusLoadBalancerFlag, "format: 2\n" + portInUseDeviation, "api-node-port-in-use"},
	}) {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			dir, args := t.TempDir(), strings.Fields("run --seed 1 --parallel 1 "+c.flags)
			if c.expectations != "" {
				mustWriteFile(t, filepath.Join(dir, "known.yaml"), c.expectations)
				args = append(args, "--expectations", "known.yaml")
			}
			stdout, stderr, code := runConformance(t, dir, args...)
			if want := min(1, len(c.fails)); code != want || want == 1 && !strings.Contains(stdout, "FAILED  "+c.fails+" (MUST)") {
				t.Errorf("exit code %d, want %d for %q\n%s%s", code, want, c.fails, stdout, stderr)
			}
		})
	}
}
