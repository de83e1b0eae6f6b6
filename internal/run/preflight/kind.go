package preflight

import (
	"cmp"
	"compress/gzip"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/version"

	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/run/schedule"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
	"github.com/service-conformance/conformance/internal/tier/kindcluster/kindconfig"
	"github.com/service-conformance/conformance/internal/util/containerengine"
	"github.com/service-conformance/conformance/internal/util/kubeversion"
	"github.com/service-conformance/conformance/internal/util/memory"
)

// engineTimeout bounds the queries to the container engine, in case it hangs.
const engineTimeout = 30 * time.Second

// Kind checks whether this machine can run the planned kind clusters. Without clusters, as for --reuse, it checks only the engine. trafficChecks
// is the number of checks that will start pods, and quick says that they are those of --quick or --smoke. It reports a Problem only
// if failure is all but certain, so a run may refuse to start after a Problem.
func Kind(ctx context.Context, m schedule.Machine, units []schedule.Unit, trafficChecks int, quick bool) []Finding {
	const name = "container engine"
	ctx, cancel := context.WithTimeout(ctx, engineTimeout)
	defer cancel()
	engine, err := containerengine.Detect()
	if err != nil {
		return []Finding{{name, err.Error(), "", Problem}}
	}
	info, err := engine.Info(ctx)
	if err != nil {
		return []Finding{{name, err.Error(), fmt.Sprintf("start %s and make sure that your user may access it", engine), Problem}}
	}
	if info.OS == "windows" {
		return []Finding{{name, "Docker runs Windows containers", "switch to Linux containers", Problem}}
	}
	var clusters []kindcluster.Options
	for _, u := range units {
		clusters = append(clusters, u.Options())
	}
	host := newKindHost(ctx, engine, info, clusters)
	host.trafficCheckCount, host.inotify = trafficChecks, planInotify(m, units, quick, info.CgroupV1)
	return slices.Concat([]Finding{{name, fmt.Sprintf("%s %s on %s/%s", engine, info.Version, info.OS, info.Arch), "", OK}},
		host.check(clusters), checkKindConfigs(ctx, clusters, !host.isRemote))
}

// kindHost is the machine that runs the node containers.
type kindHost struct {
	containerengine.Info
	engine           containerengine.Engine
	runEngineCommand func(args ...string) (string, error)
	isRemote         bool                              // the engine runs on another kernel
	readKernelFile   func(path string) ([]byte, error) // nil if the files of the engine's kernel are not readable
	availableMemory  int64                             // memory in bytes; 0 if unknown

	trafficCheckCount int
	inotify           inotifyNeed
}

func newKindHost(ctx context.Context, engine containerengine.Engine, info containerengine.Info, clusters []kindcluster.Options) kindHost {
	host := kindHost{Info: info, engine: engine, runEngineCommand: func(args ...string) (string, error) { return engine.Run(ctx, args...) }}
	if info.SharesKernel() {
		host.readKernelFile = func(path string) ([]byte, error) { return os.ReadFile("/" + path) }
		host.availableMemory, _ = memory.Available() // 0 if unknown
	} else if host.isRemote = info.Kernel != ""; host.isRemote && len(clusters) > 0 {
		host.readThroughContainer(clusters[0].Images()[0])
	}
	return host
}

// readThroughContainer makes the files of a remote kernel readable, by copying those that the checks read out of a container of the node image.
func (h *kindHost) readThroughContainer(image string) {
	const script = `for file in proc/config.gz proc/modules proc/sys/fs/inotify/* proc/sys/kernel/keys/maxkeys proc/sys/net/core/wmem_default \
	proc/sys/net/ipv6/conf/all/disable_ipv6; do echo "$file $(base64 -w0 $file)"; done`
	out, err := h.runEngineCommand("run", "--rm", "--pull=never", "--network=none", "--workdir=/", "--entrypoint=sh", "--", image, "-c", script)
	if err != nil {
		return
	}
	files := map[string]string{}
	for line := range strings.Lines(out) {
		path, content, _ := strings.Cut(line, " ")
		files[path] = content
	}
	h.readKernelFile = func(path string) ([]byte, error) { return base64.StdEncoding.DecodeString(files[path]) }
}

