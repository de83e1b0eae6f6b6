package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/buildversion"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/observe"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/run/preflight"
	"github.com/service-conformance/conformance/internal/tier/cluster"
	"github.com/service-conformance/conformance/internal/util/kubeconfig"
	"github.com/service-conformance/conformance/internal/util/kubeversion"
	"github.com/service-conformance/conformance/internal/util/plaintext"
	"github.com/service-conformance/conformance/internal/util/redact"
)

// clusterTier tests an existing cluster through a kubeconfig, or the clusters that --cluster-command creates.
type clusterTier struct {
	kubeconfig      string
	contextName     string
	impersonate     string
	outsideFile     string
	allowDisruptive bool
	cidrPool        []string
	commands        clusterCommands
	policy          policyFlags

	// Flags that a parent process passes to the child that tests one of its clusters. All but --proxy-daemonset are hidden.
	tierNameInReport       string
	parentOutputKind       string // where the parent process shows the progress: "terminal" or "pipe"
	deletedAfterRun        bool   // the parent process deletes the cluster, so no cleanup is needed
	ranSetUpCommand        bool   // --kind-setup installed the implementation
	proxyDaemonSet         string
	kindName               string // name of the kind cluster
	checkClassesToRun      []string
	checksRunElsewhereFile string // file that lists the checks that other clusters and shards run
	cpuCoreShare           int

	disposable bool // the cluster is only for tests, so checks may break it (--disposable)

	// kubeconfigErr is found by validate, but returned only by open. The checks are selected by then, so JUnit can list each as an error.
	kubeconfigErr error
}

func (t *clusterTier) validate(f *runFlags) error {
	if t.outsideFile != "" && f.agentImage == "" && t.policy.baseImage == noBaseImage {
		return usage("--outside needs test pods; omit --base-image none, or pass --agent-image")
	}
	if _, err := t.serviceCIDRPool(); err != nil {
		return err
	}
	if err := f.validateProxyDaemonSet(); err != nil {
		return err
	}
	if err := t.policy.parse(); err != nil {
		return usage("%w", err)
	}
	if t.impersonate != "" && (t.commands.create != "" || cmp.Or(t.kubeconfig, kubeconfig.Default()) == "") {
		return usage("--as needs a kubeconfig of your own; pass --kubeconfig, and no --cluster-command")
	}
	if err := t.commands.validate(f); err != nil || t.commands.create != "" {
		return err
	}
	f.KeepFailed, f.FailFast = f.keep, f.FailFast || f.keep // --keep stops at the first failure, because kept objects could affect later checks
	implicit := t.kubeconfig == ""
	if implicit {
		t.kubeconfig = kubeconfig.Default()
	}
	switch {
	case len(f.ServiceCIDRs) > 1:
		return usage("--tier cluster tests one cluster; specify at most one --service-cidr")
	case t.kubeconfig == "" && t.contextName == "" && inPod():
		return nil
	case implicit && t.disposable && t.contextName == "":
		return usage("--disposable can break a cluster, so it never uses the default context; select the cluster with --context or --kubeconfig")
	case t.kubeconfig == "":
		t.kubeconfigErr = usage("no kubeconfig found; set KUBECONFIG, or use --kubeconfig or --cluster-command")
		return nil
	}
	config, pinned, err := kubeconfig.Source{Files: t.kubeconfig, Context: t.contextName}.Load()
	if err != nil {
		t.kubeconfigErr = usage("%w", err)
		return nil
	}
	f.setFlag("context", pinned.Context)
	if implicit {
		fmt.Fprintf(f.Out, "using context %q with server %s, from %s\n", t.contextName, config.Host, t.kubeconfig)
	}
	return nil
}

func (t *clusterTier) serviceCIDRPool() (environment.ServiceCIDRPool, error) {
	pool, err := environment.ParseServiceCIDRPool(t.cidrPool)
	if err != nil {
		return pool, usage("--service-cidr-pool: %w", err)
	}
	return pool, nil
}

// inPod reports whether the program runs in a pod, where it can use the in-cluster configuration.
func inPod() bool { return os.Getenv("KUBERNETES_SERVICE_HOST") != "" }

