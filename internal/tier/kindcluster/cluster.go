// Package kindcluster creates and deletes clusters with chosen Service CIDRs, using kind or another Provider such as a user's command. Start
// at Create. Package cluster then runs the tests through the kubeconfig. This package also provides the features that need access to kind's
// nodes: extra API servers (Servers), nodes that a check can reserve (Spares) and a client outside the cluster (Outside).
package kindcluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	"sigs.k8s.io/kind/pkg/apis/config/v1alpha4"
	"sigs.k8s.io/kind/pkg/cluster/nodeutils"
	"sigs.k8s.io/yaml"
)

// Provider creates and deletes one cluster. Its methods are a subset of E2EClusterProviderWithImageLoader in
// sigs.k8s.io/e2e-framework/support, so the providers of e2e-framework implement it. Kind is the built-in Provider.
type Provider interface {
	// CreateWithConfig creates the cluster from a file in the provider's format, and returns the path of its kubeconfig. It returns promptly
	// when the context is canceled, and may leave a partial cluster for Destroy.
	CreateWithConfig(ctx context.Context, file string) (string, error)
	// LoadImageArchive puts the images of an archive on all nodes.
	LoadImageArchive(ctx context.Context, archive string, args ...string) error
	// ExportLogs writes the logs of the nodes and of their pods into the given directory.
	ExportLogs(ctx context.Context, folder string) error
	// Destroy deletes the cluster, even a partial one. A missing cluster is not an error.
	Destroy(ctx context.Context) error
}

// Cluster is a cluster whose nodes, service proxy and DNS are ready.
type Cluster struct {
	// Name is kind's cluster name. The nodes are the containers <name>-control-plane, <name>-worker, <name>-worker2 and so on.
	Name string
	// Kubeconfig is the path of an administrator's kubeconfig for this cluster only.
	Kubeconfig string

	provider Provider
}

// Timeouts of operations that could otherwise hang.
const (
	readyTimeout   = 5 * time.Minute
	exportTimeout  = 2 * time.Minute
	destroyTimeout = 2 * time.Minute
)

// Create creates a kind cluster and waits until it is ready. Its kubeconfig is written to dir. After a failure or cancellation the cluster
// is deleted, and the error also reports a failed deletion. After a failure, kind's logs are in logDir. An existing cluster with the same
// name is an error, and is left alone.
func Create(ctx context.Context, o Options, dir, logDir string) (*Cluster, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	k := NewKind(o.Name, kubeconfigPath(dir, o.Name))
	if o.Isolated {
		k.installEgressFilterOnCreate(ctx, &egressFilter{services: o.ServiceCIDRs, pods: o.podCIDRs(), blocksAllEgress: o.SetUp == "", blockedQueryPatterns: testQueryPatterns})
	}
	if o.APIOnly && !o.Lasting {
		k.stageLog.onStageStart(stageWritingConfiguration, func() { k.lowerCPUWeight(ctx) })
	}
	if o.isUncustomized() && !o.APIOnly { // keep the CPU requests on a customized cluster, where the user's pods could otherwise starve the control plane
		k.stageLog.onStageStart(stageWritingConfiguration, func() { k.dropCPURequests(ctx) })
	}
	var mounts []v1alpha4.Mount
	if o.Isolated && !o.Lasting { // a node that must survive a restart (Lasting) cannot mount temporary files
		var err error
		if mounts, err = bootMounts(ctx, k.engine, dir, o.bootFiles()); err != nil {
			return nil, fmt.Errorf("create cluster %s: %w", o.Name, err)
		}
	}
	config, err := o.configYAML(mounts...)
	if err != nil {
		return nil, err
	}
	return createKindCluster(ctx, k, config, 1+o.Workers+o.Spares, dir, logDir, &o)
}

// CreateFromFile is like Create, for a kind configuration file. name overrides the name in the file.
func CreateFromFile(ctx context.Context, name, file, dir, logDir string) (*Cluster, error) {
	config, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read the configuration of cluster %s: %w", name, err)
	}
	var parsed v1alpha4.Cluster
	if err := yaml.Unmarshal(config, &parsed); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	o := &Options{NoNetwork: parsed.Networking.DisableDefaultCNI}
	return createKindCluster(ctx, NewKind(name, kubeconfigPath(dir, name)), config, max(1, len(parsed.Nodes)), dir, logDir, o)
}

func createKindCluster(ctx context.Context, k *Kind, config []byte, nodes int, dir, logDir string, o *Options) (*Cluster, error) {
	name := k.name
	// Check for an existing cluster before writing the configuration file. If this process is killed, the next run deletes every cluster
	// that has a file in dir.
	existing, err := k.listClusters()
	if err != nil {
		return nil, err
	}
	if slices.Contains(existing, name) {
		return nil, fmt.Errorf("a kind cluster named %q already exists: choose another name, or delete it with `kind delete cluster --name %s`", name, name)
	}
	file := filepath.Join(dir, name+configSuffix)
	if err := os.WriteFile(file, config, 0o600); err != nil {
		return nil, fmt.Errorf("write the configuration of cluster %s: %w", name, err)
	}
	var prepareErr error // the callback below runs during kind's cluster creation and cannot abort it, so install returns this error later
	k.stageLog.onStageStart(stageWritingConfiguration, func() { prepareErr = k.prepareNodes(ctx, o) })
	install := func(ctx context.Context, kubeconfig string) error {
		if prepareErr != nil || o.SetUp == "" {
			return prepareErr
		}
		return k.applyAndAwaitStaticPods(ctx, func() error { return runSetupCommand(ctx, o.SetUp, name, kubeconfig, logDir) })
	}
	return create(ctx, k, name, file, logDir, install, func(ctx context.Context, kubeconfig string) error {
		if err := newReadinessWaiter(nodes)(ctx, kubeconfig); err != nil {
			return err
		}
		if nodes > 1 && !o.NoNetwork {
			if err := k.waitForPodRoutes(ctx, kubeconfig); err != nil {
				return err
			}
		}
		return k.verifyBinaries(ctx, o.Binaries)
	})
}

