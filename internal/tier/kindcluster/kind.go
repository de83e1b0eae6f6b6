package kindcluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	kind "sigs.k8s.io/kind/pkg/cluster"
	"sigs.k8s.io/kind/pkg/cluster/nodes"
	"sigs.k8s.io/kind/pkg/cluster/nodeutils"

	"github.com/service-conformance/conformance/internal/util/containerengine"
)

// Kind is the Provider for kind. It uses the engine that KIND_EXPERIMENTAL_PROVIDER names, or the first of Docker, Podman and nerdctl that
// it finds. It never touches the user's kubeconfig.
type Kind struct {
	name         string
	kubeconfig   string
	stageLog     *stageLogger
	kindProvider *kind.Provider
	engine       containerengine.Engine
	engineErr    error  // the reason why no container engine was found
	undoDir      string // where an existing cluster keeps its undoRecords

	creationCanceled atomic.Bool
	hasEgressFilter  atomic.Bool // the nodes got an egress filter when they were created

	nodesMu     sync.Mutex
	cachedNodes []nodes.Node
}

var _ Provider = (*Kind)(nil)

// NewKind returns the provider for the named cluster. kubeconfig is the path to which its kubeconfig is written.
func NewKind(name, kubeconfig string) *Kind {
	stageLog := &stageLogger{}
	engine, err := containerengine.Detect()
	provider := kind.ProviderWithNerdctl(string(engine))
	switch engine {
	case containerengine.Docker, "":
		provider = kind.ProviderWithDocker()
	case containerengine.Podman:
		provider = kind.ProviderWithPodman()
	}
	return &Kind{name: name, kubeconfig: kubeconfig, stageLog: stageLog, kindProvider: kind.NewProvider(kind.ProviderWithLogger(stageLog), provider), engine: engine, engineErr: err}
}

// Available returns nil if kind clusters can be created on this machine, and otherwise an error that says what is missing.
func Available() error {
	_, err := NewKind("", "").listClusters()
	return err
}

func (k *Kind) listClusters() ([]string, error) {
	if k.engineErr != nil {
		return nil, k.engineErr
	}
	names, err := k.kindProvider.List()
	if err != nil {
		return nil, fmt.Errorf("cannot list kind clusters; start %s and make sure that your user may access it: %w", k.engine, withCommandOutput(err, nil))
	}
	return names, nil
}

// nodes returns the Kubernetes nodes. The result is cached, because kind runs several Docker or Podman commands to list them.
func (k *Kind) nodes() ([]nodes.Node, error) {
	k.nodesMu.Lock()
	defer k.nodesMu.Unlock()
	if len(k.cachedNodes) > 0 {
		return k.cachedNodes, nil
	}
	all, err := k.kindProvider.ListInternalNodes(k.name)
	if err != nil {
		return nil, withCommandOutput(err, nil)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("cluster %s has no nodes", k.name)
	}
	k.cachedNodes = all
	return all, nil
}

// pollInterval is the pause between attempts to delete a cluster or to reach an agent.
const pollInterval = 300 * time.Millisecond

// networkCreationLock lets one cluster at a time pull the node image and create kind's container network. With Podman, kind fails if another
// cluster creates that network at the same time.
var networkCreationLock = make(chan struct{}, 1)

