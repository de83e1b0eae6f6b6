// Package kubeconfig loads client configuration the way kubectl does.
package kubeconfig

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	_ "k8s.io/client-go/plugin/pkg/client/auth" // auth providers such as oidc; exec plugins need no import
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/service-conformance/conformance/internal/util/redact"
)

// Default returns the files of $KUBECONFIG, or else ~/.kube/config, as a path list. It omits files that do not exist, so it may be empty.
func Default() string {
	files := slices.DeleteFunc(clientcmd.NewDefaultClientConfigLoadingRules().Precedence, func(file string) bool {
		_, err := os.Stat(file)
		return errors.Is(err, fs.ErrNotExist)
	})
	return strings.Join(files, string(filepath.ListSeparator))
}

// Source selects a cluster and the credentials for it.
type Source struct {
	// Files is one path, or a list in the format of $KUBECONFIG.
	Files string
	// Context is the name of a context. Empty selects the current one.
	Context string
	// As is the user to impersonate, if any.
	As string
}

// Load reads the configuration. The returned Source has absolute paths and names its context, so it selects the same
// cluster from another directory and after `kubectl config use-context`.
func (s Source) Load() (*rest.Config, Source, error) {
	files := []string{s.Files}
	if _, err := os.Stat(s.Files); err != nil {
		files = filepath.SplitList(s.Files)
	}
	for i, file := range files {
		data, err := os.ReadFile(file)
		if err == nil {
			files[i], err = filepath.Abs(file)
		}
		if err != nil {
			return nil, s, fmt.Errorf("read kubeconfig: %w", err)
		}
		if len(data) == 0 && len(files) == 1 {
			return nil, s, fmt.Errorf("kubeconfig %s is empty", file)
		}
	}
	rules := &clientcmd.ClientConfigLoadingRules{Precedence: files}
	merged, err := rules.Load()
	if err != nil {
		return nil, s, fmt.Errorf("kubeconfig %s: %w", s.Files, err)
	}
	registerCredentials(merged)
	name := cmp.Or(s.Context, merged.CurrentContext)
	if merged.Contexts[name] == nil {
		return nil, s, fmt.Errorf("kubeconfig %s has no context %q; use --context with one of %q", s.Files, name, slices.Sorted(maps.Keys(merged.Contexts)))
	}
	overrides := &clientcmd.ConfigOverrides{AuthInfo: clientcmdapi.AuthInfo{Impersonate: s.As}}
	config, err := clientcmd.NewNonInteractiveClientConfig(*merged, name, overrides, rules).ClientConfig()
	if err != nil {
		return nil, s, fmt.Errorf("kubeconfig %s: %w", s.Files, err)
	}
	return config, Source{strings.Join(files, string(filepath.ListSeparator)), name, s.As}, nil
}

// registerCredentials keeps the credentials of a kubeconfig out of all output.
func registerCredentials(config *clientcmdapi.Config) {
	for _, cluster := range config.Clusters {
		redact.SecretInURL(cluster.Server)
		redact.SecretInURL(cluster.ProxyURL)
	}
	for _, user := range config.AuthInfos {
		redact.Secret(user.Token, user.Password, string(user.ClientKeyData), base64.StdEncoding.EncodeToString(user.ClientKeyData))
	}
}
