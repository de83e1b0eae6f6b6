package e2e

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/e2e-framework/pkg/envconf"
	"sigs.k8s.io/e2e-framework/pkg/features"

	"github.com/service-conformance/conformance/framework/gotest"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/tier/cluster"
)

// The keys of the labels on each e2e-framework feature. A feature is named after the ID of its requirement.
const (
	LabelSuite   = "suite"   // a suite that has a check for the requirement: allocation, apischema or proxy
	LabelArea    = "area"    // spec.Requirement.Area
	LabelLevel   = "level"   // MUST, SHOULD or MAY
	LabelProfile = "profile" // spec.Requirement.Profile
	LabelFeature = "feature" // spec.Requirement.Feature, the unit that an implementation claims
)

// Options say what is tested and how. The zero value runs every check that needs no pods.
type Options struct {
	// Options holds the selection, the report directory, the known deviations and the seed. Checks that work on any
	// Service CIDR run on the cluster's CIDR, unless ServiceCIDRs is set.
	gotest.Options
	// Cluster configures the cluster tier. Set AgentImage to test traffic too. An empty Kubeconfig uses the Environment's.
	Cluster cluster.Options
}

// Features returns an e2e-framework feature for each requirement that the imported suites test, sorted by ID, with an assessment for
// each check. Call it once per test binary, because Ginkgo runs only once. An invalid selection or a second run fails the test.
//
// All checks run together in this process, during the setup of the first feature. The Environment's flags select them
// (--labels, --feature, --assess and their opposites). The -run flag of go test selects only what is reported. The
// Environment's context ends the run.
//
// An assessment reports its check's verdict on the requirement of its feature:
//
//   - It passes if the requirement is met. A known deviation or a failed SHOULD is only logged.
//   - It fails if a MUST fails, if a requirement that the MUST builds on fails, or if a known deviation no longer occurs.
//   - It fails, and blames the environment, if the check is inconclusive.
//   - It is skipped if the check is not applicable or not tested. The reason says what would test it.
//
// The first feature also fails if a selected suite, or anything in Options.Focus, has no result. The features may be tested in parallel.
func Features(t testing.TB, o Options) []features.Feature {
	t.Helper()
	checks, err := o.Checks()
	if err != nil {
		t.Fatalf("conformance: %v", err)
	}
	r := &sharedRun{options: o}
	var all []features.Feature
	for _, requirement := range spec.Default().Requirements {
		requirementChecks := slices.DeleteFunc(slices.Clone(checks), func(d harness.Declaration) bool { return !slices.Contains(d.Requirements, requirement.ID) })
		if len(requirementChecks) > 0 {
			all = append(all, r.buildFeature(&requirement, requirementChecks))
		}
	}
	slices.SortFunc(all, func(a, b features.Feature) int { return strings.Compare(a.Name(), b.Name()) })
	r.features = all
	return all
}

// sharedRun runs the checks once, and holds the report that all features read.
type sharedRun struct {
	options    Options
	features   []features.Feature
	checkNames map[string]map[string]string // check names, keyed by feature name and then by assessment name

	once   sync.Once
	report *report.Report
	err    error
}

func (r *sharedRun) buildFeature(requirement *spec.Requirement, checks []harness.Declaration) features.Feature {
	id := requirement.ID
	b := features.NewWithDescription(string(id), requirement.Statement).
		WithLabel(LabelArea, string(requirement.Area)).WithLabel(LabelLevel, string(requirement.Level)).
		WithLabel(LabelProfile, string(requirement.Profile)).WithLabel(LabelFeature, requirement.Feature).
		WithSetup("run the checks", r.runChecksOnce)
	if r.checkNames == nil {
		r.checkNames = map[string]map[string]string{}
	}
	r.checkNames[string(id)] = map[string]string{}
	var suites []string
	for _, d := range checks {
		if !slices.Contains(suites, d.Suite) {
			suites = append(suites, d.Suite)
			b.WithLabel(LabelSuite, d.Suite)
		}
		name := strings.TrimPrefix(d.Name, string(id)+": ")
		r.checkNames[string(id)][name] = d.Name
		b.Assess(name, func(ctx context.Context, t *testing.T, _ *envconf.Config) context.Context {
			t.Helper()
			reportAssessment(t, r.report, id, d.Name)
			return ctx
		})
	}
	return b.Feature()
}

// runChecksOnce is the setup step of every feature. Only the first call runs the checks.
func (r *sharedRun) runChecksOnce(ctx context.Context, t *testing.T, config *envconf.Config) context.Context {
	t.Helper()
	r.once.Do(func() { r.report, r.err = r.runChecks(ctx, t, config) })
	if r.err != nil {
		t.Fatalf("conformance: %v", r.err)
	}
	return ctx
}

