package cli

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/tier/kindcluster/kindconfig"
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

// conflictingFlags maps a flag to the flags that it cannot be combined with. A flag on the command line overrides a conflicting --config option.
// The conflict between --resume and --cluster-command is left out and remains an error, because an override would send the run to another cluster.
var conflictingFlags = map[string][]string{
	"explore": {"smoke", "quick", "slow", "shard"},
	"replay":  {"smoke", "quick", "slow", "shard"},
	"smoke":   {"quick", "slow"},
	"quick":   {"slow"},
	"strict":  {"expectations"},
	"rerun":   {"focus", "resume"},
	"reuse": {
		"node-image", "workers", "kind-cluster", "kind-config", "proxy-mode", "kind-parallel", "kind-setup", "keep", "kubernetes-bin-dir",
	},
	"kind-cluster":             {"kind-config", "proxy-mode", "service-cidr"},
	"kind-config":              {"workers"},
	"cluster-command":          {"kubeconfig", "context", "as", "sonobuoy"},
	"cluster-teardown-command": {"kubeconfig", "context", "sonobuoy"},
	"sonobuoy":                 {"report-dir"},
	"proxy-command":            {"proxy-mode", "proxy-configuration"},
	"attach": {
		"surroundings", "kubernetes-bin-dir", "kubernetes-version", "etcd-command", "kube-apiserver-command", "kube-apiserver-flag",
		"proxy-mode", "proxy-configuration", "proxy-command", "proxy-ready", "proxy-ipvs",
		"node-setup", "node-teardown", "pod-setup", "pod-teardown", "pod-interface-prefix",
	},
}

// readConfig applies the --config file. It also sets the command line that is recorded in reports, with the file's options in place of --config.
func (f *runFlags) readConfig() error {
	// Without this error, a script that passes an unset variable would silently run the default tier, the reference implementation.
	if f.configFile == "" && f.flagSet.Changed("config") {
		return usage("--config is empty; specify a file or omit the flag")
	}
	if f.configFile != "" {
		data, err := yamlfile.ReadFile(f.configFile)
		if err == nil && kindconfig.Is(data) {
			err = errors.New(f.configFile + " is a kind configuration; pass it with --kind-config")
		} else if err == nil {
			f.appliedConfig, err = f.optionTable.ApplyFile(f.flagSet, f.configFile, data)
		}
		if err != nil {
			return usage("--config: %w", err)
		}
	}
	if !f.flagSet.Changed("tier") && (f.flagSet.Changed("context") || f.flagSet.Changed("kubeconfig")) {
		f.setFlag("tier", tierCluster)
		f.appliedConfig.Arguments = append(f.appliedConfig.Arguments, "--tier", tierCluster) // whoever reads the report's command needs it
	}
	// The path of the signing key is private, so it is not recorded.
	f.Arguments = withoutFlags(slices.Concat(os.Args[1:], f.appliedConfig.Arguments), "--config", "--sign")
	// The recorded command repeats the whole run, in a directory that has nothing to resume.
	f.Arguments = slices.DeleteFunc(f.Arguments, func(word string) bool { return word == "--resume" || strings.HasPrefix(word, "--resume=") })
	return nil
}

// withConfigHint appends to a usage error the names of the flags that the --config file set, because the error may be about one of them.
func (f *runFlags) withConfigHint(err error) error {
	if exit, ok := errors.AsType[*exitError](err); !ok || exit.code != report.ExitUsage || len(f.appliedConfig.Names) == 0 {
		return err
	}
	return fmt.Errorf("%w\n%s sets --%s", err, f.configFile, strings.Join(f.appliedConfig.Names, ", --"))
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
