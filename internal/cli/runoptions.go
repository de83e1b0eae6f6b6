package cli

import (
	"fmt"
	"slices"

	"al.essio.dev/pkg/shellescape"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/service-conformance/conformance/internal/cli/options"
	"github.com/service-conformance/conformance/internal/run/anonymize"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
	"github.com/service-conformance/conformance/internal/tier/lab/standing"
	"github.com/service-conformance/conformance/internal/util/redact"
)

const (
	// These are the values of --tier: the built-in implementation, Kubernetes components as local processes, new kind clusters, an existing cluster.
	tierReference = "reference"
	tierLab       = "lab"
	tierKind      = "kind"
	tierCluster   = "cluster"
)

// runFlags holds the flags of `conformance run`. The commands doctor, init and certify take the same flags.
type runFlags struct {
	pipeline.Config
	reference referenceTier
	lab       labTier
	kind      kindTier
	cluster   clusterTier
	sonobuoy  sonobuoyFlags

	configFile, implementationFile, shard string
	version, proxyMode, agentImage        string
	profiles                              []string
	rerunReportPath, binDir               string
	// These hold the flags of the same names, which buildOptionTable describes.
	strict, keep, quick, smoke, resume bool

	bundle               *anonymize.Bundle // set by `conformance certify`
	reportWritten        bool
	warnAboutCertifyGaps bool // set by `conformance init`, which warns about what certify could not test on this cluster

	optionTable   options.Table
	appliedConfig options.Applied
	flagSet       *pflag.FlagSet
}

func newRunFlags(cmd *cobra.Command) *runFlags {
	f := &runFlags{version: programs.DefaultVersion, kind: kindTier{workers: defaultWorkerNodes, maxClusters: defaultMaxClusters}, flagSet: cmd.Flags()}
	f.Tier, f.ReportDir = tierReference, "conformance-report"
	f.optionTable = f.buildOptionTable().Excluding(conflictingFlags)
	f.optionTable.Register(f.flagSet)
	cmd.SetHelpFunc(f.printHelp)
	return f
}

