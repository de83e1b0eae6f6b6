package cli

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/tier/agent"
	"github.com/service-conformance/conformance/internal/tier/cluster"
	"github.com/service-conformance/conformance/internal/tier/cluster/outside"
	"github.com/service-conformance/conformance/internal/util/kubeconfig"
)

type outsideFlags struct {
	source                    kubeconfig.Source
	cidrs, nodes              []string
	outputPath, listenAddress string
}

func newOutside() *cobra.Command {
	f := &outsideFlags{}
	cmd := &cobra.Command{
		Use:   "outside {--listen ADDRESS:PORT | --client-cidr CIDR}",
		Short: "make this machine the external client of a cluster, for run --outside",
		Long: `Make this Linux machine the external client of a cluster, until it is interrupted. It must not be a node. The command starts
an agent with a new token, and writes the file for --outside, which it removes on exit. It changes nothing in the cluster.

With --listen alone, it needs neither root nor a kubeconfig, and must only reach the node ports. That is enough for a certificate.

With --client-cidr, it also tests external IPs and many clients. Run it as root on the subnet of the nodes. It lists the Nodes,
adds 32 addresses for each, and routes their traffic through that node. On exit it removes the addresses and the routes.`,
		Example: `  conformance outside --listen 127.0.0.1:9599   # and reach it with ssh -L 9599:127.0.0.1:9599
  conformance outside --kubeconfig kubeconfig --client-cidr 192.0.2.128/25 --out outside.yaml`,
		Args: rejectArguments,
		RunE: func(cmd *cobra.Command, _ []string) error { return f.run(cmd.Context(), cmd.OutOrStdout()) },
	}
	cmd.Flags().StringVar(&f.source.Files, "kubeconfig", "", "kubeconfig file (default: $KUBECONFIG or ~/.kube/config)")
	cmd.Flags().StringVar(&f.source.Context, "context", "", "kubeconfig context (default: the current context)")
	cmd.Flags().StringSliceVar(&f.cidrs, "client-cidr", nil, "addresses in the subnet of the nodes that nothing else uses; one CIDR for each IP family of the nodes")
	cmd.Flags().StringSliceVar(&f.nodes, "node", nil, "nodes to use as gateways (default all)")
	cmd.Flags().StringVar(&f.outputPath, "out", "outside.yaml", "file to write, which must not exist")
	cmd.Flags().StringVar(&f.listenAddress, "listen", "", "IP `address:port` at which the run reaches the agent (default: this machine's address on the subnet, and a free port)")
	return cmd
}

func (f *outsideFlags) run(ctx context.Context, out io.Writer) (err error) {
	var listen netip.AddrPort
	if f.listenAddress != "" {
		if listen, err = netip.ParseAddrPort(f.listenAddress); err != nil || listen.Addr().IsUnspecified() {
			return usage("--listen %s: specify one IP address of this machine and a port, such as 127.0.0.1:9599", f.listenAddress)
		}
	}
	if err := checkNewFile(f.outputPath); err != nil {
		return usage("--out: %w", err)
	}
	if listen.IsValid() && len(f.cidrs) == 0 {
		return f.serve(ctx, out, listen, nil)
	}
	plan, err := f.planClientRoutes(ctx)
	if err != nil {
		return err
	}
	signalHandler.setLeftoverWarning("addresses and routes on " + plan.Name)
	undo, err := plan.Apply()
	if err != nil {
		return &exitError{report.ExitUnknown, err}
	}
	defer func() {
		if left := undo(); left != nil {
			err = harnessError("%w", errors.Join(err, left))
		}
	}()
	fmt.Fprintf(out, "external client for %d nodes on %s\n", len(plan.Clients()), plan.Name)
	return f.serve(ctx, out, cmp.Or(listen, netip.AddrPortFrom(plan.Address(), 0)), plan.Clients())
}

// serve runs the agent on listenAddr. clients maps each node to the source addresses routed through it. If clients is nil, the agent
// sends from this machine's own address.
func (f *outsideFlags) serve(ctx context.Context, out io.Writer, listenAddr netip.AddrPort, clients map[string][]netip.Addr) error {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", listenAddr.String())
	if err != nil {
		return &exitError{report.ExitUnknown, fmt.Errorf("--listen: %w", err)}
	}
	defer listener.Close()
	file := cluster.Outside{URL: "http://" + listener.Addr().String(), Token: rand.Text(), Gateways: slices.Sorted(maps.Keys(clients)), Direct: clients == nil}
	if err := writeOutsideFile(f.outputPath, &file); err != nil {
		return usage("--out: %w", err)
	}
	defer os.Remove(f.outputPath)
	fmt.Fprintf(out, "the agent is at %s\npass --outside %s to run or certify; press Ctrl-C to stop\n", file.URL, f.outputPath)
	config := agent.Config{TokenDigest: agent.TokenDigest(file.Token), Pod: candidate.PodName{Namespace: "outside", Name: "client"}, Outside: clients}
	if err := agent.Serve(ctx, config, listener); err != nil {
		return harnessError("%w", err)
	}
	return nil
}

func (f *outsideFlags) planClientRoutes(ctx context.Context) (*outside.Plan, error) {
	var cidrs []netip.Prefix
	for _, text := range f.cidrs {
		cidr, err := netip.ParsePrefix(text)
		if err != nil {
			return nil, usage("--client-cidr %s: specify a CIDR, such as 192.0.2.128/25", text)
		}
		cidrs = append(cidrs, cidr)
	}
	f.source.Files = cmp.Or(f.source.Files, kubeconfig.Default())
	if f.source.Files == "" {
		return nil, usage("no kubeconfig found; use --kubeconfig")
	}
	config, _, err := f.source.Load()
	if err != nil {
		return nil, usage("%w", err)
	}
	client, err := apiclient.New(config)
	if err != nil {
		return nil, usage("%w", err)
	}
	nodes, err := client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, &exitError{report.ExitUnknown, fmt.Errorf("list the nodes: %w", err)}
	}
	interfaces, err := outside.Interfaces()
	if err != nil {
		return nil, harnessError("list the network interfaces: %w", err)
	}
	plan, err := outside.NewPlan(nodes.Items, f.nodes, cidrs, interfaces)
	if err != nil {
		return nil, usage("%w", err)
	}
	return plan, nil
}

// writeOutsideFile writes the --outside file, readable only by its owner because it holds a token. Under sudo, the user who ran sudo owns the file.
func writeOutsideFile(path string, o *cluster.Outside) error {
	text, err := yaml.Marshal(o)
	if err == nil {
		err = writeNewFile(path, text, 0o600)
	}
	if uid, notSudo := strconv.Atoi(os.Getenv("SUDO_UID")); err == nil && notSudo == nil {
		_ = os.Lchown(path, uid, -1) // if this fails, root can still read the file
	}
	return err
}
