package cluster

import (
	"fmt"

	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/util/kubeconfig"
)

// inClusterConfig loads the pod's service account. Tests replace it.
var inClusterConfig = rest.InClusterConfig

// loadServiceAccount returns the configuration for the service account of the pod that this program runs in.
func loadServiceAccount() (*rest.Config, error) {
	config, err := inClusterConfig()
	if err == nil {
		err = rest.LoadTLSFiles(config)
	}
	if err != nil {
		return nil, fmt.Errorf("service account of this pod: %w; mount its token (automountServiceAccountToken) or pass --kubeconfig", err)
	}
	return config, nil
}

// load reads the kubeconfig, or without one the pod's service account. It also returns the Access with which checks reach the same server. Checks
// read a service account token from its file, because the token is rotated during the run.
func load(files, contextName, as string) (*rest.Config, candidate.Access, error) {
	if files == "" {
		config, err := loadServiceAccount()
		if err != nil {
			return nil, candidate.Access{}, err
		}
		return config, candidate.Access{URL: config.Host, CA: config.CAData, Token: config.BearerToken, TokenFile: config.BearerTokenFile}, nil
	}
	config, pinned, err := kubeconfig.Source{Files: files, Context: contextName, As: as}.Load()
	if err != nil {
		return nil, candidate.Access{}, err
	}
	return config, candidate.Access{URL: config.Host, Kubeconfig: pinned.Files, Context: pinned.Context, As: as}, nil
}

// source describes where the client configuration comes from, for error messages.
func source(files string) string {
	if files == "" {
		return "service account of this pod"
	}
	return "kubeconfig " + files
}