func (h *kindHost) check(clusters []kindcluster.Options) (findings []Finding) {
	if len(clusters) == 0 {
		return nil
	}
	var modes, images []string
	workers, ipv4, ipv6 := 0, false, false
	for _, c := range clusters {
		modes = append(modes, cmp.Or(c.ProxyMode, environment.DefaultProxyMode))
		images = append(images, c.Images()...)
		workers = max(workers, c.Workers+c.Spares)
		ipv4 = ipv4 || len(c.ServiceCIDRs) == 0 || slices.ContainsFunc(c.ServiceCIDRs, func(p netip.Prefix) bool { return p.Addr().Is4() })
		ipv6 = ipv6 || slices.ContainsFunc(c.ServiceCIDRs, func(p netip.Prefix) bool { return p.Addr().Is6() })
	}
	for _, mode := range slices.Compact(modes) {
		findings = append(findings, h.checkKernel(mode, ipv4, ipv6))
	}
	if ipv6 {
		findings = append(findings, h.checkIPv6())
	}
	findings = append(findings, h.checkInotify(1+workers), h.checkMemory(workers))
	if h.Rootless {
		findings = slices.Concat(findings, h.checkRootlessEngine(), h.checkRootlessLimits(clusters))
	}
	slices.Sort(images)
	for _, image := range slices.Compact(images) {
		findings = append(findings, h.checkNodeImage(image))
	}
	for _, b := range clusters[0].Binaries { // all clusters use the same binaries
		found := Finding{b.Name, fmt.Sprintf("%s (%s) replaces the node image's", b.Path, b.Digest), "", OK}
		if err := b.Check(h.Arch); err != nil {
			found.Detail, found.Severity = err.Error(), Problem
		}
		findings = append(findings, found)
	}
	return findings
}

// readFile returns the content of a file of the host, or "" if it cannot be read.
func (h *kindHost) readFile(path string) string {
	if h.readKernelFile == nil {
		return ""
	}
	data, _ := h.readKernelFile(path)
	return string(data)
}

// sysctl returns a numeric setting of the host's kernel, or 0 if it cannot be read.
func (h *kindHost) sysctl(name string) int {
	n, _ := strconv.Atoi(strings.TrimSpace(h.readFile("proc/sys/" + strings.ReplaceAll(name, ".", "/"))))
	return n
}

// sudo returns the advice to run a command as root on the engine's kernel.
func (h *kindHost) sudo(command string) string {
	if h.isRemote {
		return fmt.Sprintf("run `sudo %s` on the engine's machine", command)
	}
	return fmt.Sprintf("run `sudo %s`", command)
}

// kernelConfig returns the kernel's build configuration, or "" if it is not published.
func (h *kindHost) kernelConfig() string {
	if r, err := gzip.NewReader(strings.NewReader(h.readFile("proc/config.gz"))); err == nil {
		if data, err := io.ReadAll(r); err == nil {
			return string(data)
		}
	}
	return h.readFile("boot/config-" + h.Kernel)
}

// The kernel options that the rules of each kube-proxy mode need, and those that the egress filter needs.
var (
	kernelOptionsByMode = map[string][]string{
		"ipvs":     {"IP_VS"},
		"iptables": {"NETFILTER_XT_MATCH_STATISTIC"},
		"nftables": {"NF_TABLES", "NFT_NUMGEN", "NFT_CT", "NFT_NAT", "NFT_MASQ", "NFT_REJECT"},
	}
	filterKernelOptions = []string{"NF_TABLES", "NF_TABLES_INET", "NFT_CT", "NFT_REJECT"}
)

// missingOptions lists the options that a kernel configuration has neither built in nor as a module.
func missingOptions(config string, options []string) string {
	var missing []string
	for _, option := range options {
		if !strings.Contains(config, "\nCONFIG_"+option+"=") {
			missing = append(missing, "CONFIG_"+option)
		}
	}
	return strings.Join(missing, ", ")
}

func (h *kindHost) checkKernel(mode string, ipv4, ipv6 bool) Finding {
	const name, fix = "kernel", "use another --proxy-mode or another kernel"
	options := slices.Clone(kernelOptionsByMode[mode])
	if mode == "nftables" && ipv4 {
		options = append(options, "NFT_FIB_IPV4")
	}
	if mode == "nftables" && ipv6 {
		options = append(options, "NFT_FIB_IPV6")
	}
	release, err := version.ParseGeneric(h.Kernel)
	config := h.kernelConfig()
	switch forProxy, forFilter := missingOptions(config, options), missingOptions(config, filterKernelOptions); {
	case mode == "nftables" && err == nil && release.LessThan(version.MajorMinor(5, 13)):
		return Finding{name, "kube-proxy's nftables mode requires Linux 5.13 or later, but this is " + h.Kernel, fix, Problem}
	case config != "" && forProxy != "":
		return Finding{name, fmt.Sprintf("kube-proxy's %s mode requires %s, which Linux %s was built without", mode, forProxy, h.Kernel), fix, Problem}
	case config != "" && mode == "iptables" && h.trafficCheckCount > 0 && !strings.Contains(config, "\nCONFIG_NETFILTER_XT_MATCH_RECENT="):
		return Finding{name, fmt.Sprintf("Linux %s was built without xt_recent (CONFIG_NETFILTER_XT_MATCH_RECENT), so kube-proxy cannot write its iptables rules while any Service has session affinity", h.Kernel),
			fix + " (on WSL 2, run `wsl --update`)", Problem}
	case config != "" && forFilter != "" && h.trafficCheckCount > 0:
		return Finding{name, fmt.Sprintf("Linux %s was built without %s, so test traffic may leave the cluster", h.Kernel, forFilter), "use another kernel", Warning}
	case len(options) == 0:
		return Finding{name, "Linux " + h.Kernel, "", OK}
	case config == "":
		return Finding{name, fmt.Sprintf("Linux %s (support for %s mode not checked: the kernel configuration is not readable)", h.Kernel, mode), "", OK}
	}
	return Finding{name, fmt.Sprintf("Linux %s supports %s mode", h.Kernel, mode), "", OK}
}