// CreateWith is like Create, for any provider. config is a file in the provider's format, which describes nodeCount nodes. The providers of
// sigs.k8s.io/e2e-framework that can load images implement Provider. Pass the result's kubeconfig to cluster.Open:
//
//	p := k3d.NewCluster(name)
//	p.SetDefaults()
//	c, err := kindcluster.CreateWith(ctx, p, name, "k3d.yaml", 3, "logs")
func CreateWith(ctx context.Context, p Provider, name, config string, nodeCount int, logDir string) (*Cluster, error) {
	return create(ctx, p, name, config, logDir, nil, newReadinessWaiter(nodeCount))
}

func newReadinessWaiter(nodes int) func(ctx context.Context, kubeconfig string) error {
	return func(ctx context.Context, kubeconfig string) error {
		if err := waitForClusterReady(ctx, kubeconfig, nodes); err != nil {
			return fmt.Errorf("%w%s", err, inotifyHint(inotifyInstanceLimit()))
		}
		return reapplyZoneLabels(ctx, kubeconfig)
	}
}

func kubeconfigPath(dir, name string) string { return filepath.Join(dir, name+".kubeconfig") }

// create creates a cluster, calls install unless it is nil, and then calls waitReady, which may take at most readyTimeout.
func create(ctx context.Context, p Provider, name, config, logDir string, install, waitReady func(ctx context.Context, kubeconfig string) error) (*Cluster, error) {
	kubeconfig, err := p.CreateWithConfig(ctx, config)
	if err == nil && install != nil {
		err = install(ctx, kubeconfig)
	}
	if err == nil {
		waiting, cancel := context.WithTimeout(ctx, readyTimeout)
		err = waitReady(waiting, kubeconfig)
		cancel()
	}
	if err == nil {
		return &Cluster{Name: name, Kubeconfig: kubeconfig, provider: p}, nil
	}
	err = fmt.Errorf("create cluster %s: %w", name, err)
	cluster := &Cluster{Name: name, provider: p}
	if ctx.Err() == nil {
		if exportErr := cluster.ExportLogs(ctx, logDir); exportErr != nil {
			err = fmt.Errorf("%w; its logs could not be exported: %w", err, exportErr)
		} else {
			err = fmt.Errorf("%w; its logs are in %s", err, logDir)
		}
	}
	deleteErr := cluster.Delete(context.WithoutCancel(ctx))
	if ctx.Err() != nil && deleteErr != nil { // report only the failed deletion, because the caller already knows that ctx was canceled
		return nil, deleteErr
	}
	return nil, errors.Join(err, deleteErr)
}

// Existing returns a kind cluster that already exists. Its kubeconfig is written to dir. If dir is from NewFolder and this process is killed,
// the next run removes the fence and the external client.
func Existing(name, dir string) (*Cluster, error) {
	k := NewKind(name, kubeconfigPath(dir, name))
	k.undoDir = dir
	if err := k.exportKubeconfig(); err != nil {
		return nil, err
	}
	return &Cluster{Name: name, Kubeconfig: k.kubeconfig, provider: k}, nil
}

// LoadImageArchive loads the images of an archive, from `docker save` or a tar file with an OCI layout, onto all nodes.
func (c *Cluster) LoadImageArchive(ctx context.Context, archive string) error {
	if err := c.provider.LoadImageArchive(ctx, archive); err != nil {
		return fmt.Errorf("load %s into cluster %s: %w", archive, c.Name, err)
	}
	return nil
}

// HasImage reports whether every node has the named image. It returns false if that cannot be determined.
func (c *Cluster) HasImage(name string) bool {
	k, is := c.provider.(*Kind)
	if !is {
		return false
	}
	all, err := k.nodes()
	if err != nil {
		return false
	}
	var lookups errgroup.Group
	for _, n := range all {
		lookups.Go(func() error {
			_, err := nodeutils.ImageID(n, name)
			return err
		})
	}
	return lookups.Wait() == nil
}

// StartOutside starts the external client container (see Outside). It fails unless the cluster's provider is Kind.
func (c *Cluster) StartOutside(ctx context.Context, program string) (*Outside, error) {
	k, is := c.provider.(*Kind)
	if !is {
		return nil, fmt.Errorf("cluster %s is not a kind cluster", c.Name)
	}
	return k.StartOutside(ctx, program)
}

// ByHand returns the shell command with which a user can delete the cluster, or "" if it is not known.
func (c *Cluster) ByHand() string {
	switch p := c.provider.(type) {
	case *Kind:
		return "kind delete cluster --name " + c.Name
	case *Command:
		return p.ByHand()
	}
	return ""
}

// ExportLogs writes the provider's logs into the given directory. For kind, these are the logs of the kubelets, containers and journals.
func (c *Cluster) ExportLogs(ctx context.Context, folder string) error {
	ctx, cancel := context.WithTimeout(ctx, exportTimeout)
	defer cancel()
	return c.provider.ExportLogs(ctx, folder)
}

// Delete removes the cluster.
func (c *Cluster) Delete(ctx context.Context) error {
	within := destroyTimeout
	if _, is := c.provider.(*Command); is {
		within = teardownTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	if err := c.provider.Destroy(ctx); err != nil {
		return fmt.Errorf("delete cluster %s: %w", c.Name, err)
	}
	return nil
}
