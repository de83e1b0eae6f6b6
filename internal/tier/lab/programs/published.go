package programs

import (
	"fmt"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/util/releases"
)

// Sources are where released programs are downloaded from.
type Sources struct {
	// Kubernetes and GitHub are the base URLs of servers with the same paths as dl.k8s.io and github.com.
	Kubernetes, GitHub *url.URL
}

// The hosts of the official downloads.
const (
	kubernetesHost = "dl.k8s.io"
	gitHubHost     = "github.com"
)

// OfficialSources returns the upstream download servers.
func OfficialSources() Sources {
	return Sources{Kubernetes: &url.URL{Scheme: "https", Host: kubernetesHost}, GitHub: &url.URL{Scheme: "https", Host: gitHubHost}}
}

// SourcesVariable is the environment variable that replaces the official sources. It holds mirrors, separated by
// commas, or "off".
const SourcesVariable = "CONFORMANCE_DOWNLOAD_FROM"

const noSources = "off"

// SourcesFromEnvironment reads SourcesVariable. The sources are zero if downloads are off.
func SourcesFromEnvironment() (Sources, error) {
	value := strings.TrimSpace(os.Getenv(SourcesVariable))
	if value == noSources {
		return Sources{}, nil
	}
	s, err := ParseSources(strings.Fields(strings.ReplaceAll(value, ",", " ")))
	if err != nil {
		return Sources{}, fmt.Errorf("%s: %w, or set it to %q", SourcesVariable, err, noSources)
	}
	return s, nil
}

// ParseSources parses mirrors: a URL for both hosts, or HOST=URL for one. A host without a mirror is used directly.
func ParseSources(mirrors []string) (Sources, error) {
	s := OfficialSources()
	for _, m := range mirrors {
		host, address, one := strings.Cut(m, "=")
		if !one || strings.Contains(host, "/") {
			host, address = "", m
		}
		u, err := url.Parse(address)
		if err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" || u.RawQuery != "" || u.Fragment != "" {
			return Sources{}, fmt.Errorf("%q is not a valid mirror URL; expected one like https://mirror.example/k8s", address)
		}
		switch host {
		case "":
			s = Sources{u, u}
		case kubernetesHost:
			s.Kubernetes = u
		case gitHubHost:
			s.GitHub = u
		default:
			return Sources{}, fmt.Errorf("unknown download host %q; use %s or %s", host, kubernetesHost, gitHubHost)
		}
	}
	return s, nil
}

// publication is a downloadable release binary.
type publication struct {
	component Component
	source    *url.URL
	file      string // its path at the source
	sums      string // the path of the file with its checksum
	member    string // the program in the archive; empty if the file is the program
	optional  bool   // a lab runs without it
}

func (p *publication) address() *url.URL { return p.source.JoinPath(p.file) }

// published lists the lab's Linux release binaries for an architecture. The service controller has none: it is only a library.
func published(s Sources, v Version, etcd, arch string) []publication {
	var all []publication
	for _, c := range []Component{APIServer, ControllerManager, KubeProxy} {
		file := fmt.Sprintf("release/%s/bin/linux/%s/%s", v, arch, c)
		all = append(all, publication{component: c, source: s.Kubernetes, file: file, sums: file + ".sha256"})
	}
	folder := fmt.Sprintf("etcd-%s-linux-%s", etcd, arch)
	release := "etcd-io/etcd/releases/download/" + etcd
	dns := fmt.Sprintf("coredns/coredns/releases/download/%s/coredns_%s_linux_%s.tgz", coreDNSFor(v), strings.TrimPrefix(coreDNSFor(v), "v"), arch)
	return append(all,
		publication{component: Etcd, source: s.GitHub, file: release + "/" + folder + ".tar.gz", sums: release + "/SHA256SUMS", member: folder + "/etcd"},
		publication{component: CoreDNS, source: s.GitHub, file: dns, sums: dns + ".sha256", member: "coredns", optional: true},
	)
}

// etcdFor is the version of etcd that is fetched for a release of Kubernetes.
func etcdFor(v Version) string { return releases.For(v.Minor).Etcd }

var etcdPattern = regexp.MustCompile(`^v?(3\.(?:0|[1-9][0-9]{0,3})\.(?:0|[1-9][0-9]{0,3}))$`)

// parseEtcd reads "v3.7.0" or "3.7.0".
func parseEtcd(s string) (string, error) {
	m := etcdPattern.FindStringSubmatch(s)
	if m == nil {
		return "", fmt.Errorf("etcd version %q: expected a release such as %s", s, releases.Default().Etcd)
	}
	return "v" + m[1], nil
}

// withoutOptional removes the components that a lab can run without.
func withoutOptional(components []Component) []Component {
	return slices.DeleteFunc(slices.Clone(components), func(c Component) bool { return c == CoreDNS || c == ServiceController })
}