// CreateWithConfig implements Provider. kind's library takes no context, so on cancellation this method keeps deleting the nodes until kind fails
// and returns.
func (k *Kind) CreateWithConfig(ctx context.Context, file string) (string, error) {
	if err := cmp.Or(ctx.Err(), k.engineErr); err != nil {
		return "", err
	}
	select {
	case networkCreationLock <- struct{}{}:
	case <-ctx.Done():
		return "", ctx.Err()
	}
	release := sync.OnceFunc(func() { <-networkCreationLock })
	defer release()
	k.stageLog.onStageStart(stagePreparingNodes, release)
	done := make(chan error, 1)
	go func() {
		// Retain the nodes after a failure, so that their logs can be exported.
		done <- k.kindProvider.Create(k.name, kind.CreateWithConfigFile(file), kind.CreateWithKubeconfigPath(k.kubeconfig), kind.CreateWithRetain(true))
	}()
	select {
	case err := <-done:
		if ctx.Err() != nil { // Ctrl-C at a terminal also kills the commands that kind runs, which causes err
			k.creationCanceled.Store(true)
			return "", ctx.Err()
		}
		return k.kubeconfig, withCommandOutput(err, k.stageLog)
	case <-ctx.Done():
	}
	k.creationCanceled.Store(true)
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for {
		_ = k.kindProvider.Delete(k.name, k.kubeconfig) // Destroy runs later and reports any deletion error
		select {
		case err := <-done:
			return "", cmp.Or(ctx.Err(), err)
		case <-ticker.C:
		}
	}
}

// LoadImageArchive implements Provider.
func (k *Kind) LoadImageArchive(ctx context.Context, archive string, _ ...string) error {
	return runCancelable(ctx, func() error {
		nodes, err := k.nodes()
		if err != nil {
			return err
		}
		failures := make(chan error, len(nodes))
		for _, n := range nodes {
			go func() {
				f, err := os.Open(archive)
				if err == nil {
					defer f.Close()
					err = withCommandOutput(nodeutils.LoadImageArchive(n, f), nil)
				}
				failures <- err
			}()
		}
		for range nodes {
			err = errors.Join(err, <-failures)
		}
		return err
	})
}

// ExportLogs implements Provider.
func (k *Kind) ExportLogs(ctx context.Context, folder string) error {
	return runCancelable(ctx, func() error { return withCommandOutput(k.kindProvider.CollectLogs(k.name, folder), nil) })
}

// requiredEmptyListings is how many times in a row the list of nodes must be empty after a canceled creation. The container engine still
// finishes earlier requests, so a node can appear late.
const requiredEmptyListings = 5

// Destroy implements Provider. It retries until no node is left, because Docker or Podman refuses to remove a container that is still being created.
func (k *Kind) Destroy(ctx context.Context) error {
	needed := 1
	if k.creationCanceled.Load() {
		needed = requiredEmptyListings
	}
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for emptyLists := 0; ; {
		left := 0
		err := runCancelable(ctx, func() error {
			deleteErr := k.kindProvider.Delete(k.name, k.kubeconfig)
			nodes, listErr := k.kindProvider.ListNodes(k.name)
			left = len(nodes)
			return withCommandOutput(cmp.Or(deleteErr, listErr), nil)
		})
		emptyLists++
		if err != nil || left > 0 {
			emptyLists = 0
		}
		if emptyLists >= needed {
			return nil
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			err = cmp.Or(err, ctx.Err())
			return fmt.Errorf("%w (try `kind delete cluster --name %s`)", err, k.name)
		}
	}
}

// exportKubeconfig verifies that the cluster exists, and writes its kubeconfig.
func (k *Kind) exportKubeconfig() error {
	names, err := k.listClusters()
	if err != nil {
		return err
	}
	if !slices.Contains(names, k.name) {
		there := "no clusters exist"
		if len(names) > 0 {
			there = "existing clusters: " + strings.Join(names, ", ")
		}
		return fmt.Errorf("kind cluster %q not found; %s", k.name, there)
	}
	text, err := k.kindProvider.KubeConfig(k.name, false)
	if err != nil {
		return fmt.Errorf("read the kubeconfig of cluster %s: %w", k.name, withCommandOutput(err, nil))
	}
	return os.WriteFile(k.kubeconfig, []byte(text), 0o600)
}

// runCancelable runs f, which takes no context, and stops waiting for it when ctx is canceled.
func runCancelable(ctx context.Context, f func() error) error {
	done := make(chan error, 1)
	go func() { done <- f() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
