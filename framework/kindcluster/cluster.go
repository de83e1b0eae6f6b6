// Package kindcluster creates and deletes clusters with chosen Service CIDRs, with kind or with another Provider such as a user's command.
// Start at Create. Package cluster then tests the result through its kubeconfig. This package also offers what needs access to kind's nodes:
// extra API servers (Servers), spare nodes (Spares) and an external client (Outside).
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

// Provider brings one cluster up and down. It has the methods of E2EClusterProviderWithImageLoader of
// sigs.k8s.io/e2e-framework/support that are used here, so that each of its providers fits. Kind is the one that is
// built in.
type Provider interface {
	// CreateWithConfig creates the cluster from a file in the provider's format, and returns the path of its kubeconfig. It returns promptly
	// when the context is canceled, and may leave a partial cluster for Destroy.
	CreateWithConfig(ctx context.Context, file string) (string, error)
	// LoadImageArchive puts the images of an archive on all nodes.
	LoadImageArchive(ctx context.Context, archive string, args ...string) error
	// ExportLogs writes the logs of the nodes and of what runs on them into a folder.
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
	readyWithin   = 5 * time.Minute
	exportWithin  = 2 * time.Minute
	destroyWithin = 2 * time.Minute
)

// Create creates a kind cluster and waits until it is ready. Its kubeconfig is written to dir. After a failure or cancellation the cluster
// is deleted, and the error says so if that fails too. After a failure, kind's logs are in the directory logs. An existing cluster of that
// name is an error, and is left alone.
func Create(ctx context.Context, o Options, dir, logs string) (*Cluster, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	k := NewKind(o.Name, kubeconfigPath(dir, o.Name))
	if o.Isolated {
		k.isolateOnCreate(ctx, &egressFilter{services: o.ServiceCIDRs, pods: o.podCIDRs(), strict: o.SetUp == "", queries: testQueries})
	}
	if o.APIOnly && !o.Lasting {
		k.progress.before(writingConfiguration, func() { k.yieldCPU(ctx) })
	}
	if o.plain() && !o.APIOnly { // the pods of a candidate have requests, and would starve the control plane in turn
		k.progress.before(writingConfiguration, func() { k.dropCPURequests(ctx) })
	}
	var mounts []v1alpha4.Mount
	if o.Isolated && !o.Lasting { // a node does not restart once a mounted file is gone
		var err error
		if mounts, err = bootMounts(ctx, k.engine, dir, o.bootFiles()); err != nil {
			return nil, fmt.Errorf("create cluster %s: %w", o.Name, err)
		}
	}
	config, err := o.config(mounts...)
	if err != nil {
		return nil, err
	}
	return createKind(ctx, k, config, 1+o.Workers+o.Spares, dir, logs, &o)
}

// CreateFromFile is like Create, for a kind configuration file. name overrides the name in the file.
func CreateFromFile(ctx context.Context, name, file, dir, logs string) (*Cluster, error) {
	config, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read the configuration of cluster %s: %w", name, err)
	}
	var parsed v1alpha4.Cluster
	if err := yaml.Unmarshal(config, &parsed); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return createKind(ctx, NewKind(name, kubeconfigPath(dir, name)), config, max(1, len(parsed.Nodes)), dir, logs, &Options{})
}

func createKind(ctx context.Context, k *Kind, config []byte, nodes int, dir, logs string, o *Options) (*Cluster, error) {
	name := k.name
	// This must come first: if this process is killed, the next one deletes every cluster that has a configuration file here.
	existing, err := k.clusters()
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
	var notPrepared error // kind cannot be stopped from a hook
	k.progress.before(writingConfiguration, func() {
		if notPrepared = k.installBinaries(ctx, o.Binaries); notPrepared == nil && !o.APIOnly {
			notPrepared = k.onAllNodes(ctx, lowerMTU())
		}
	})
	install := func(ctx context.Context, kubeconfig string) error {
		if notPrepared != nil || o.SetUp == "" {
			return notPrepared
		}
		// A proxy may reload its data path when a node gains an address, as Cilium does.
		if err := k.onAllNodes(ctx, witnessScript()); err != nil {
			return err
		}
		return k.changingStaticPods(ctx, func() error { return setUp(ctx, o.SetUp, name, kubeconfig, logs) })
	}
	return create(ctx, k, name, file, logs, install, func(ctx context.Context, kubeconfig string) error {
		if err := readyWithNodes(nodes)(ctx, kubeconfig); err != nil {
			return err
		}
		return k.verifyBinaries(ctx, o.Binaries)
	})
}