// open connects to the cluster, and narrows the plan to its Service CIDR.
func (t *clusterTier) open(ctx context.Context, f *runFlags, p *pipeline.Plan) (c *cluster.Cluster, err error) {
	if t.kubeconfigErr != nil {
		return nil, t.kubeconfigErr
	}
	// With --resume, find the cluster that the earlier run used. That run's leftovers are removed only if this run uses the same cluster.
	var resumes string
	if p.Earlier != nil && len(p.Earlier.Parts) > 0 {
		resumes = p.Earlier.Parts[0].Cluster
	}
	o := cluster.Options{
		Kubeconfig: t.kubeconfig, Context: t.contextName, As: t.impersonate,
		AgentImage: f.agentImage, AllowDisruptive: t.allowDisruptive, Disposable: t.disposable,
		Tier: t.tierNameInReport, Shard: p.Shard, Fenced: t.kindName != "", NoLoadBalancers: t.kindName != "" && t.deletedAfterRun && !t.ranSetUpCommand,
	}
	o.NodePorts, o.SafeNodePorts, o.HostPorts = t.policy.nodePorts.PortRange, t.policy.safeNodePorts.PortRange, t.policy.hostPorts.PortRange
	o.Alone, o.Resumes, o.Log, o.KeepPods = !p.Part, resumes, redact.Writer{Out: os.Stderr}, p.KeepFailed
	t.policy.apply(&o, p)
	if o.ServiceCIDRPool, err = t.serviceCIDRPool(); err != nil {
		return nil, err
	}
	if t.outsideFile != "" {
		o.Outside, err = cluster.ReadOutside(t.outsideFile)
	}
	if err == nil && len(p.ServiceCIDRs) > 0 {
		o.ServiceCIDRs, err = spec.ParseUsableServiceCIDRs(p.ServiceCIDRs[0])
	}
	if err != nil {
		return nil, usage("%w", err)
	}
	if t.kindName != "" {
		t.addKindCapabilities(ctx, p, &o)
	}
	c, err = cluster.Open(ctx, o)
	switch {
	case errors.Is(err, cluster.ErrNoServiceCIDR), errors.Is(err, cluster.ErrWrongServiceCIDR), errors.Is(err, cluster.ErrNodePortRange), errors.Is(err, cluster.ErrSharedRanges):
		return nil, usage("%w", err)
	case err != nil:
		return nil, &pipeline.EnvironmentError{Err: err}
	}
	if len(p.ServiceCIDRs) == 0 {
		p.ServiceCIDRs, p.OtherRanges = []string{spec.ServiceCIDRs(c.ServiceCIDRs()).String()}, true
		p.Count()
	}
	if !p.Part {
		fmt.Fprint(p.Out, c.Plan(p.Traffic))
	}
	return c, nil
}

func (t *clusterTier) diagnose(ctx context.Context, f *runFlags, p *pipeline.Plan) ([]preflight.Finding, error) {
	if t.commands.create != "" {
		return []preflight.Finding{selectedChecksFinding(p, nil), newFinding("creates", "one cluster for each Service CIDR; --cluster-command was not tried", nil)}, nil
	}
	if p.Submitter != nil && f.flagRejectedByCertify() == "" && !f.keep { // plan as certify would, so that doctor can predict its result
		p.Certificate, p.Essential, p.Slow = true, f.essentialFlagForCertify(), true
		p.Count()
	}
	c, err := t.open(ctx, f, p)
	if environment := (*pipeline.EnvironmentError)(nil); errors.As(err, &environment) {
		return []preflight.Finding{newFinding("API server", "", err)}, nil
	}
	if err != nil {
		return nil, err
	}
	defer pipeline.Close(c)
	findings := preflight.Cluster(ctx, c, p.Traffic) // this may turn traffic tests off, so it must come before c.Describe
	if preflight.Err(findings) == nil {
		findings = append(findings, admissionFindings(ctx, c, p)...)
	}
	if p.Traffic || p.Certificate {
		findings = preflight.ForCertificate(findings, p.Gaps(c), p.Certificate)
	}
	fmt.Fprint(p.Out, p.Preview(c))
	what, err := p.Describe(c)
	server := newFinding("API server", "Kubernetes "+what.Version, err)
	if binary := what.EmulatedBy(); binary != "" {
		server.Detail += ", emulated by " + binary + "; the checks test the emulated version"
	}
	if warning := kubeversion.Warning(what.Version); warning != "" {
		server.Severity, server.Detail = preflight.Warning, warning
	}
	return append([]preflight.Finding{server, selectedChecksFinding(p, &what)}, findings...), nil
}

