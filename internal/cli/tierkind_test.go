package cli

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/run/clusterrun"
	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
)

func TestWrongUsageOfTierKindIsFoundBeforeAnythingIsMade(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, text := range map[string]string{"junk.yaml": "range: 10.96.0.0/24", "bad.yaml": "serviceCIDR: \"10.96\"\nproxyMode: magic",
		"a.yaml": "serviceCIDR: 10.96.0.0/24", "b.yaml": "serviceCIDR: 10.97.0.0/24\nproxyMode: ipvs", "nothing.yaml": "serviceCIDR: 10.96.0.0/24\nnetwork: none"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range effort.Cases([]struct{ args, want string }{
		{"run --workers 3", "is for --tier kind"},
		{"run --tier kind --kind-parallel 0", "at least one cluster"},
		{"run --tier kind --workers -1", "must be between 0 and"},
		{"run --tier kind --reuse x --node-image y", "--reuse takes a cluster as it is"},
		{"run --tier kind --reuse x --proxy-mode ipvs", "--reuse takes a cluster as it is"},
		{"run --tier kind --reuse x --service-cidr 10.96.0.0/24 --service-cidr 10.97.0.0/24", "--reuse tests one cluster"},
		{"run --tier kind --proxy-mode userspace", "unknown proxy mode"},
		{"run --tier kind --proxy-command x", "--proxy-command is for --tier lab"},
		{"run --tier kind --pod-setup x", "--pod-setup is for --tier lab"},
		{"run --tier kind --pod-interface-prefix lxc", "--pod-interface-prefix is for --tier lab"},
		{"run --tier lab --pod-setup x", "requires --proxy-command"},
		{"run --tier lab --pod-interface-prefix lxc", "requires --proxy-command"},
		{"run --tier lab --proxy-command x --pod-interface-prefix much-too-long", `invalid pod interface prefix "much-too-long"`},
		{"run --tier lab --proxy-command x --pod-interface-prefix eth", "eth is reserved"},
		{"run --tier lab --proxy-command x --pod-teardown x", "--pod-teardown requires --pod-setup"},
		{"run --tier kind --kubernetes-version v1.36.0", "--node-image"},
		{"run --tier kind --kubeconfig x", "--kubeconfig is for --tier cluster"},
		{"run --tier kind --fault lower-band-first", "--fault is for --tier reference"},
		{"run --tier kind --service-cidr 10.96.0.0/29", "too small"},
		{"run --tier kind --service-cidr 10.96.0.0/24 --service-cidr 10.244.0.0/16", "overlaps the pod CIDR"},
		{"run --tier lab --agent-image x", "--agent-image is for"},
		{"run --tier lab --kind-cluster x", "is for --tier kind"},
		{"run --tier kind --kind-cluster none.yaml", "read the cluster file"},
		{"run --tier kind --kind-cluster junk.yaml", "unknown field \"range\""},
		{"run --tier kind --kind-cluster bad.yaml", "bad.yaml: serviceCIDR: \"10.96\" is not a CIDR"},
		{"run --tier kind --kind-cluster bad.yaml", "proxyMode: unknown proxy mode \"magic\""},
		{"run --tier kind --kind-cluster bad.yaml --service-cidr 10.96.0.0/24", "--service-cidr: with --kind-cluster"},
		{"run --tier kind --kind-cluster bad.yaml --proxy-mode ipvs", "--proxy-mode: with --kind-cluster"},
		{"run --tier kind --kind-cluster a.yaml --kind-cluster b.yaml", "need separate runs"},
		{"run --tier kind --kind-cluster a.yaml --kind-cluster a.yaml", "two clusters have the Service CIDR 10.96.0.0/24"},
		{"run --tier kind --kind-cluster nothing.yaml", "requires a --kind-setup command"},
		{"run --tier kind --kind-cluster bad.yaml --reuse x", "omit --node-image, --workers, --kind-cluster"},
	}) {
		t.Run(c.args, func(t *testing.T) {
			_, stderr, code := runConformance(t, dir, strings.Fields(c.args)...)
			if code != report.ExitUsage || !strings.Contains(stderr, c.want) {
				t.Errorf("exit code %d, %q; want 64 and %q", code, stderr, c.want)
			}
		})
	}
}

// Each file must describe a valid cluster with the settings that it states.
func TestClusterFilesOfTheProjectAreValid(t *testing.T) {
	paths, err := filepath.Glob("../../fixtures/kind/*.yaml")
	if err != nil || len(paths) < 3 {
		t.Fatalf("files %v, error %v", paths, err)
	}
	f := &runFlags{}
	f.kind.workers, f.kind.nodeImage, f.kind.setUpCommand = 2, "node:1", "install"
	for _, path := range paths {
		f.kind.clusterFiles = []string{path}
		clusters, err := f.kind.clustersFromFlagsOrFiles(f)
		if err != nil || len(clusters) != 1 {
			t.Fatalf("%s: %d clusters, error %v", path, len(clusters), err)
		}
		if o := clusters[0]; o.Base != nil {
			if !slices.Equal(o.Images(), []string{"node:1"}) {
				t.Errorf("%s: images %q", path, o.Images())
			}
			continue
		}
		file, err := kindcluster.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		o := clusters[0]
		if o.NodeImage != "node:1" || o.ProxyMode != file.ProxyMode || spec.ServiceCIDRs(o.ServiceCIDRs).String() != file.ServiceCIDR || o.NoNetwork != (file.Network == "none") || o.SetUp != "install" {
			t.Errorf("%s: %+v", path, o)
		}
		if strings.HasSuffix(path, "large.yaml") != (o.Workers == 4) {
			t.Errorf("%s: %d workers", path, o.Workers)
		}
	}
}

// The cases select a check for any cluster, traffic checks, a check for a specific Service CIDR, and all checks.
func TestClustersWithoutASelectedCheckAreNotMade(t *testing.T) {
	for focus, want := range map[string]int{"api-watch-events": 1, "proxy-hairpin": 1, "*allocates the upper band of 10.96.0.0/20*": 1, "proxy-dns-*": 1, "*": len(kindcluster.Matrix())} {
		f := parsedFlags(t, "--tier=kind", "--focus", focus)
		all, err := f.kind.clustersFromFlagsOrFiles(f)
		if err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		r, err := f.plan(&out)
		if err != nil {
			t.Fatal(err)
		}
		before := r.Checks
		f.setFlag("kind-parallel", 1)
		some, err := f.kind.planClusters(f, r)
		if err != nil {
			t.Fatal(err)
		}
		if len(some) != want || strings.Contains(out.String(), "no selected check") != (len(some) < len(all)) {
			t.Errorf("--focus %q: %d of %d clusters, want %d; told: %s", focus, len(some), len(all), want, &out)
		}
		if r.Checks != before {
			t.Errorf("--focus %q: %d results are planned afterwards, %d before", focus, r.Checks, before)
		}
	}
}

func TestWithoutAContainerEngineTierKindSaysWhatToDo(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	_, stderr, code := runConformance(t, t.TempDir(), "run", "--tier", "kind")
	if code != report.ExitUsage || !strings.Contains(stderr, "tier kind needs a Docker engine") {
		t.Errorf("exit code %d, %q", code, stderr)
	}
}

// The user's selection must reach the child process that tests the cluster.
func TestArgumentsOfTheProcessThatJudgesCarryTheSelection(t *testing.T) {
	f := parsedFlags(t, strings.Fields("--tier kind --suite proxy --focus alloc-* --focus api-* --feature Core --slow --parallel 3 --expectations none "+
		"--implementation impl.yaml --profile core --seed 7 --shard 2/3 --kind-setup install")...)
	to := clusterrun.Judged{Kubeconfig: "kc", ServiceCIDR: "10.97.0.0/24,fd00::/112", ReportDir: "out/conformance-abc-2", AgentImage: "agent:1", Outside: "kc.outside.yaml", OfKind: "conformance-abc-2"}
	cmd := newRun()
	if err := cmd.ParseFlags(f.childArguments(f.kind.childFlags(f), to)[1:]); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"tier": "cluster", "tier-name": "kind", "kubeconfig": "kc", "service-cidr": "[\"10.97.0.0/24,fd00::/112\"]", "suite": "[proxy]", "focus": "[alloc-*,api-*]",
		"feature": "[Core]", "profile": "[core]", "slow": "true", "parallel": "3", "seed": "7", "expectations": "none", "implementation": "impl.yaml", "agent-image": "agent:1", "outside": "kc.outside.yaml", "disposable": "true", "deleted-after": "true", "set-up": "true", "of-kind": "conformance-abc-2",
		"report-dir": "out/conformance-abc-2", "shard": "2/3",
	} {
		if got := cmd.Flags().Lookup(name).Value.String(); got != want {
			t.Errorf("--%s is %s, want %s", name, got, want)
		}
	}
}

func TestAReusedClusterIsInUseUnlessFlagsSayOtherwise(t *testing.T) {
	for given, want := range map[string]string{
		"":                   "",
		"--allow-disruptive": "--allow-disruptive",
		"--disposable":       "--allow-disruptive --disposable",
	} {
		f := parsedFlags(t, strings.Fields("--tier kind --reuse x "+given)...)
		if got := strings.Join(f.kind.childFlags(f), " "); got != want {
			t.Errorf("with %q, the cluster is tested with %q, want %q", given, got, want)
		}
	}
}

func TestLocalAPIWorkersGrowWithTheCores(t *testing.T) {
	for cores, want := range map[int]int{2: 8, 4: 8, 6: 12, 64: 16} {
		if got := localAPIWorkerCount(8, cores); got != want {
			t.Errorf("%d cores: %d workers, want %d", cores, got, want)
		}
	}
}
