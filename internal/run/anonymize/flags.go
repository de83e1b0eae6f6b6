package anonymize

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"al.essio.dev/pkg/shellescape"
	"github.com/google/go-containerregistry/pkg/name"
	"go.yaml.in/yaml/v3"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/util/redact"
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

// flagPlaceholders replace the values of the flags that name a local file or a cluster. A file that the bundle holds gets its name there.
var flagPlaceholders = map[string]string{
	"--implementation": bundle.ImplementationFile, "--out": "conformance-bundle", "--kubeconfig": kubeconfigPlaceholder, "--context": contextPlaceholder,
	"--reuse": clusterPlaceholder, "--outside": "OUTSIDE_FILE", "--metrics": "METRICS_FILE", "--kubernetes-bin-dir": "BIN_DIR", "--proxy-configuration": "PROXY_CONFIGURATION",
}

func kindConfigName(i int) string {
	if i == 0 {
		return "kind-config.yaml"
	}
	return fmt.Sprintf("kind-config-%d.yaml", i+1)
}

// absolutePathPattern matches the directory of an absolute path in a command.
var absolutePathPattern = regexp.MustCompile(`(?:^|[\s'"=:<>(])(/[\w.][^\s'"=:;&|)]*)/`)

// hideFlags returns a command line without the private values of its flags, and registers them.
func (b *Bundle) hideFlags(arguments []string) []string {
	arguments = slices.Clone(arguments)
	kindConfigs := 0
	for i := range arguments {
		flag, value, joined := strings.Cut(arguments[i], "=")
		if !joined && i+1 < len(arguments) {
			value = arguments[i+1]
		}
		hidden := flagPlaceholders[flag]
		switch flag {
		case "--kind-config", "--kind-cluster":
			hidden = kindConfigName(kindConfigs)
			kindConfigs++
		case "--namespace-annotation":
			key, text, _ := strings.Cut(value, "=")
			hidden = key + "=" + b.hideAnnotation(text)
		case "--agent-image", "--base-image", "--node-image":
			if image, err := name.ParseReference(value); err == nil {
				b.addRegistry(image.Context().RegistryStr())
			}
		}
		for _, m := range absolutePathPattern.FindAllStringSubmatch(arguments[i], -1) {
			b.directories = append(b.directories, m[1])
		}
		if hidden == "" || value == "" {
			continue
		}
		if flag != "--out" || value != filepath.Base(value) { // the archive has that name anyway, and it can be a word such as "logs"
			b.values.Add(value, hidden)
		}
		b.flags = append(b.flags, flag, hidden)
		b.phrases = append(b.phrases, [2]string{flag + " " + shellescape.Quote(value), flag + " " + hidden})
		if joined {
			arguments[i] = flag + "=" + hidden
		} else {
			arguments[i+1] = hidden
		}
	}
	return arguments
}

// hideAnnotation registers the value of an annotation, and returns its placeholder. A switch stays, because it reveals nothing and a reviewer needs it.
func (b *Bundle) hideAnnotation(value string) string {
	if _, err := strconv.ParseBool(value); err == nil || value == "" {
		return value
	}
	for _, text := range append(strings.Split(value, ","), value) { // a long list is wrapped after a comma
		if _, err := strconv.ParseUint(text, 10, 16); err != nil { // a small number could be any port or count
			b.values.Add(text, redact.Placeholder)
		}
	}
	return redact.Placeholder
}

// hideLoadBalancerAnnotations removes the values of the load balancer's annotations from r, and returns the implementation file without them.
func (b *Bundle) hideLoadBalancerAnnotations(r *report.Report, file []byte) ([]byte, error) {
	root, err := yamlfile.Parse(bundle.ImplementationFile, file)
	if err != nil || root == nil || field(root, "loadBalancer") == nil {
		return file, err
	}
	settings := &r.Candidate.LoadBalancer
	for key, reported := range map[string]map[string]string{"annotations": settings.Annotations, "singleAddressPool": settings.SingleAddressPool} {
		for pair := range slices.Chunk(cmp.Or(field(field(root, "loadBalancer"), key), &yaml.Node{}).Content, 2) {
			hidden := b.hideAnnotation(cmp.Or(pair[1].Alias, pair[1]).Value)
			*pair[1] = yaml.Node{Kind: yaml.ScalarNode, Style: yaml.DoubleQuotedStyle, Anchor: pair[1].Anchor, Value: hidden}
			if reported != nil {
				reported[pair[0].Value] = hidden
			}
		}
	}
	return yaml.Marshal(root)
}

// field returns the value of a key in a YAML mapping, or nil.
func field(mapping *yaml.Node, key string) *yaml.Node {
	for pair := range slices.Chunk(mapping.Content, 2) {
		if pair[0].Value == key {
			return cmp.Or(pair[1].Alias, pair[1])
		}
	}
	return nil
}

// These match the private settings of a kind configuration. Most are inside patches, which are text in other formats.
var (
	kindSettingPattern  = regexp.MustCompile(`(?m)(^name|hostPath|apiServerAddress|username)\\*"?\s*[:=]\s*\\*["']?([^\n"',}#\\]+)`)
	kindRegistryPattern = regexp.MustCompile(`(?:registry\.\w+\.\\*"|https?://(?:\S*@)?)([\w.-]+)`)
)

func (b *Bundle) addKindConfig(config string) {
	for _, m := range kindSettingPattern.FindAllStringSubmatch(config, -1) {
		switch value := strings.TrimSpace(m[2]); m[1] {
		case "name":
			b.values.Add(value, clusterPlaceholder)
		case "hostPath":
			b.directories = append(b.directories, value)
		case "apiServerAddress":
			b.addHost(value, serverPlaceholder)
		default:
			b.phrases = append(b.phrases, [2]string{m[0], strings.TrimSuffix(m[0], m[2]) + redact.Placeholder})
		}
	}
	for _, m := range kindRegistryPattern.FindAllStringSubmatch(config, -1) {
		b.addRegistry(m[1])
	}
}

// publicRegistryPattern matches registries whose names identify nobody. That of a cloud's private registry can hold an account number.
var publicRegistryPattern = regexp.MustCompile(`(^|\.)(docker|k8s|ghcr|gcr|quay)\.io$|^localhost\b`)

func (b *Bundle) addRegistry(host string) {
	if host, _, _ = strings.Cut(host, ":"); !publicRegistryPattern.MatchString(host) {
		b.addHost(host, "registry.example")
	}
}