// runChecks runs the checks that e2e-framework's flags select, by default on the cluster of the e2e-framework Environment.
func (r *sharedRun) runChecks(ctx context.Context, t *testing.T, config *envconf.Config) (_ *report.Report, err error) {
	t.Helper()
	o := r.options
	if o.Cluster.Kubeconfig == "" {
		if o.Cluster.Kubeconfig, err = kubeconfigOf(config, t.TempDir()); err != nil {
			return nil, err
		}
	}
	c, err := cluster.Open(ctx, o.Cluster)
	if err != nil {
		return nil, err
	}
	defer func() {
		if closeErr := c.Close(context.WithoutCancel(ctx)); closeErr != nil {
			err = errors.Join(err, fmt.Errorf("clean up after the checks: %w", closeErr))
		}
	}()
	if len(o.ServiceCIDRs) == 0 {
		o.ServiceCIDRs, o.OtherRanges = []string{spec.ServiceCIDRs(c.ServiceCIDRs()).String()}, true
	}
	if names, all := r.selectedChecks(config); !all {
		if len(o.Focus) == 0 {
			o.OtherRanges = true
		}
		o.Focus, o.Skip = nil, nil // unlike a Focus, the flags do not ask for a result of every check that they select
		for _, d := range harness.All() {
			if !slices.Contains(names, d.Name) {
				o.Skip = append(o.Skip, d.Name)
			}
		}
	}
	result, err := gotest.Judge(ctx, c, o.Options, nil)
	if result != nil {
		var summary strings.Builder
		result.WriteSummary(&summary, report.Palette{})
		t.Logf("results for all features:\n%s", strings.TrimRight(summary.String(), "\n"))
		if len(result.Objections) > 0 || result.ExitCode() == report.ExitUnknown && result.Summary.Checks.Unknown == 0 { // no assessment fails for these
			t.Error("conformance: a selected part of the run was not tested; the results above say why")
		}
	}
	return result, err
}

// kubeconfigOf returns the environment's kubeconfig. If a context is configured, it returns a copy in dir with that as the current context.
func kubeconfigOf(config *envconf.Config, dir string) (string, error) {
	file, name := config.KubeconfigFile(), config.KubeContext()
	if file == "" || name == "" {
		return file, nil
	}
	loaded, err := clientcmd.LoadFromFile(file)
	if err != nil {
		return "", fmt.Errorf("read kubeconfig %s: %w", file, err)
	}
	if loaded.Contexts[name] == nil {
		return "", fmt.Errorf("kubeconfig %s has no context %q", file, name)
	}
	if err := clientcmd.ResolveLocalPaths(loaded); err != nil {
		return "", fmt.Errorf("kubeconfig %s: %w", file, err)
	}
	loaded.CurrentContext = name
	copied := filepath.Join(dir, "kubeconfig")
	if err := clientcmd.WriteToFile(*loaded, copied); err != nil {
		return "", fmt.Errorf("write a kubeconfig with context %s: %w", name, err)
	}
	return copied, nil
}

// selectedChecks returns the names of the checks that the environment's flags select, and whether that is all of them.
func (r *sharedRun) selectedChecks(config *envconf.Config) (names []string, all bool) {
	all = true
	for _, f := range r.features {
		chosen := isNameSelected(f.Name(), config.FeatureRegex(), config.SkipFeatureRegex()) && areLabelsSelected(f, config)
		for assessment, name := range r.checkNames[f.Name()] {
			if chosen && isNameSelected(assessment, config.AssessmentRegex(), config.SkipAssessmentRegex()) {
				names = append(names, name)
			} else {
				all = false
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names), all
}

func isNameSelected(name string, required, skipped *regexp.Regexp) bool {
	return (required == nil || required.MatchString(name)) && (skipped == nil || !skipped.MatchString(name))
}

// areLabelsSelected reports whether the feature's labels match every key of --labels and no key of --skip-labels, as e2e-framework requires.
func areLabelsSelected(f features.Feature, config *envconf.Config) bool {
	has := func(key string, values []string) bool {
		return slices.ContainsFunc(values, func(v string) bool { return f.Labels().Contains(key, v) })
	}
	for key, values := range config.Labels() {
		if !has(key, values) {
			return false
		}
	}
	for key, values := range config.SkipLabels() {
		if has(key, values) {
			return false
		}
	}
	return true
}
