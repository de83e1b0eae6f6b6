package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"sigs.k8s.io/e2e-framework/support"

	"github.com/service-conformance/conformance/internal/tier/kindcluster"
)

// Kind is a cluster provider that creates kind clusters in the same way as --tier kind. It uses kind as a library, so
// the kind program need not be installed. It leaves the user's kubeconfig alone, and is not safe for concurrent use.
type Kind struct {
	baseProvider
	options kindcluster.Options

	// createCluster creates the cluster from the options, or from a kind configuration file if file is not empty. Tests replace it.
	createCluster func(ctx context.Context, o kindcluster.Options, file, dir, logs string) (runningCluster, string, error)
}

// These interfaces let Kind be used with every function of e2e-framework's envfuncs, and with kindcluster.CreateWith.
var (
	_ support.E2EClusterProvider                = (*Kind)(nil)
	_ support.E2EClusterProviderWithImageLoader = (*Kind)(nil)
	_ kindcluster.Provider                      = (*Kind)(nil)
)

// NewKind returns a provider of a cluster with these options. Call WithName if o.Name is empty.
func NewKind(o kindcluster.Options) *Kind {
	return &Kind{baseProvider: baseProvider{name: o.Name}, options: o, createCluster: createKindCluster}
}

func createKindCluster(ctx context.Context, o kindcluster.Options, file, dir, logs string) (runningCluster, string, error) {
	var c *kindcluster.Cluster
	var err error
	if file != "" {
		c, err = kindcluster.CreateFromFile(ctx, o.Name, file, dir, logs)
	} else {
		c, err = kindcluster.Create(ctx, o, dir, logs)
	}
	if err != nil {
		return nil, "", err
	}
	return c, c.Kubeconfig, nil
}

// WithName names the cluster, which must not exist yet.
func (k *Kind) WithName(name string) support.E2EClusterProvider {
	k.name = name
	return k
}

// WithVersion selects kind's node image for a Kubernetes version, such as v1.37.1. It does not affect CreateWithConfig with a file.
func (k *Kind) WithVersion(version string) support.E2EClusterProvider {
	k.options.NodeImage = "kindest/node:v" + strings.TrimPrefix(version, "v")
	return k
}

// WithPath does nothing, because kind is used as a library.
func (k *Kind) WithPath(string) support.E2EClusterProvider { return k }

// WithOpts calls each of the functions with the provider.
func (k *Kind) WithOpts(opts ...support.ClusterOpts) support.E2EClusterProvider {
	for _, o := range opts {
		o(k)
	}
	return k
}

var defaultServiceCIDR = netip.MustParsePrefix("10.96.0.0/16")

// SetDefaults sets kind's default Service CIDR, 10.96.0.0/16, if the options have no ServiceCIDRs.
func (k *Kind) SetDefaults() support.E2EClusterProvider {
	if len(k.options.ServiceCIDRs) == 0 {
		k.options.ServiceCIDRs = []netip.Prefix{defaultServiceCIDR}
	}
	return k
}

// Create creates the cluster, and returns the path of its kubeconfig once the nodes, the proxy and DNS are ready. If that fails or ctx ends, Create
// deletes the cluster, and the error says where the logs are. It also fails if args is not empty, or if the cluster name is in use.
func (k *Kind) Create(ctx context.Context, args ...string) (string, error) {
	if err := rejectArguments("creating a kind cluster", args); err != nil {
		return "", err
	}
	k.SetDefaults()
	return k.createFromConfigFile(ctx, "")
}

// CreateWithConfig is like Create, but uses a kind configuration file instead of the options, unless file is empty.
func (k *Kind) CreateWithConfig(ctx context.Context, file string) (string, error) {
	if file == "" {
		return k.Create(ctx)
	}
	return k.createFromConfigFile(ctx, file)
}

func (k *Kind) createFromConfigFile(ctx context.Context, file string) (string, error) {
	o := k.options
	o.Name = k.name
	return k.create(func(dir, logs string) (runningCluster, string, error) {
		return k.createCluster(ctx, o, file, dir, logs)
	})
}

// LoadImageArchive loads the images of a `docker save` archive onto all nodes. It rejects any args.
func (k *Kind) LoadImageArchive(ctx context.Context, archive string, args ...string) error {
	if err := rejectArguments("loading an archive", args); err != nil {
		return err
	}
	if err := k.requireCluster(); err != nil {
		return err
	}
	return k.cluster.LoadImageArchive(ctx, archive)
}

// containerEngines are the container engines that kind supports, in its order of preference.
var containerEngines = []string{"docker", "nerdctl", "podman"}

// LoadImage loads a local image onto all nodes, with the first of docker, nerdctl and podman that is installed. It rejects any args.
func (k *Kind) LoadImage(ctx context.Context, image string, args ...string) error {
	if err := rejectArguments("loading an image", args); err != nil {
		return err
	}
	if err := k.requireCluster(); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "conformance-image-")
	if err != nil {
		return fmt.Errorf("save image %s: %w", image, err)
	}
	defer os.RemoveAll(dir)
	archive := filepath.Join(dir, "image.tar")
	if err := saveImage(ctx, image, archive); err != nil {
		return fmt.Errorf("save image %s: %w", image, err)
	}
	return k.LoadImageArchive(ctx, archive)
}

func saveImage(ctx context.Context, image, archive string) error {
	for _, name := range containerEngines {
		engine, err := exec.LookPath(name)
		if err != nil {
			continue
		}
		output, err := exec.CommandContext(ctx, engine, "save", "--output", archive, image).CombinedOutput()
		if err != nil {
			return fmt.Errorf("%s: %w: %s", name, err, strings.TrimSpace(string(output)))
		}
		return nil
	}
	return errors.New("none of " + strings.Join(containerEngines, ", ") + " is installed")
}
