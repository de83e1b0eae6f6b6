package cli

import (
	"fmt"
	"strings"

	"github.com/service-conformance/conformance/internal/cli/options"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/tier/kubeproxy"
	"github.com/service-conformance/conformance/internal/tier/lab/dataplane"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

func proxyModeOptionTable(mode *string) options.Table {
	return options.Table{{Name: "proxy-mode", Value: mode, Help: "kube-proxy mode: iptables (default), nftables or ipvs"}}
}

func proxyOptions(o *dataplane.ProxyOptions) options.Table {
	const placeholders = "; same placeholders as --proxy-command"
	return options.Table{
		{Name: "proxy-configuration", Value: &o.Configuration, Help: "file with KubeProxyConfiguration fields to override, such as nodePortAddresses: [primary]"},
		{Name: "proxy-command", Value: &o.Command, Traits: options.Shell, Help: "shell command to run on each node in place of kube-proxy; placeholders: {kubeconfig}, {node}, {pod-cidr}, {cgroup}"},
		{Name: "proxy-ready", Value: &o.Ready, Traits: options.Shell, Help: "shell command that succeeds on a node once its proxy is ready" + placeholders},
		{Name: "proxy-ipvs", Value: &o.UsesIPVS, Help: "the proxy needs IPVS; if the kernel lacks it, the lab runs in user-mode-linux, which is much slower"},
		{Name: "node-setup", Value: &o.Setup, Traits: options.Shell, Help: "shell command to run on each node before its proxy starts" + placeholders},
		{Name: "node-teardown", Value: &o.Teardown, Traits: options.Shell, Help: "shell command that undoes a successful --node-setup after the proxy stops" + placeholders},
		{Name: "pod-setup", Value: &o.PodSetup, Traits: options.Shell, Help: "shell command to run on the node of each new pod, like a CNI plugin; placeholders: {pod-interface}, {pod-namespace}, {pod-name}"},
		{Name: "pod-teardown", Value: &o.PodTeardown, Traits: options.Shell, Help: "shell command to run on the node of each pod before it is deleted; same placeholders as --pod-setup"},
		{Name: "pod-interface-prefix", Value: &o.PodInterfaces, Help: "name prefix of the pod interfaces on a node, for a proxy that matches on it (default pod)"},
	}
}

// readProxyConfiguration validates the file that o.Configuration names, and replaces the name with the content.
func readProxyConfiguration(o *dataplane.ProxyOptions) error {
	if o.Configuration == "" {
		return nil
	}
	text, err := yamlfile.ReadFile(o.Configuration)
	if err == nil {
		_, err = yamlfile.Parse(o.Configuration, text)
	}
	if err == nil {
		if _, err = kubeproxy.ParseChanges(string(text)); err != nil {
			err = fmt.Errorf("%s: %w", o.Configuration, err)
		}
	}
	if err != nil {
		return usage("--proxy-configuration: %w", err)
	}
	o.Configuration = string(text)
	return nil
}

func serverOptions(o *programs.ServerOptions) options.Table {
	return options.Table{
		{Name: "etcd-command", Value: &o.EtcdCommand, Traits: options.Shell, Help: "shell command to run in place of etcd; placeholders: {endpoint} (the URL to listen on), {data} (a directory)"},
		{Name: "kube-apiserver-command", Value: &o.APIServerCommand, Traits: options.Shell, Help: "shell command to run in place of kube-apiserver; it receives the same flags and must support --version"},
		{Name: "kube-apiserver-flag", Value: &o.APIServerFlags, Traits: options.Repeated | options.Shell, Help: "extra API server flag, as in --kube-apiserver-flag=--enable-admission-plugins=DenyServiceExternalIPs; repeat it for more"},
	}
}

func validateServers(o programs.ServerOptions) error {
	for _, f := range o.APIServerFlags {
		if !strings.HasPrefix(f, "--") {
			return usage("--kube-apiserver-flag %q: write the flag as kube-apiserver takes it, with its dashes: --kube-apiserver-flag=--NAME=VALUE", f)
		}
	}
	return nil
}

// validateProxy checks the proxy flags. Call it only once, because it replaces the --proxy-configuration path with the content.
func validateProxy(o *dataplane.ProxyOptions) error {
	switch {
	case o.Mode != "" && o.Command != "":
		return usage("--proxy-mode configures kube-proxy, which --proxy-command replaces; specify only one of them")
	case o.Configuration != "" && o.Command != "":
		return usage("--proxy-configuration configures kube-proxy, which --proxy-command replaces; specify only one of them")
	case o.Ready != "" && o.Command == "":
		return usage("--proxy-ready requires --proxy-command")
	case o.UsesIPVS && o.Command == "":
		return usage("--proxy-ipvs requires --proxy-command")
	case o.PodInterfaces != "" && o.Command == "":
		return usage("--pod-interface-prefix requires --proxy-command")
	case o.Teardown != "" && o.Setup == "":
		return usage("--node-teardown requires --node-setup")
	case o.PodSetup != "" && o.Command == "":
		return usage("--pod-setup requires --proxy-command")
	case o.PodTeardown != "" && o.PodSetup == "":
		return usage("--pod-teardown requires --pod-setup")
	}
	if err := o.CheckPodInterfaces(); err != nil {
		return usage("--pod-interface-prefix: %w", err)
	}
	if err := environment.CheckProxyMode(o.Mode); err != nil {
		return usage("%w", err)
	}
	return readProxyConfiguration(o)
}