func (f *runFlags) buildOptionTable() options.Table {
	const (
		local, once, uncertified, repeated, common = options.NoForward, options.NoRerun, options.NoCertify, options.Repeated, options.Common
	)
	return slices.Concat(
		options.Table{
			{Name: "tier", Value: &f.Tier, Traits: common | local, Help: "what to test: kind (new kind clusters), cluster (an existing cluster), lab (real components in network namespaces) or reference (built in)"},
			{Name: "service-cidr", Value: &f.ServiceCIDRs, Traits: common | local | repeated, Help: "Service `CIDR` to test in place of the default matrix; repeat it for more, or join two with a comma for dual-stack"},
			{Name: "suite", Value: &f.Suites, Traits: common | once | uncertified, Help: "suites to run: allocation, apischema, proxy (default all)"},
			{Name: "focus", Value: &f.Focus, Traits: common | once | uncertified | repeated,
				Help: "run only these behaviors, requirements or checks, by `IDs` such as session-affinity or globs such as 'alloc-*'"},
			{Name: "skip", Value: &f.Skip, Traits: uncertified | repeated, Help: "skip these behaviors, requirements or checks, by `IDs` or globs"},
			{Name: "rerun", Value: &f.rerunReportPath, Traits: local | once | uncertified, Help: "run only the checks that failed, were inconclusive or did not run in this `report`; if it is in --report-dir, update it"},
			{Name: "smoke", Value: &f.smoke, Traits: common | uncertified,
				Help: "stop after the first pass of --quick: one check of each rule of a proxy, and a sample of the six behaviors and the API schema"},
			{Name: "quick", Value: &f.quick, Traits: common | uncertified, Help: "run the six behaviors and the API schema in depth, and the cheap checks of every feature; on kind, with one cluster configuration in place of the default matrix"},
			{Name: "explore", Value: &f.Explore, Traits: once | uncertified, Help: "in place of the fixed checks, search for bugs with random histories of Services for this long, such as 10m"},
			{Name: "replay", Value: &f.ReplayPaths, Traits: once | uncertified | repeated, Help: "in place of the fixed checks, or before --explore, replay the findings of a search in this `file` or directory"},
			{Name: "slow", Value: &f.Slow, Help: "also run the checks that take minutes on a real server, such as filling a /16 (default on the reference, except with --fault)"},
			{Name: "essential", Value: &f.Essential, Help: "limit --slow to what decides a MUST requirement, as certify does unless you pass --slow"},
			{Name: "shard", Value: &f.shard, Traits: once | uncertified, Help: "run one `part` of the checks, such as 2/3; index/3 takes the number from " + completionIndexEnvVar + " in an indexed Job"},
		}.About(topicSelection),
		options.Table{
			{Name: "implementation", Value: &f.implementationFile, Traits: common, Help: "file with the features and behavior that the implementation declares (see fixtures/implementation.example.yaml)"},
			{Name: "feature", Value: &f.Features, Traits: uncertified, Help: "features that the implementation supports (default all); -NAME excludes one, and those that need it"},
			{Name: "profile", Value: &f.profiles, Traits: uncertified, Help: "profiles to test: distribution, core, kubernetes-api, kube-proxy and its modes, or optional features (default all)"},
			{Name: "expectations", Value: &f.Expectations, Traits: uncertified | options.Single, Help: `baseline or other file of known deviations, or "none"; with a file, any other failure exits 1, at any level`},
			{Name: "run-listed", Value: &f.RunListed, Traits: uncertified, Help: "also run the checks that --expectations lists, and name those that now pass"},
			{Name: "strict", Value: &f.strict, Traits: uncertified, Help: "treat known deviations as failures, like --expectations none"},
			{Name: "fail-on-unexpected-pass", Value: &f.FailOnUnexpectedPass, Traits: local | uncertified, Help: "exit 1 if a known deviation passes, whether built in or from --expectations; it implies --run-listed"},
		}.About(topicClaim),
		options.Table{
			{Name: "config", Value: &f.configFile, Traits: local | once, Help: "YAML file that maps flag names to values; the command line takes precedence"},
			{Name: "fail-fast", Value: &f.FailFast, Traits: once | uncertified, Help: "stop at the first failure that fails the run"},
			{Name: "max-wait", Value: &f.MaxWait, Traits: uncertified, Help: "how long a change may take to take effect, such as 3s during development or 5m on a slow cluster (default: usually 60s on a cluster, otherwise 30s); a check that allows less than 30s never waits longer"},
			{Name: "on-failure", Value: &f.OnFailure, Traits: options.Shell | options.NoRerun, Help: "shell command to run when a check fails, before its objects are deleted; it gets KUBECONFIG, CONFORMANCE_FAILED_CHECK and CONFORMANCE_FAILED_NAMESPACE"},
			{Name: "parallel", Value: &f.Parallel, Help: "number of worker processes (default: set by the tier)"},
			{Name: "seed", Value: &f.Seed, Help: "seed for random choices (default: that of the baseline in --expectations; otherwise random, or 1 with --shard)"},
		}.About(topicExecution),
		options.Table{
			{Name: "report-dir", Value: &f.ReportDir, Traits: common | local | once | uncertified, Help: "directory for junit_01.xml, the other reports and the logs"},
			{Name: "require-complete", Value: &f.RequireComplete, Traits: local, Help: "exit 2 if a selected MUST requirement could not be tested"},
			{Name: "show-known-deviations", Value: &f.ShowKnown, Help: "print each known deviation, not only their number"},
			{Name: "junit-property", Value: &f.JUnitProperties, Traits: local | once | repeated, Help: "add a property to each JUnit test suite, as `KEY=VALUE`; repeat it for more"},
			{Name: "metrics", Value: &f.Metrics, Traits: local | once, Help: "also write verdicts and durations to this file in OpenMetrics format"},
			{Name: "print-report", Value: &f.PrintReport, Traits: local | once | uncertified, Help: "also print report.json on one line, for example to read it from the log of a pod"},
		}.About(topicReports),
		f.kindOptions(),
		proxyModeOptionTable(&f.proxyMode).For(local, tierKind, tierLab),
		f.clusterOptions(),
		options.Table{
			{Name: "resume", Value: &f.resume, Hint: "other tiers start new clusters, so use --rerun", Help: "continue the interrupted or inconclusive run in the report or bundle directory; its passes and failures stand"},
		}.For(local|once, tierCluster),
		options.Table{
			{Name: "sonobuoy", Value: &f.sonobuoy.enabled, Help: "run as a Sonobuoy plugin, and send it progress and results"},
		}.For(local|once|uncertified, tierCluster, tierReference),
		options.Table{
			{Name: "kubernetes-bin-dir", Value: &f.binDir, Help: "directory with your own builds: on kind, any of kube-apiserver, kube-controller-manager and kube-proxy; in the lab, etcd and all Kubernetes binaries (default: the node image's; the lab downloads or builds them once, see $" + programs.SourcesVariable + ")"},
		}.For(local, tierKind, tierLab),
		slices.Concat(options.Table{
			{Name: "attach", Value: &f.lab.attachName, Bare: standing.DefaultName, Traits: uncertified, Help: "test the running lab with this name (see conformance lab up)"},
			{Name: "surroundings", Value: &f.lab.surroundings, Help: "how the upstream network treats unused addresses: unreachable (default), silent, resetting or accepting"},
		}, proxyOptions(&f.lab.proxy), serverOptions(&f.lab.servers)).For(local, tierLab),
		options.Table{
			{Name: "kubernetes-version", Value: &f.version, Hint: "a cluster has its own version, which on kind comes from --node-image", Help: "Kubernetes version that the lab runs or the reference follows"},
		}.For(local, tierLab, tierReference),
		options.Table{
			{Name: "fault", Value: &f.reference.faults, Help: "deliberate bugs to enable"},
			{Name: "reference-seed", Value: &f.reference.seed, Help: "seed for the reference's own choices, such as of addresses and endpoints (default: --seed)"},
			{Name: "variant", Value: &f.reference.variants, Help: variantFlagHelp},
			{Name: "lacking", Value: &f.reference.lackingCapabilities, Help: lackingFlagHelp},
			{Name: "without", Value: &f.reference.disabledFeatures, Hint: "use --feature=-NAME for what another implementation lacks", Help: `optional features to disable; "proxy:NAME" disables one in the proxy only`},
		}.For(local|uncertified, tierReference),
		options.Table{
			{Name: "tier-name", Value: &f.cluster.tierNameInReport, Help: "name of the tier in reports"},
			{Name: "parent-output", Value: &f.cluster.parentOutputKind, Help: `the parent process shows the progress, on a "terminal" or a "pipe"`},
			{Name: "deleted-after", Value: &f.cluster.deletedAfterRun, Help: "skip cleanup, because the cluster is deleted after the run"},
			{Name: "set-up", Value: &f.cluster.ranSetUpCommand, Help: "the user's setup command may have installed a load balancer controller"},
			{Name: "of-kind", Value: &f.cluster.kindName, Help: "name of the kind cluster"},
			{Name: "cores", Value: &f.cluster.cpuCoreShare, Help: "this cluster's share of the machine"},
			{Name: "others", Value: &f.cluster.checksRunElsewhereFile, Help: "file with the checks that other clusters and shards run"},
			{Name: "sharing", Value: &f.cluster.checkClassesToRun, Help: "classes of checks that run on this cluster (check.Sharing)"},
			{Name: "elsewhere", Value: &f.Elsewhere, Traits: repeated, Help: "Service CIDR of another cluster of the same run"},
		}.For(local|once|options.Internal, tierCluster),
	)
}

