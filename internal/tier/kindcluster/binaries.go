package kindcluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"
	"sigs.k8s.io/kind/pkg/cluster/nodes"
	"sigs.k8s.io/kind/pkg/cluster/nodeutils"

	"github.com/service-conformance/conformance/internal/tier/kindcluster/nodebinaries"
	"github.com/service-conformance/conformance/internal/tier/kindcluster/nodeprocess"
	"github.com/service-conformance/conformance/internal/util/kubeversion"
)

func (k *Kind) nodesForComponent(component string) ([]nodes.Node, error) {
	all, err := k.nodes()
	if err != nil || component == nodebinaries.Proxy {
		return all, err
	}
	return nodeutils.ControlPlaneNodes(all)
}

// installBinaries puts each binary on the nodes that will run it.
func (k *Kind) installBinaries(ctx context.Context, binaries []nodebinaries.Binary) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	var installing errgroup.Group
	for _, b := range binaries {
		all, err := k.nodesForComponent(b.Name)
		if err != nil {
			return err
		}
		for _, n := range all {
			installing.Go(func() error { return b.Install(ctx, n) })
		}
	}
	return installing.Wait()
}

// runningDigests returns the digest of a component's running binary on each node, or "" for a node that does not run it.
func runningDigests(ctx context.Context, all []nodes.Node, component string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, nodeScriptTimeout)
	defer cancel()
	return runOnNodes(ctx, all, func(int) string {
		return nodeprocess.FindPID + `pid=$(find_pid ` + component + `)
if test -n "$pid" && sum=$(sha256sum /proc/$pid/exe); then printf sha256:%.64s "$sum"; fi`
	})
}

// verifyBinaries returns an error unless each binary is running on every node that should run its component.
func (k *Kind) verifyBinaries(ctx context.Context, binaries []nodebinaries.Binary) error {
	for _, b := range binaries {
		all, err := k.nodesForComponent(b.Name)
		if err != nil {
			return err
		}
		digests, err := runningDigests(ctx, all, b.Name)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(digests, func(d string) bool { return d != b.Digest })
		if i < 0 {
			continue
		}
		switch now, _ := nodebinaries.Digest(b.Path); {
		case now != b.Digest:
			return fmt.Errorf("%s changed during the run; run again", b.Path)
		case digests[i] == "":
			return fmt.Errorf("%s is not running on node %s: it has exited, or --kind-setup has removed it", b.Path, all[i])
		}
		return fmt.Errorf("node %s runs a different %s than %s; make sure that neither --kind-setup nor a kubeadm patch replaces it", all[i], b.Name, b.Path)
	}
	return nil
}

// BinaryDigests returns, by component, the digests of the kube-apiserver, kube-controller-manager and kube-proxy processes of a kind cluster.
func BinaryDigests(ctx context.Context, cluster string) (map[string][]string, error) {
	k, found := NewKind(cluster, ""), map[string][]string{}
	var hashing errgroup.Group
	var mu sync.Mutex
	for _, component := range []string{nodebinaries.APIServer, nodebinaries.ControllerManager, nodebinaries.Proxy} {
		all, err := k.nodesForComponent(component)
		hashing.Go(func() error {
			if err != nil {
				return err
			}
			digests, err := runningDigests(ctx, all, component)
			mu.Lock()
			defer mu.Unlock()
			found[component] = slices.DeleteFunc(digests, func(d string) bool { return d == "" })
			return err
		})
	}
	if err := hashing.Wait(); err != nil {
		return nil, err
	}
	return found, nil
}

// checkSameAPIServers returns an error if control-plane nodes with the same Kubernetes version run different API
// server binaries, because it would be unclear which binary is under test.
func checkSameAPIServers(ctx context.Context, planes []nodes.Node) error {
	if len(planes) == 1 {
		return nil
	}
	digests, err := runningDigests(ctx, planes, nodebinaries.APIServer)
	if err != nil {
		return err
	}
	versions, err := runOnNodes(ctx, planes, func(int) string { return "cat /kind/version" })
	if err != nil {
		return err
	}
	for i, version := range versions {
		if first := slices.Index(versions, version); digests[i] != digests[first] {
			return fmt.Errorf("nodes %s and %s are both of Kubernetes %s, but run different API servers; install yours on every control-plane node", planes[first], planes[i], strings.TrimSpace(version))
		}
	}
	return nil
}

// ProxyVersion returns the version that the running kube-proxy of a kind cluster reports, or "". Its image's tag is wrong if the binary was replaced.
func ProxyVersion(ctx context.Context, cluster string) string {
	ctx, cancel := context.WithTimeout(ctx, nodeScriptTimeout)
	defer cancel()
	all, _ := NewKind(cluster, "").nodesForComponent(nodebinaries.APIServer) // an error leaves the version unknown
	printed, _ := runOnNodes(ctx, all, func(int) string {
		return nodeprocess.FindPID + `pid=$(find_pid ` + nodebinaries.Proxy + `)
if test -n "$pid"; then /proc/$pid/exe --version; fi`
	})
	if version := strings.TrimPrefix(strings.TrimSpace(cmp.Or(printed...)), "Kubernetes "); kubeversion.IsRelease(version) {
		return version
	}
	return ""
}
