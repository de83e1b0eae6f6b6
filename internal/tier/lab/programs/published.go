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

const downloadsOffValue = "off"

// SourcesFromEnvironment parses the environment variable SourcesVariable. It returns the zero Sources if downloads are turned off.
func SourcesFromEnvironment() (Sources, error) {
	value := strings.TrimSpace(os.Getenv(SourcesVariable))
	if value == downloadsOffValue {
		return Sources{}, nil
	}
	s, err := ParseSources(strings.Fields(strings.ReplaceAll(value, ",", " ")))
	if err != nil {
		return Sources{}, fmt.Errorf("%s: %w, or set it to %q", SourcesVariable, err, downloadsOffValue)
	}
	return s, nil
}

// ParseSources parses mirrors: a URL for both download hosts, or HOST=URL for one host. A host without a mirror is used directly.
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

type releaseBinary struct {
	component    Component
	baseURL      *url.URL
	file         string // the file's path, relative to baseURL
	checksumPath string // the path of the checksum file, relative to baseURL
	memberPath   string // the program's path in the archive; empty if the download is not an archive
	optional     bool   // a lab can run without this program
}

func (p *releaseBinary) downloadURL() *url.URL { return p.baseURL.JoinPath(p.file) }

// releaseBinaries lists the lab's Linux release binaries for an architecture. The service controller has no release binary.
func releaseBinaries(s Sources, v Version, etcd, arch string) []releaseBinary {
	var all []releaseBinary
	for _, c := range []Component{APIServer, ControllerManager, KubeProxy} {
		file := fmt.Sprintf("release/%s/bin/linux/%s/%s", v, arch, c)
		all = append(all, releaseBinary{component: c, baseURL: s.Kubernetes, file: file, checksumPath: file + ".sha256"})
	}
	folder := fmt.Sprintf("etcd-%s-linux-%s", etcd, arch)
	release := "etcd-io/etcd/releases/download/" + etcd
	dns := fmt.Sprintf("coredns/coredns/releases/download/%s/coredns_%s_linux_%s.tgz", coreDNSFor(v), strings.TrimPrefix(coreDNSFor(v), "v"), arch)
	return append(all,
		releaseBinary{component: Etcd, baseURL: s.GitHub, file: release + "/" + folder + ".tar.gz", checksumPath: release + "/SHA256SUMS", memberPath: folder + "/etcd"},
		releaseBinary{component: CoreDNS, baseURL: s.GitHub, file: dns, checksumPath: dns + ".sha256", memberPath: "coredns", optional: true},
	)
}

func etcdVersionFor(v Version) string { return releases.For(v.Minor).Etcd }

var etcdVersionPattern = regexp.MustCompile(`^v?(3\.(?:0|[1-9][0-9]{0,3})\.(?:0|[1-9][0-9]{0,3}))$`)

// parseEtcdVersion validates a version such as "v3.7.0" or "3.7.0", and returns it with the "v".
func parseEtcdVersion(s string) (string, error) {
	m := etcdVersionPattern.FindStringSubmatch(s)
	if m == nil {
		return "", fmt.Errorf("etcd version %q: expected a release such as %s", s, releases.Default().Etcd)
	}
	return "v" + m[1], nil
}

func withoutOptional(components []Component) []Component {
	return slices.DeleteFunc(slices.Clone(components), func(c Component) bool { return c == CoreDNS || c == ServiceController })
}
