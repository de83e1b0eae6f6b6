package anonymize

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/internal/util/redact"
)

func kindConfigName(i int) string {
	if i == 0 {
		return "kind-config.yaml"
	}
	return fmt.Sprintf("kind-config-%d.yaml", i+1)
}

// publicKindFields are the fields of a cluster file and of its kubeadm patches whose text a bundle keeps.
var publicKindFields = []string{
	"kind", "apiVersion", "role", "protocol", "propagation", "containerPath",
	"ipFamily", "podSubnet", "serviceSubnet", "kubeProxyMode", "serviceCIDR", "proxyMode", "network",
	"mode", "scheduler", "detectLocalMode", "clusterCIDR", "nodePortAddresses", "syncPeriod", "minSyncPeriod",
}

// hideKindConfig returns a cluster file with its keys, switches, small numbers and public fields, and without comments.
func (b *Bundle) hideKindConfig(file []byte) ([]byte, error) {
	var config any
	if err := yaml.Unmarshal(file, &config); err != nil {
		return nil, err
	}
	return yaml.Marshal(b.hideKindField("", config))
}

func (b *Bundle) hideKindField(key string, value any) any {
	switch v := value.(type) {
	case map[string]any:
		if key == "labels" || key == "runtimeConfig" {
			return v
		}
		argument, named := v["name"].(string) // kubeadm's v1beta4 lists the flags of a component as names and values
		if text, ok := v["value"].(string); named && ok && key == "extraArgs" {
			return map[string]any{"name": argument, "value": b.hideKindText(argument, text)}
		}
		for name := range v {
			v[name] = b.hideKindField(name, v[name])
		}
	case []any:
		for i := range v {
			v[i] = b.hideKindField(key, v[i])
		}
	case float64:
		if v > 65535 {
			return redact.Placeholder
		}
	case string:
		return b.hideKindText(key, v)
	}
	return value
}

// mirrorPattern matches the host of a registry in a patch for containerd. An error about an image can name it.
var mirrorPattern = regexp.MustCompile(`(?:registry\.\w+\."|https?://(?:\S*@)?)([\w.-]+)`)

func (b *Bundle) hideKindText(key, text string) string {
	switch key {
	case "kubeadmConfigPatches":
		if patch, err := b.hideKindConfig([]byte(text)); err == nil {
			return string(patch)
		}
	case "containerdConfigPatches":
		for _, m := range mirrorPattern.FindAllStringSubmatch(text, -1) {
			if !publicRegistryPattern.MatchString(m[1]) {
				b.addHost(m[1], registryPlaceholder)
			}
		}
		return "# " + redact.Placeholder // a valid patch
	case "image", "nodeImage":
		return b.hideRegistry(text)
	case "name":
		b.values.Add(text, clusterPlaceholder)
		return clusterPlaceholder
	case "hostPath":
		b.directories = append(b.directories, text)
	case "apiServerAddress":
		b.addHost(text, serverPlaceholder)
	}
	flag := "--" + key + "=" + text
	if _, err := strconv.ParseUint(text, 10, 16); err == nil || slices.Contains(publicKindFields, key) || redact.ServerFlag(flag) == flag {
		return text
	}
	return redact.Placeholder
}
