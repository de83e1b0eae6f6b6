//go:build kind

package environments

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"sigs.k8s.io/kind/pkg/apis/config/defaults"

	"github.com/service-conformance/conformance/framework/check"
)

// Together, these checks use everything that the kind tier sets up. All must run and pass in every environment.
var (
	// These checks need extra API servers of both IP families, and the ServiceCIDR controller.
	apiChecks = []string{"alloc-range-ipv4-29", "alloc-range-ipv6-124", "alloc-service-cidr-deletion-waits"}
	// These checks need a client outside the cluster, an upstream DNS server and a spare node.
	trafficChecks = []string{"proxy-nodeport-reachable", "proxy-dns-externalname", "proxy-neighbours-untouched"}
)

const (
	ipv4ServiceCIDR, ipv6ServiceCIDR = "10.96.0.0/16", "fd00:10:96::/112"
	// networkName names the tests' Docker network, its bridge, and their nftables table.
	networkName = "conformancetest"
	// blockedGroupID is a Unix group ID. An nftables rule rejects packets from its processes to the Docker network.
	blockedGroupID = 64999
)

var nodeImage = cmp.Or(os.Getenv("NODE_IMAGE"), defaults.Image)

// runShell runs a script in the root of the repository.
func runShell(t *testing.T, script string, args ...string) string {
	t.Helper()
	cmd := exec.Command("sh", append([]string{"-ec", script, "sh"}, args...)...)
	cmd.Dir = "../../.."
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

// environment describes a user's machine to test on. Fields that are zero take the values of a plain IPv4 run.
type environment struct {
	binary, image, serviceCIDR string
	groupID                    uint32
}

// runChecks runs apiChecks and trafficChecks on a Docker network that drops and counts outgoing packets. It returns the nftables listing.
func (e environment) runChecks(t *testing.T) string {
	if os.Geteuid() != 0 {
		t.Fatal("counting forwarded packets requires root")
	}
	dir := t.TempDir()
	e.binary = cmp.Or(e.binary, os.Getenv("CONFORMANCE_BINARY"))
	if e.binary == "" {
		e.binary = filepath.Join(dir, "conformance")
		runShell(t, `make build BIN="$1"`, e.binary)
	}
	runShell(t, `docker network create --ipv6 --subnet fd00:c0f:7e57::/64 -o com.docker.network.bridge.name=$1 $1`, networkName)
	t.Cleanup(func() { runShell(t, `docker network rm $1`, networkName) })
	runShell(t, `echo "$1" | nft -f -`, fmt.Sprintf(`table inet %[1]s {
		chain forward { type filter hook forward priority -15; iifname %[1]s oifname != %[1]s counter drop; }
		chain output { type filter hook output priority 0; meta skgid %[2]d oifname %[1]s counter reject; }
	}`, networkName, blockedGroupID))
	t.Cleanup(func() { runShell(t, `nft delete table inet $1`, networkName) })

	cmd := exec.Command(e.binary, "run", "--tier=kind", "--report-dir=report", "--node-image="+cmp.Or(e.image, nodeImage), "--service-cidr="+cmp.Or(e.serviceCIDR, ipv4ServiceCIDR))
	selection := slices.Concat(apiChecks, trafficChecks)
	if testing.Short() {
		selection, cmd.Args = apiChecks, append(cmd.Args, "--workers=0")
	}
	for _, id := range selection {
		cmd.Args = append(cmd.Args, "--focus="+id+": *") // without the checks that are mainly about other requirements
	}
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, t.Output(), t.Output()
	cmd.Env = append(cmd.Environ(), "KIND_EXPERIMENTAL_PROVIDER=docker", "KIND_EXPERIMENTAL_DOCKER_NETWORK="+networkName)
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Gid: e.groupID}}
	if err := cmd.Run(); err != nil {
		t.Errorf("run: %v", err)
	}

	table := runShell(t, `nft list table inet $1`, networkName)
	if !strings.Contains(table, "packets 0 bytes 0 drop") {
		t.Errorf("packets left the cluster:\n%s", table)
	}
	var report struct{ Checks []check.Result }
	data, err := os.ReadFile(filepath.Join(dir, "report", "report.json"))
	if err = cmp.Or(err, json.Unmarshal(data, &report)); err != nil {
		t.Fatal(err)
	}
	passed := map[string]bool{}
	for _, c := range report.Checks {
		if c.Verdict != check.Conformant {
			t.Errorf("%s: %s: %s", c.Check, c.Verdict, c.Reason)
			continue
		}
		for _, id := range c.Requirements {
			passed[string(id)] = true
		}
	}
	for _, id := range selection {
		if !passed[id] {
			t.Errorf("no check of %s passed", id)
		}
	}
	return table
}

func TestIPv4(t *testing.T)     { environment{}.runChecks(t) }
func TestIPv6Only(t *testing.T) { environment{serviceCIDR: ipv6ServiceCIDR}.runChecks(t) }
func TestIPv6First(t *testing.T) {
	environment{serviceCIDR: ipv6ServiceCIDR + "," + ipv4ServiceCIDR}.runChecks(t)
}

// This imitates Docker Desktop, where the host can reach only the published ports of containers.
func TestUnreachableNodes(t *testing.T) {
	if table := (environment{groupID: blockedGroupID}).runChecks(t); strings.Contains(table, "packets 0 bytes 0 reject") {
		t.Errorf("no connection to a node was rejected:\n%s", table)
	}
}

// deriveImage builds a node image from nodeImage and further lines of a Dockerfile, which can copy files from testdata.
func deriveImage(t *testing.T, lines string) string {
	const image = "conformance-test-node:derived"
	runShell(t, `printf 'FROM %s\n%s\n' "$1" "$2" | docker build --network none -t $3 -f - internal/testutil/environments/testdata`, nodeImage, lines, image)
	t.Cleanup(func() { runShell(t, `docker rmi $1`, image) })
	return image
}

// The purged packages are the network tools that kind's images/base/Dockerfile does not install. Nor does that image let the kubelet start on cgroup v1.
func TestOfficialImagePrograms(t *testing.T) {
	environment{image: deriveImage(t, `RUN dpkg --purge ipset ipvsadm socat tcpdump iputils-ping && sed -i 's/--fail-cgroupv1=false//' /etc/default/kubelet`)}.runChecks(t)
}

func TestDockerWithNFTables(t *testing.T) {
	environment{image: deriveImage(t, "COPY docker-nftables.sh /\n"+`ENTRYPOINT ["/docker-nftables.sh", "/sbin/init"]`)}.runChecks(t)
}

func TestInstallMethods(t *testing.T) {
	for name, script := range map[string]string{
		"cgo":     `CGO_ENABLED=1 GOBIN="$1" go install ./cmd/conformance`,
		"static":  `CGO_ENABLED=0 GOBIN="$1" go install ./cmd/conformance`,
		"clone":   `git clone -q "file://$PWD" "$1/clone"; make -C "$1/clone" build BIN="$1/conformance"; rm -rf "$1/clone"`,
		"release": `PLATFORMS=linux/$(go env GOARCH) hack/release.sh "$1"; tar -C "$1" --strip-components=1 -xf "$1"/*.tar.gz`,
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			runShell(t, script, dir)
			environment{binary: filepath.Join(dir, "conformance")}.runChecks(t)
		})
	}
}