// CreateWith is like Create, for another provider and a file in its format that describes this many nodes. The providers of
// sigs.k8s.io/e2e-framework that can load images implement Provider. Pass the result's kubeconfig to cluster.Open:
//
//	p := k3d.NewCluster(name)
//	p.SetDefaults()
//	c, err := kindcluster.CreateWith(ctx, p, name, "k3d.yaml", 3, "logs")
func CreateWith(ctx context.Context, p Provider, name, config string, nodes int, logs string) (*Cluster, error) {
	return create(ctx, p, name, config, logs, nil, readyWithNodes(nodes))
}

// readyWithNodes returns a function that waits until a cluster of this many nodes is ready.
func readyWithNodes(nodes int) func(ctx context.Context, kubeconfig string) error {
	return func(ctx context.Context, kubeconfig string) error {
		if err := waitReady(ctx, kubeconfig, nodes); err != nil {
			return fmt.Errorf("%w%s", err, inotifyHint(inotifyInstances()))
		}
		return reapplyZoneLabels(ctx, kubeconfig)
	}
}

func kubeconfigPath(dir, name string) string { return filepath.Join(dir, name+".kubeconfig") }

// create creates a cluster, calls install unless it is nil, and then calls ready. Only ready counts against readyWithin.
func create(ctx context.Context, p Provider, name, config, logs string, install, ready func(ctx context.Context, kubeconfig string) error) (*Cluster, error) {
	kubeconfig, err := p.CreateWithConfig(ctx, config)
	if err == nil && install != nil {
		err = install(ctx, kubeconfig)
	}
	if err == nil {
		waiting, cancel := context.WithTimeout(ctx, readyWithin)
		err = ready(waiting, kubeconfig)
		cancel()
	}
	if err == nil {
		return &Cluster{Name: name, Kubeconfig: kubeconfig, provider: p}, nil
	}
	err = fmt.Errorf("create cluster %s: %w", name, err)
	cluster := &Cluster{Name: name, provider: p}
	if ctx.Err() == nil {
		if exportErr := cluster.ExportLogs(ctx, logs); exportErr != nil {
			err = fmt.Errorf("%w; its logs could not be exported: %w", err, exportErr)
		} else {
			err = fmt.Errorf("%w; its logs are in %s", err, logs)
		}
	}
	deleteErr := cluster.Delete(context.WithoutCancel(ctx))
	if ctx.Err() != nil && deleteErr != nil { // the caller already knows of the cancellation
		return nil, deleteErr
	}
	return nil, errors.Join(err, deleteErr)
}

// Existing returns a kind cluster that already exists. Its kubeconfig is written to dir.
func Existing(name, dir string) (*Cluster, error) {
	k := NewKind(name, kubeconfigPath(dir, name))
	if err := k.find(); err != nil {
		return nil, err
	}
	return &Cluster{Name: name, Kubeconfig: k.kubeconfig, provider: k}, nil
}

// LoadImageArchive puts the images of an archive, as `docker save` or an OCI layout in a tar file, on all nodes.
func (c *Cluster) LoadImageArchive(ctx context.Context, archive string) error {
	if err := c.provider.LoadImageArchive(ctx, archive); err != nil {
		return fmt.Errorf("load %s into cluster %s: %w", archive, c.Name, err)
	}
	return nil
}

// HasImage reports whether every node has an image. It returns false if that cannot be determined.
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

// StartOutside starts clients outside of the cluster; its provider must be kind.
func (c *Cluster) StartOutside(ctx context.Context, program string) (*Outside, error) {
	k, is := c.provider.(*Kind)
	if !is {
		return nil, fmt.Errorf("cluster %s is not a kind cluster", c.Name)
	}
	return k.StartOutside(ctx, program)
}

// ByHand returns the command that deletes the cluster, or "" if it is not known.
func (c *Cluster) ByHand() string {
	switch p := c.provider.(type) {
	case *Kind:
		return "kind delete cluster --name " + c.Name
	case *Command:
		return p.ByHand()
	}
	return ""
}

// ExportLogs writes what kind collects of the nodes (kubelet, containers, journal) into a folder.
func (c *Cluster) ExportLogs(ctx context.Context, folder string) error {
	ctx, cancel := context.WithTimeout(ctx, exportWithin)
	defer cancel()
	return c.provider.ExportLogs(ctx, folder)
}

// Delete removes the cluster.
func (c *Cluster) Delete(ctx context.Context) error {
	within := destroyWithin
	if _, is := c.provider.(*Command); is {
		within = teardownWithin
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	if err := c.provider.Destroy(ctx); err != nil {
		return fmt.Errorf("delete cluster %s: %w", c.Name, err)
	}
	return nil
}
