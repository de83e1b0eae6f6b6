package cli

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/internal/tier/kindconfig"
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

// exclusions lists the flags that cannot be combined. If one of a pair is in --config, the one on the command line wins.
// --resume with --cluster-command stays an error, because ignoring the option would send the run to another cluster.
var exclusions = map[string][]string{
	"explore": {"smoke", "quick", "slow", "shard"},
	"smoke":   {"quick", "slow"},
	"quick":   {"slow"},
	"strict":  {"expectations"},
	"rerun":   {"focus", "resume"},
	"reuse": {
		"node-image", "workers", "kind-cluster", "kind-config", "proxy-mode", "kind-parallel", "kind-setup", "keep", "kubernetes-bin-dir",
	},
	"kind-cluster":             {"kind-config", "proxy-mode", "service-cidr"},
	"kind-config":              {"workers"},
	"cluster-command":          {"kubeconfig", "context", "sonobuoy"},
	"cluster-teardown-command": {"kubeconfig", "context", "sonobuoy"},
	"sonobuoy":                 {"report-dir"},
	"proxy-command":            {"proxy-mode", "proxy-configuration"},
	"attach": {
		"surroundings", "kubernetes-bin-dir", "kubernetes-version", "etcd-command", "kube-apiserver-command", "kube-apiserver-flag",
		"proxy-mode", "proxy-configuration", "proxy-command", "proxy-ready", "proxy-ipvs",
		"node-setup", "node-teardown", "pod-setup", "pod-teardown", "pod-interface-prefix",
	},
}

// readConfig applies --config. The recorded command line has the options of the file in place of its name.
func (f *runFlags) readConfig() error {
	if f.config == "" && f.given.Changed("config") { // such as an unset variable in a script, which would test the reference
		return usage("--config is empty; specify a file or omit the flag")
	}
	if f.config != "" {
		data, err := yamlfile.ReadFile(f.config)
		if err == nil && kindconfig.Is(data) {
			err = errors.New(f.config + " is a kind configuration; pass it with --kind-config")
		} else if err == nil {
			f.fromFile, err = f.table.ApplyFile(f.given, f.config, data)
		}
		if err != nil {
			return usage("--config: %w", plainFlagError(nil, err))
		}
	}
	// The path of the signing key is private, so it is not recorded.
	f.Arguments = withoutFlags(slices.Concat(os.Args[1:], f.fromFile.Arguments), "--config", "--sign")
	return nil
}

// withConfigHint adds the options of --config to a usage error, which may be about a flag that the user did not type.
func (f *runFlags) withConfigHint(err error) error {
	if exit, ok := errors.AsType[*exitError](err); !ok || exit.code != report.ExitUsage || len(f.fromFile.Names) == 0 {
		return err
	}
	return fmt.Errorf("%w\n%s sets --%s", err, f.config, strings.Join(f.fromFile.Names, ", --"))
}

func withoutFlags(arguments []string, names ...string) (rest []string) {
	for i := 0; i < len(arguments); i++ {
		name, _, joined := strings.Cut(arguments[i], "=")
		switch {
		case !slices.Contains(names, name):
			rest = append(rest, arguments[i])
		case !joined:
			i++
		}
	}
	return rest
}