func (t *clusterTier) provision(ctx context.Context, f *runFlags, p *pipeline.Plan) (*pipeline.Target, error) {
	if t.commands.create != "" {
		return t.provisionWithCommands(f, p)
	}
	source := kubeconfig.Source{Files: t.kubeconfig, Context: t.contextName, As: t.impersonate}
	f.bundle.AddCluster(ctx, source, t.outsideFile)
	c, err := t.open(ctx, f, p)
	if err != nil {
		return nil, err
	}
	if !t.deletedAfterRun {
		signalHandler.extendCleanupWhile(func() bool { return apiServerResponds(ctx, c.Client()) })
	}
	if !p.Part { // skip this in a child process, because its cluster is new and has no leftovers
		signalHandler.setLeftoverWarning("namespaces: `conformance cleanup` removes them")
		sweepOldLeftovers(ctx, p.Out, c.Client())
	}
	if t.kindName == "" {
		findings := preflight.Cluster(ctx, c, p.Traffic)
		if (p.Certificate || f.warnAboutCertifyGaps) && preflight.Err(findings) == nil {
			findings = preflight.ForCertificate(append(findings, admissionFindings(ctx, c, p)...), p.Gaps(c), p.Certificate)
		}
		if err := printWarnings(p.Out, findings); err != nil {
			pipeline.Close(c)
			if p.Certificate { // write no report, because the next certify attempt would refuse to overwrite the incomplete bundle
				return nil, &exitError{report.ExitUnknown, fmt.Errorf("the claim cannot be completed from here:\n%w", err)}
			}
			return nil, &pipeline.EnvironmentError{Err: err}
		}
	}
	stays := !t.deletedAfterRun
	target := &pipeline.Target{Candidate: c, Workers: apiWorkerCount, Shared: stays, Outlives: stays, KeepOpen: !stays, ProbeAdmission: true, ProbeNetwork: observe.Enabled(), Scheduled: true}
	if what := c.Describe(); p.Traffic && what.Has(spec.DataPlane) {
		target.Workers = c.TrafficWorkers()
	}
	if what := c.Describe(); t.kindName != "" && t.disposable && !what.Has(spec.DataPlane) {
		target.Workers = localAPIWorkerCount(target.Workers, t.cpuCoreShare)
	}
	target.SpareNodes = c.SpareNodeCount()
	if stays {
		target.RemoveRun = func(id string) { removeRun(ctx, c.Client(), id) }
	}
	if p.KeepFailed {
		keepFailedNamespaces(ctx, p, target)
	}
	if !p.Part {
		target.PreviewTo = p.Out
		program, _ := executableDigest() // if the binary cannot be read, the suite's version identifies it instead
		target.Invocation = &report.Invocation{Program: cmp.Or(program, buildversion.String()), Cluster: c.Identity(ctx)}
	}
	target.Annotate = func(run *report.Run) {
		f.bundle.AddCluster(ctx, source, t.outsideFile)
		c.NoteDrains(&run.Candidate)
		run.Outages += c.Outages()
	}
	t.addMonitors(ctx, c, p, target)
	return target, nil
}

// keepFailedNamespaces implements --keep. If a failed check kept its namespace, the run skips its final cleanup and prints the kept namespaces.
func keepFailedNamespaces(ctx context.Context, p *pipeline.Plan, target *pipeline.Target) {
	var kept []string
	onVerdict, removeRun := p.OnVerdict, target.RemoveRun
	p.OnVerdict = func(c *report.CheckVerdict) {
		for _, e := range c.Evidence {
			if e.Name == result.KeptNamespace {
				kept = append(kept, e.Value)
			}
		}
		onVerdict(c)
	}
	target.RemoveRun = func(id string) {
		if len(kept) == 0 || ctx.Err() != nil {
			removeRun(id)
		}
	}
	target.Reported = func() error {
		if len(kept) > 0 && ctx.Err() == nil {
			fmt.Fprintf(p.Out, "kept: namespace %s; remove it with `conformance cleanup` and the --kubeconfig or --context of this cluster\n", strings.Join(kept, ", "))
		}
		return nil
	}
}

// addMonitors watches the cluster's health. If a component crashes, a run on a disposable cluster recovers, and any other run stops.
func (t *clusterTier) addMonitors(ctx context.Context, c *cluster.Cluster, p *pipeline.Plan, target *pipeline.Target) {
	if t.kindName == "" {
		target.Monitors = append(target.Monitors, pipeline.Monitor{Name: pipeline.Access, Watch: c.WatchCredentials()})
	}
	switch components, err := c.WatchComponents(ctx); {
	case err != nil:
		fmt.Fprintf(p.Out, "warning: restarts of the proxy and DNS pods will go unnoticed: %v\n", err)
	case t.disposable:
		target.Supervisor = components
	default:
		target.Monitors = append(target.Monitors, pipeline.Monitor{Name: "a component of the cluster", Watch: components.Watch})
	}
	if t.disposable || !p.Traffic {
		return
	}
	switch canary, err := c.StartCanary(ctx); {
	case err == nil:
		target.Monitors = append(target.Monitors, pipeline.Monitor{Name: "the canary Service", Watch: canary.Watch})
	case !candidate.IsUnavailable(err):
		fmt.Fprintf(p.Out, "warning: running without a canary Service: %v\n", err)
	}
}

// sweepOldLeftovers deletes what a killed run left behind at least a day ago. A failure does not stop this run.
func sweepOldLeftovers(ctx context.Context, out io.Writer, client apiclient.Interface) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	switch left, err := cluster.Cleanup(ctx, client, cluster.NoRunLasts); {
	case err != nil:
		fmt.Fprintf(out, "warning: cannot remove the leftovers of a killed run: %v\n", err)
	case len(left) > 0:
		fmt.Fprintf(out, "removed %d namespaces that a killed run had left\n", len(left))
	}
}

func apiServerResponds(ctx context.Context, client apiclient.Interface) bool {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
	defer cancel()
	return client.CoreV1().RESTClient().Get().AbsPath("/version").Do(ctx).Error() == nil
}

// removeRun deletes the namespaces of a stopped run.
func removeRun(ctx context.Context, client apiclient.Interface, id string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	if err := cluster.RemoveRun(ctx, client, id); err != nil {
		fmt.Fprintf(os.Stderr, "conformance: the interrupted run may have left namespaces, `conformance cleanup` removes them: %v\n", err)
	}
	for _, line := range cluster.HeldServices(ctx, client, metav1.NamespaceAll) {
		fmt.Fprintf(os.Stderr, "conformance: %s; `conformance cleanup` waits for that\n", plaintext.Line(line))
	}
}
