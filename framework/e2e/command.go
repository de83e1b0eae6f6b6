package e2e

import (
	"context"
	"errors"

	"sigs.k8s.io/e2e-framework/support"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/cluster"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
)

// Command is a cluster provider that runs the user's commands to create and delete a cluster, like --cluster-command
// and --cluster-teardown-command. It is not safe for concurrent use.
type Command struct {
	baseProvider
	command   kindcluster.Command
	optionErr error // an unsupported option, which Create reports
}

var _ support.E2EClusterProvider = (*Command)(nil)

// NewCommand returns a provider that runs c.Create and c.Teardown. Without a Teardown, Destroy removes only the kubeconfig.
// Call WithName if c.Name is empty. If c.ServiceCIDR is set, Create verifies that the cluster uses it. c.Folder is not used.
func NewCommand(c kindcluster.Command) *Command {
	return &Command{baseProvider: baseProvider{name: c.Name}, command: c}
}

// WithName sets the value of {name} in the commands.
func (c *Command) WithName(name string) support.E2EClusterProvider {
	c.name = name
	return c
}

// WithVersion makes Create fail, because the command chooses the version.
func (c *Command) WithVersion(version string) support.E2EClusterProvider {
	c.optionErr = errors.New("cannot request Kubernetes " + version + ": the cluster command chooses the version; remove WithVersion")
	return c
}

// WithPath does nothing, because the command names its own programs.
func (c *Command) WithPath(string) support.E2EClusterProvider { return c }

// WithOpts calls each of the functions with the provider.
func (c *Command) WithOpts(opts ...support.ClusterOpts) support.E2EClusterProvider {
	for _, o := range opts {
		o(c)
	}
	return c
}

// SetDefaults does nothing, because there are no defaults.
func (c *Command) SetDefaults() support.E2EClusterProvider { return c }

// Create runs the create command, and returns the path of the kubeconfig once every node is ready. If that fails or ctx ends, Create runs the
// teardown, and the error says where the logs are. It also fails if args is not empty, or if the cluster has the wrong Service CIDR.
func (c *Command) Create(ctx context.Context, args ...string) (string, error) {
	if err := errors.Join(c.optionErr, rejectArguments("a cluster command", args)); err != nil {
		return "", err
	}
	return c.create(func(dir, logs string) (runningCluster, string, error) {
		command := c.command
		command.Name, command.Folder = c.name, dir
		created, err := kindcluster.CreateByCommand(ctx, command, logs, c.checkServiceCIDR)
		if err != nil {
			return nil, "", err
		}
		return created, created.Kubeconfig, nil
	})
}

// CreateWithConfig calls Create. file must be empty, because the command holds all the configuration.
func (c *Command) CreateWithConfig(ctx context.Context, file string) (string, error) {
	if file != "" {
		return "", errors.New("a cluster command does not accept a configuration file (got " + file + "); use Create")
	}
	return c.Create(ctx)
}

func (c *Command) checkServiceCIDR(ctx context.Context, kubeconfig string) error {
	if c.command.ServiceCIDR == "" {
		return nil
	}
	ranges, err := spec.ParseServiceCIDRs(c.command.ServiceCIDR)
	if err == nil {
		_, err = cluster.Open(ctx, cluster.Options{Kubeconfig: kubeconfig, ServiceCIDRs: ranges})
	}
	return err
}