func (h *kindHost) checkIPv6() Finding {
	const name, otherwise = "IPv6", ", or test IPv4 only with --service-cidr 10.96.0.0/16"
	if h.readKernelFile != nil && h.readFile("proc/sys/net/ipv6/conf/all/disable_ipv6") == "" { // the value is per network namespace, so only a missing file shows that IPv6 is off
		return Finding{name, "the kernel has no IPv6 support", "boot without ipv6.disable=1" + otherwise, Problem}
	}
	network, field := cmp.Or(os.Getenv("KIND_EXPERIMENTAL_DOCKER_NETWORK"), "kind"), "{{.EnableIPv6}}"
	if h.engine == containerengine.Podman {
		network, field = cmp.Or(os.Getenv("KIND_EXPERIMENTAL_PODMAN_NETWORK"), "kind"), "{{.IPv6Enabled}}"
	}
	switch enabled, _ := h.runEngineCommand("network", "inspect", "--format", field, network); enabled { // an error is fine, because kind creates the network if it is missing
	case "false":
		return Finding{name, fmt.Sprintf("the container network %q has IPv6 disabled", network), fmt.Sprintf("run `%s network rm %s` so that kind recreates it%s", h.engine, network, otherwise), Problem}
	case "true":
		return Finding{name, fmt.Sprintf("enabled on the container network %q", network), "", OK}
	}
	return Finding{name, "kind enables it when it creates its container network", "", OK}
}

// containersPerPod is the number of containers in a pod, including the sandbox (pause) container.
const containersPerPod = 2

// estimateContainers estimates how many containers and sandboxes a cluster runs at once.
func estimateContainers(nodes, trafficChecks int) int {
	const (
		systemPods, systemPodsPerNode = 7, 2
		podsPerCheck, maxTestPods     = 8, 80
	)
	return containersPerPod * (systemPods + nodes*systemPodsPerNode + min(trafficChecks*podsPerCheck, maxTestPods))
}

func (h *kindHost) checkMemory(workers int) Finding {
	// Memory estimates per node, in GiB. The control plane's estimate includes six extra API servers for checks.
	const name, controlPlane, worker = "memory", 3.4, 0.6
	have, need := float64(cmp.Or(h.availableMemory, h.Memory))/(1<<30), controlPlane+float64(workers)*worker
	detail := fmt.Sprintf("%.1f GiB available; the largest cluster needs up to %.1f GiB", have, need)
	switch {
	case have == 0:
		return Finding{name, "not checked: the engine does not report it", "", OK}
	case have < need:
		return Finding{name, detail, "free some memory, or give the container engine's virtual machine more", Warning}
	}
	return Finding{name, detail, "", OK}
}

func (h *kindHost) checkNodeImage(image string) Finding {
	const name = "node image"
	short, _, _ := strings.Cut(image, "@")
	out, err := h.runEngineCommand("image", "inspect", "--format", "{{.Architecture}} {{.Config.Entrypoint}}", "--", image)
	arch, entrypoint, _ := strings.Cut(out, " ")
	switch warning := kubeversion.Warning("v" + kindconfig.Version(image).String()); {
	case strings.ContainsAny(image, " {}$"):
		return Finding{name, fmt.Sprintf("%q is no image reference", image), "render the template first", Warning}
	case warning != "":
		return Finding{name, short + ": " + warning, "", Warning}
	case err != nil:
		return Finding{name, short + " is not present locally and will be pulled", "", OK}
	case !strings.Contains(entrypoint, "/sbin/init"):
		return Finding{name, short + " does not look like a kind node image", "pass a kindest/node image to --node-image", Warning}
	case h.Arch != "" && arch != h.Arch:
		return Finding{name, fmt.Sprintf("%s is for %s, but the engine runs on %s", short, arch, h.Arch), "pull or build the image for " + h.Arch, Warning}
	}
	return Finding{name, short + " is present", "", OK}
}
