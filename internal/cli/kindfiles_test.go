package cli

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
	"github.com/service-conformance/conformance/internal/util/redact"
)

const testKindConfig = `kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
networking: {serviceSubnet: 10.33.0.0/20, apiServerPort: 16443}
containerdConfigPatches: ['password = "secret"']
nodes: [{role: control-plane}, {role: worker}]
`

// planKindClusters plans a run on kind. FILE in the arguments stands for testKindConfig.
func planKindClusters(t *testing.T, arguments string) (*runFlags, []kindcluster.Options, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "kind.yaml")
	if err := os.WriteFile(path, []byte(testKindConfig), 0o600); err != nil {
		t.Fatal(err)
	}
	words := strings.Fields("--tier kind " + arguments)
	if i := slices.Index(words, "FILE"); i >= 0 {
		words[i] = path
	}
	f := parsedFlags(t, words...)
	p, err := f.plan(io.Discard)
	if err != nil {
		return f, nil, err
	}
	clusters, err := f.kind.planClusters(f, p)
	return f, clusters, err
}

func TestKindConfigDescribesTheClusters(t *testing.T) {
	const two = "--kind-config FILE --suite allocation --service-cidr 10.96.0.0/24 --service-cidr 10.96.0.0/20"
	for arguments, want := range map[string]string{
		"--kind-config FILE":                             "[10.33.0.0/20 iptables 1+2]",
		"--kind-cluster FILE":                            "[10.33.0.0/20 iptables 1+2]",
		"--kind-config FILE --focus proxy-tcp-forwarded": "[10.33.0.0/20 iptables 1+0]",
		"--kind-config FILE --proxy-mode nftables":       "[10.33.0.0/20 nftables 1+2]",
		two + " --kind-parallel 1":                       "[10.96.0.0/24 iptables 1+0 10.96.0.0/20 iptables 1+0]",
		two:                                              "share host port 16443/tcp",
		two + " --kind-parallel 1 --keep":                "share host port 16443/tcp",
		"--kind-config FILE --workers 2":                 "list the nodes in the file",
		"--kind-config FILE --kind-cluster x":            "either",
		"--kind-config FILE --reuse x":                   "--reuse takes a cluster as it is",
	} {
		_, clusters, err := planKindClusters(t, arguments)
		var got []string
		for _, c := range clusters {
			got = append(got, fmt.Sprintf("%s %s %d+%d", spec.ServiceCIDRs(c.ServiceCIDRs), c.ProxyMode, c.Workers, c.Spares))
		}
		if err == nil && fmt.Sprint(got) != want || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v and error %v, want %s", arguments, got, err, want)
		}
	}
}

func TestTheKindConfigIsKeptForTheBundleAndItsPasswordIsSecret(t *testing.T) {
	f, _, err := planKindClusters(t, "--kind-config FILE")
	if err != nil {
		t.Fatal(err)
	}
	if got := f.kind.fileContents; len(got) != 1 || string(got[0]) != testKindConfig || strings.Contains(redact.Credentials(testKindConfig), "secret") {
		t.Errorf("kept %q; output would show %q", got, redact.Credentials(testKindConfig))
	}
}

func TestDoctorCountsOnlyWhatTheKindClustersCanRun(t *testing.T) {
	count := func(arguments string) int {
		f, _, err := planKindClusters(t, arguments)
		if err != nil {
			t.Fatal(err)
		}
		p, err := f.plan(io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		return countRunnableChecks(p, f.kind.plannedClusters)
	}
	if got := count("--focus proxy-sctp-forwarded"); got != 0 {
		t.Errorf("%d checks of SCTP, which kind does not offer", got)
	}
	all, singleStack, oneNode := count("--suite proxy"), count("--suite proxy --service-cidr 10.96.0.0/16"), count("--suite proxy --workers 0")
	if twoNodes := count("--suite proxy --workers 1"); singleStack >= all || twoNodes >= all || oneNode >= twoNodes || oneNode == 0 {
		t.Errorf("%d checks, %d on a single-stack cluster, %d on two nodes, %d on one", all, singleStack, twoNodes, oneNode)
	}
}

func TestKindConfigIsReadFromStandardInput(t *testing.T) {
	path := filepath.Join(t.TempDir(), "kind.yaml")
	mustWriteFile(t, path, testKindConfig)
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	defer func(stdin *os.File) { os.Stdin = stdin }(os.Stdin)
	os.Stdin = file
	if _, clusters, err := planKindClusters(t, "--kind-config -"); err != nil || clusters[0].ServiceCIDRs[0].String() != "10.33.0.0/20" {
		t.Errorf("got %v and error %v", clusters, err)
	}
}

func TestMistakenFilesAreExplained(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	mustWriteFile(t, filepath.Join(dir, "kind.yaml"), testKindConfig)
	mustWriteFile(t, filepath.Join(dir, "empty.yaml"), "")
	for flag, want := range map[string]string{"--config=kind.yaml": "pass it with --kind-config", "--implementation=empty.yaml": "claims every feature"} {
		if _, outputText, _ := runConformance(t, dir, "run", "--focus=api-type-values", flag); !strings.Contains(outputText, want) {
			t.Errorf("%s: got %q, want %q", flag, outputText, want)
		}
	}
}
