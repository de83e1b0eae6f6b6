package cluster

import (
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/internal/tier/kubeproxy"
)

// kubeProxyConfiguration returns the configuration that a kube-proxy pod runs with, or nil if it cannot be read.
// It follows the pod's --config flag to a ConfigMap: kubeadm and EKS, for example, use different names and keys.
func (c *Cluster) kubeProxyConfiguration(ctx context.Context, p *corev1.Pod) (*kubeproxy.Configuration, error) {
	name, key := "kube-proxy", "config.conf" // kubeadm's names, for a pod without flags
	for _, container := range p.Spec.Containers {
		if container.Name != "kube-proxy" && len(p.Spec.Containers) > 1 {
			continue
		}
		line := strings.Join(slices.Concat(container.Command, container.Args), " ")
		if file := flagValue(line, "config"); file != "" {
			name, key = configMapOfMountedFile(p, &container, file)
		} else if strings.Contains(line, "--") {
			return configurationFromFlags(line), nil
		}
	}
	if name == "" {
		return nil, nil
	}
	stored, err := c.client.CoreV1().ConfigMaps(p.Namespace).Get(ctx, name, metav1.GetOptions{})
	if isAPIRejection(err) || err == nil && stored.Data[key] == "" {
		return nil, nil // without its configuration, kube-proxy is tested like an unknown proxy
	}
	if err != nil {
		return nil, fmt.Errorf("read the kube-proxy configuration: %w", err)
	}
	configuration, _ := kubeproxy.ParseConfiguration(stored.Data[key]) // nil if it is malformed
	return configuration, nil
}

// flagValue returns the value of the named flag in a command line, which may be a script passed to a shell.
func flagValue(line, name string) string {
	if found := regexp.MustCompile(`(?:^|\s)--` + name + `[= ]["']?([^\s"']+)`).FindStringSubmatch(line); found != nil {
		return found[1]
	}
	return ""
}

var masqueradeAllFlagPattern = regexp.MustCompile(`(^|\s)--masquerade-all(=true)?(\s|$)`)

func configurationFromFlags(line string) *kubeproxy.Configuration {
	p := &kubeproxy.Configuration{
		Mode: flagValue(line, "proxy-mode"), MetricsBindAddress: flagValue(line, "metrics-bind-address"), HealthzBindAddress: flagValue(line, "healthz-bind-address"),
	}
	if addresses := flagValue(line, "nodeport-addresses"); addresses != "" {
		p.NodePortAddresses = strings.Split(addresses, ",")
	}
	p.IPTables.LocalhostNodePorts = new(flagValue(line, "iptables-localhost-nodeports") != "false")
	t := &p.Traffic
	t.ClusterCIDR, t.DetectLocalMode, t.NodePortAddresses = flagValue(line, "cluster-cidr"), flagValue(line, "detect-local-mode"), p.NodePortAddresses
	t.IPTables.MasqueradeAll = masqueradeAllFlagPattern.MatchString(line)
	t.NFTables.MasqueradeAll = t.IPTables.MasqueradeAll
	p.FeatureGates = map[string]bool{}
	for setting := range strings.SplitSeq(flagValue(line, "feature-gates"), ",") {
		gate, value, _ := strings.Cut(setting, "=")
		if enabled, err := strconv.ParseBool(value); err == nil {
			p.FeatureGates[gate] = enabled
		}
	}
	return p
}

// configMapOfMountedFile returns the ConfigMap and key behind a file of a container, or empty strings if it comes from elsewhere.
func configMapOfMountedFile(p *corev1.Pod, container *corev1.Container, file string) (name, key string) {
	for _, mount := range container.VolumeMounts {
		below, ok := strings.CutPrefix(path.Clean(file)+"/", path.Clean(mount.MountPath)+"/")
		i := slices.IndexFunc(p.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == mount.Name && v.ConfigMap != nil })
		if !ok || i < 0 {
			continue
		}
		source := p.Spec.Volumes[i].ConfigMap
		key = path.Join(mount.SubPath, below)
		for _, item := range source.Items {
			if item.Path == key {
				return source.Name, item.Key
			}
		}
		return source.Name, key
	}
	return "", ""
}

var kubeProxyImagePattern = regexp.MustCompile(`kube-proxy[^/:]*:(v1\.\d+\.\d+)`)

// kubeProxyVersion reads the version from the image tag, or returns "". kube-proxy can be older than the API server.
func kubeProxyVersion(p *corev1.Pod) string {
	for _, container := range p.Spec.Containers {
		if found := kubeProxyImagePattern.FindStringSubmatch(container.Image); found != nil {
			return found[1]
		}
	}
	return ""
}