// setFlag sets a flag as if the user had passed it, so that child processes and the rerun command get the same value.
func (f *runFlags) setFlag(name string, value any) {
	if err := f.flagSet.Set(name, fmt.Sprint(value)); err != nil {
		panic(err)
	}
}

// rerunCommand returns a command line that repeats this run for only what the given flags select. Without any, the command uses --rerun.
func (f *runFlags) rerunCommand(selection []string) string {
	arguments := append([]string{"run"}, f.optionTable.Arguments(f.flagSet, options.NoRerun)...)
	if len(selection) == 0 {
		if f.Certificate {
			return "" // do not suggest --rerun, which cannot produce a certificate
		}
		return commandLine(append(arguments, "--rerun", f.ReportDir))
	}
	return commandLine(append(arguments, selection...))
}

// fullRunCommand is like rerunCommand, but omits --quick and --smoke.
func (f *runFlags) fullRunCommand(selection []string) string {
	arguments := slices.DeleteFunc(f.optionTable.Arguments(f.flagSet, options.NoRerun), func(a string) bool { return a == "--quick" || a == "--smoke" })
	return commandLine(slices.Concat([]string{"run"}, arguments, selection))
}

// forReport returns a command line as reports record it: with placeholders for the user's commands.
func (f *runFlags) forReport(arguments []string) []string {
	return redact.Flags(f.flagSet, arguments, func(flag *pflag.Flag, value string) string {
		switch {
		case flag.Name == "kube-apiserver-flag":
			return redact.ServerFlag(value)
		case flag.Name == "junit-property":
			return redact.Config(value)
		case slices.ContainsFunc(f.optionTable, func(o options.Option) bool { return o.Name == flag.Name && o.Traits&options.Shell != 0 }):
			return redact.PlaceholderFor(flag.Name)
		}
		return value
	})
}

func commandLine(arguments []string) string {
	return "conformance " + shellescape.QuoteCommand(arguments)
}
