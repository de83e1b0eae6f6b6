package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/e2e-framework/klient"

	"github.com/service-conformance/conformance/internal/tier/kindcluster"
	"github.com/service-conformance/conformance/internal/util/scratch"
)

type runningCluster interface {
	LoadImageArchive(ctx context.Context, archive string) error
	ExportLogs(ctx context.Context, folder string) error
	Delete(ctx context.Context) error
}

// baseProvider is the state that the providers share: one cluster, from its creation until it is destroyed.
type baseProvider struct {
	name       string
	cluster    runningCluster  // nil while there is no cluster
	scratchDir *scratch.Folder // holds the cluster's files; nil while there is no cluster
	kubeconfig string          // empty while there is no cluster
}

// create creates the cluster by calling the callback, with one directory for the cluster's files and one for the logs of a failed start.
func (p *baseProvider) create(start func(dir, logs string) (runningCluster, string, error)) (string, error) {
	switch {
	case p.name == "":
		return "", errors.New("a cluster needs a name: call WithName")
	case p.cluster != nil:
		return "", fmt.Errorf("cluster %s already exists; destroy it first", p.name)
	}
	folder, err := kindcluster.NewFolder()
	if err != nil {
		return "", fmt.Errorf("create a directory for cluster %s: %w", p.name, err)
	}
	logs, err := os.MkdirTemp("", "conformance-"+p.name+"-logs-")
	if err != nil {
		folder.Remove()
		return "", fmt.Errorf("create a log directory for cluster %s: %w", p.name, err)
	}
	c, kubeconfig, err := start(folder.Path, logs)
	_ = os.Remove(logs) // succeeds only if no logs were written
	if err != nil {
		// Keep the directory if it records a cluster that still exists, so that the next run can try to delete the cluster.
		if names, listErr := kindcluster.Remaining(folder.Path); listErr == nil && len(names) == 0 {
			folder.Remove()
		}
		return "", err
	}
	p.cluster, p.scratchDir, p.kubeconfig = c, folder, kubeconfig
	return kubeconfig, nil
}

func (p *baseProvider) requireCluster() error {
	if p.cluster == nil {
		return fmt.Errorf("cluster %q does not exist; create it first", p.name)
	}
	return nil
}

// GetKubeconfig returns the path of the cluster's kubeconfig, or "" if there is no cluster.
func (p *baseProvider) GetKubeconfig() string { return p.kubeconfig }

// GenerateKubeconfig returns the path of the kubeconfig. It fails if there is no cluster, and rejects any args.
func (p *baseProvider) GenerateKubeconfig(args ...string) (string, error) {
	if err := rejectArguments("a kubeconfig", args); err != nil {
		return "", err
	}
	return p.kubeconfig, p.requireCluster()
}

// GetKubectlContext returns the name of the context of the kubeconfig. It is empty while there is no cluster.
func (p *baseProvider) GetKubectlContext() string {
	if p.kubeconfig == "" {
		return ""
	}
	config, err := clientcmd.LoadFromFile(p.kubeconfig)
	if err != nil {
		return ""
	}
	return config.CurrentContext
}

// KubernetesRestConfig returns a configuration for clients of the cluster. It is nil while there is no cluster.
func (p *baseProvider) KubernetesRestConfig() *rest.Config {
	if p.kubeconfig == "" {
		return nil
	}
	config, err := clientcmd.BuildConfigFromFlags("", p.kubeconfig)
	if err != nil {
		return nil
	}
	return config
}

// WaitForControlPlane returns at once, because a cluster is ready when Create returns. It fails if there is no cluster.
func (p *baseProvider) WaitForControlPlane(context.Context, klient.Client) error {
	return p.requireCluster()
}

// ExportLogs writes the logs of the cluster into the given directory. It fails if there is no cluster.
func (p *baseProvider) ExportLogs(ctx context.Context, folder string) error {
	if err := p.requireCluster(); err != nil {
		return err
	}
	if err := p.cluster.ExportLogs(ctx, folder); err != nil {
		return fmt.Errorf("export the logs of cluster %s: %w", p.name, err)
	}
	return nil
}

// Destroy deletes the cluster and its files, if a cluster exists. If it fails, call it again or run `conformance cleanup`.
func (p *baseProvider) Destroy(ctx context.Context) error {
	if p.cluster == nil {
		return nil
	}
	if err := p.cluster.Delete(ctx); err != nil {
		return err
	}
	p.scratchDir.Remove()
	*p = baseProvider{name: p.name}
	return nil
}

// rejectArguments rejects the arguments that e2e-framework would pass on to a provider's command-line tool.
func rejectArguments(to string, args []string) error {
	if len(args) > 0 {
		return fmt.Errorf("%s takes no arguments, got %q", to, args)
	}
	return nil
}
