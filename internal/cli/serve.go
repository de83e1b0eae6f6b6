package cli

import (
	"crypto/rand"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/apiserver"
)

func newServe() *cobra.Command {
	var (
		cidrs               []string
		address, kubeconfig string
		nodePorts           string
		faults, variants    []string
	)
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "serve the reference API server on a loopback port, until interrupted",
		Example: `  conformance serve --kubeconfig kc &
  kubectl --kubeconfig kc create service clusterip web --tcp=80`,
		Args: rejectArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if kubeconfig == "" {
				return usage("--kubeconfig must not be empty")
			}
			if len(cidrs) > 1 {
				return usage("--service-cidr was given %d times but is accepted once; for dual-stack, separate the IPv4 and IPv6 CIDRs with a comma", len(cidrs))
			}
			ranges, err := spec.ParseUsableServiceCIDRs(cidrs[0])
			if err != nil {
				return usage("--service-cidr %s: %w", cidrs[0], err)
			}
			if err := apiserver.MayWriteKubeconfig(kubeconfig); err != nil {
				return usage("%w", err)
			}
			ports, err := spec.ParsePortRange(nodePorts)
			if err != nil {
				return usage("--node-port-range: %w", err)
			}
			set, err := parseFaults(faults)
			if err != nil {
				return err
			}
			enabled, err := parseVariants(variants)
			if err != nil {
				return err
			}
			server, err := apiserver.New(apiserver.Options{ServiceCIDRs: ranges, NodePorts: ports, Address: address, TLS: true, Token: rand.Text(), Faults: set, Variants: enabled})
			if err != nil {
				return usage("%w", err)
			}
			if err := server.Start(); err != nil {
				return usage("%w", err)
			}
			defer server.Close()
			if err := server.WriteKubeconfig(kubeconfig); err != nil {
				return usage("%w", err)
			}
			fmt.Fprintf(cmd.OutOrStdout(), "serving %s at %s\n  kubectl --kubeconfig %s get services\n", strings.ReplaceAll(cidrs[0], ",", " and "), server.URL(), kubeconfig)
			<-cmd.Context().Done()
			return nil
		},
	}
	flags := cmd.Flags()
	flags.StringArrayVar(&cidrs, "service-cidr", []string{spec.DefaultServiceCIDRs[:1].String()}, "Service CIDR, or a comma-separated pair for dual-stack")
	flags.StringVar(&nodePorts, "node-port-range", spec.DefaultNodePorts.String(), "range of node ports")
	flags.StringVar(&address, "address", "127.0.0.1:0", "address to listen on")
	flags.StringVar(&kubeconfig, "kubeconfig", "conformance.kubeconfig", "path of the kubeconfig to write once the server is ready")
	flags.StringSliceVar(&faults, "fault", nil, "faults (deliberate bugs) to inject; see 'conformance selftest --list'")
	flags.StringSliceVar(&variants, "variant", nil, variantFlagHelp)
	return cmd
}
