package programs

import (
	"context"
	"debug/buildinfo"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/service-conformance/conformance/internal/util/releases"
)

// CoreDNS is the cluster DNS server. It is not part of a Kubernetes release.
const CoreDNS Component = "coredns"

const coreDNSModule = "github.com/coredns/coredns"

func coreDNSFor(v Version) string { return releases.For(v.Minor).CoreDNS }

// coreDNSMainSource is a main package for CoreDNS with only the plugins that CoreFile uses. The full CoreDNS includes the clients of three cloud
// providers, which are slow to build.
const coreDNSMainSource = `package main

import (
	"github.com/coredns/coredns/coremain"
	_ "github.com/coredns/coredns/plugin/errors"
	_ "github.com/coredns/coredns/plugin/kubernetes"
)

func main() { coremain.Run() }
`

// coreDNSGoMod returns the go.mod for building CoreDNS. CoreDNS has its own module, because CoreDNS and Kubernetes need different client-go versions.
func coreDNSGoMod(version string) string {
	return "module " + buildModule + "\n\ngo 1.26.0\n\nrequire " + coreDNSModule + " " + version + "\n"
}

// CoreFile returns the configuration of CoreDNS. It is kubeadm's Corefile (cmd/kubeadm/app/phases/addons/dns/manifests.go)
// without the plugins that do not affect Service names. The cache plugin is also left out, because kubeadm disables it for those names.
func CoreFile(kubeconfig string) string {
	return fmt.Sprintf(`.:%d {
    errors
    kubernetes %s in-addr.arpa ip6.arpa {
        kubeconfig %q
        pods insecure
        fallthrough in-addr.arpa ip6.arpa
        ttl 30
    }
}
`, DNSPort, ClusterDomain, kubeconfig)
}

// ClusterDomain is the cluster's DNS domain, and DNSPort the port of its DNS server.
const (
	ClusterDomain = "cluster.local"
	DNSPort       = 53
)

// CoreDNSIn returns the version of the CoreDNS binary in b, or "" if there is none.
func CoreDNSIn(b *Binaries) string {
	switch {
	case b.Lacks(CoreDNS):
		return ""
	case b.coreDNS != "":
		return b.coreDNS
	}
	info, err := buildinfo.ReadFile(b.Path(CoreDNS))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return ""
	case err != nil:
		return "unknown"
	}
	for _, m := range append(info.Deps, &info.Main) {
		if m.Path == coreDNSModule {
			return m.Version
		}
	}
	return "unknown"
}

// compileCoreDNS builds CoreDNS into outDir, from a temporary module in workDir.
func compileCoreDNS(ctx context.Context, tool goTool, version, workDir, outDir string, progress Progress) error {
	program := filepath.Join(workDir, string(CoreDNS))
	if err := os.MkdirAll(program, 0o755); err != nil {
		return err
	}
	for path, content := range map[string]string{filepath.Join(workDir, "go.mod"): coreDNSGoMod(version), filepath.Join(program, "main.go"): coreDNSMainSource} {
		if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
			return err
		}
	}
	tool.dir = workDir
	progress("fetching the modules of CoreDNS "+version, 0, 0)
	if err := tool.compilePackages(ctx, "compiling "+string(CoreDNS), outDir, "-s -w", []string{"./" + string(CoreDNS)}, progress); err != nil {
		return fmt.Errorf("build CoreDNS %s: %w", version, err)
	}
	return nil
}

// SearchList returns the DNS search domains of a pod in a namespace.
func SearchList(namespace string) string {
	return strings.Join([]string{namespace + ".svc." + ClusterDomain, "svc." + ClusterDomain, ClusterDomain}, " ")
}
