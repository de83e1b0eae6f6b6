package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
)

func TestInitWritesAFileThatCertifyAccepts(t *testing.T) {
	t.Parallel()
	for without, distribution := range map[string]bool{"SCTP": true, "proxy:SessionAffinity": false, "proxy:NodePort": false} {
		dir := t.TempDir()
		if stdout, stderr, code := runConformance(t, dir, "init", "--tier", "reference", "--without", without); code != 0 {
			t.Fatalf("without %s: exit code %d\n%s%s", without, code, stdout, stderr)
		}
		text, err := os.ReadFile(filepath.Join(dir, "implementation.yaml"))
		if err != nil {
			t.Fatal(err)
		}
		filled := regexp.MustCompile(`(?m)^# (organization|project|version|url|contact):`).ReplaceAll(text, []byte("$1:"))
		i, err := parseImplementation("implementation.yaml", filled)
		if err != nil {
			t.Fatalf("without %s: %v\n%s", without, err, filled)
		}
		claimed := spec.ExpandProfiles(i.Profiles)
		if i.Submitter == nil || slices.Contains(claimed, spec.ProfileDistribution) != distribution || !slices.Contains(claimed, spec.FeatureUDP) ||
			slices.Contains(claimed, spec.Profile(strings.TrimPrefix(without, "proxy:"))) || distribution && len(i.Declarations) != len(spec.Declarables) {
			t.Errorf("without %s:\n%s", without, text)
		}
	}
}

func TestInitOverwritesNothing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	mine := filepath.Join(dir, "mine.yaml")
	if err := os.WriteFile(mine, []byte("mine"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, stderr, code := runConformance(t, dir, "init", "--tier", "reference", "--out", "mine.yaml"); code != report.ExitUsage {
		t.Errorf("exit code %d: %s", code, stderr)
	}
	if text, _ := os.ReadFile(mine); string(text) != "mine" {
		t.Errorf("the file now has %q", text)
	}
}

func TestTheClaimOfAProxyLeavesOutTheOtherComponents(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	expectExit(t, dir, 0, "init --tier reference --suite proxy")
	i, err := readImplementation(filepath.Join(dir, "implementation.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	claimed := spec.ExpandProfiles(i.Profiles)
	for profile, want := range map[spec.Profile]bool{
		spec.ProfileCore: true, spec.FeatureNodePort: true, spec.FeatureSessionAffinity: true,
		spec.FeatureServiceDNS: false, spec.FeatureEndpointControllers: false, spec.FeatureServiceEnvironment: false, spec.FeatureDryRun: false,
	} {
		if slices.Contains(claimed, profile) != want {
			t.Errorf("the claim is %v; want %s in it: %t", claimed, profile, want)
		}
	}
	if !slices.Equal(i.Suites, []string{"proxy"}) {
		t.Errorf("the suites are %v", i.Suites)
	}
}
