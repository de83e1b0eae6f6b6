package anonymize

import (
	"cmp"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/spf13/pflag"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/util/redact"
)

// publicFlags are the flags whose text a bundle keeps, because a reviewer or a reproducer script needs it. Any other gets a placeholder.
var publicFlags = []string{
	"tier", "service-cidr", "service-cidr-pool", "kubernetes-version", "proxy-mode", "proxy-daemonset", "surroundings", "pod-interface-prefix",
	"kube-apiserver-flag", "node-port-range", "safe-node-ports", "host-ports", "node-selector", "toleration", "pod-resources",
	"namespace-label", "object-label",
}

// flagPlaceholders are those that differ from the name of their flag. A file that the bundle holds gets its name there.
var flagPlaceholders = map[string]string{
	"implementation": bundle.ImplementationFile, "out": "conformance-bundle", "reuse": clusterPlaceholder, "outside": "OUTSIDE_FILE",
	"metrics": "METRICS_FILE", "kubernetes-bin-dir": "BIN_DIR", "image-pull-secret": "default/pull-secret",
}

// hideFlags returns a command line without the private values of its flags, and registers them.
func (b *Bundle) hideFlags(flags *pflag.FlagSet, arguments []string) []string {
	kindConfigs := 0
	return redact.Flags(flags, arguments, func(flag *pflag.Flag, value string) string {
		if !strings.HasPrefix(flag.Value.Type(), "string") || slices.Contains(publicFlags, flag.Name) {
			return value
		}
		hidden := cmp.Or(flagPlaceholders[flag.Name], redact.PlaceholderFor(flag.Name))
		switch flag.Name {
		case "namespace-annotation":
			key, text, _ := strings.Cut(value, "=")
			return key + "=" + b.hideAnnotation(text)
		case "junit-property":
			return hideProperty(value)
		case "agent-image", "base-image", "node-image":
			return b.hideRegistry(value)
		case "kind-config", "kind-cluster":
			hidden = kindConfigName(kindConfigs)
			kindConfigs++
		}
		b.addFile(value, hidden)
		return hidden
	})
}

// hideSelection returns a copy of s without the private values of flags.
func (b *Bundle) hideSelection(flags *pflag.FlagSet, s *report.Selection) *report.Selection {
	if s == nil {
		return nil
	}
	s = new(*s)
	s.Arguments, s.RerunFlags = b.hideFlags(flags, s.Arguments), b.hideFlags(flags, s.RerunFlags)
	s.JUnitProperties = redact.Record(s.JUnitProperties, hideProperty)
	return s
}

func hideProperty(property string) string {
	key, value, _ := strings.Cut(property, "=")
	return key + "=" + redact.Value(value)
}

func (b *Bundle) addFile(path, placeholder string) {
	b.values.Add(path, placeholder)
	if filepath.IsAbs(path) {
		b.directories = append(b.directories, filepath.Dir(path))
	}
}

const registryPlaceholder = "registry.example"

// publicRegistryPattern matches registries whose names identify nobody. That of a cloud's private registry can hold an account number.
var publicRegistryPattern = regexp.MustCompile(`(^|\.)(docker|k8s|ghcr|gcr|quay)\.io$|^localhost\b`)

// hideRegistry returns the name of an image without the host of a private registry, and registers that.
func (b *Bundle) hideRegistry(image string) string {
	reference, err := name.ParseReference(image)
	if err != nil {
		return redact.Value(image)
	}
	host, _, _ := strings.Cut(reference.Context().RegistryStr(), ":")
	if publicRegistryPattern.MatchString(host) {
		return image
	}
	b.addHost(host, registryPlaceholder)
	_, path, _ := strings.Cut(image, "/")
	return registryPlaceholder + "/" + path
}
