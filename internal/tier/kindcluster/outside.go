package kindcluster

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"sigs.k8s.io/kind/pkg/cluster/nodes"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/agent"
	"github.com/service-conformance/conformance/internal/util/containerengine"
	"github.com/service-conformance/conformance/internal/util/staticbinary"
	"github.com/service-conformance/conformance/internal/util/wait"
)

// Outside is the external client: a container on the nodes' network that runs the test agent. It has one range of source addresses
// per node. Traffic from a range enters the cluster through that node, its gateway, and all nodes route the replies back through that gateway.
type Outside struct {
	// URL and Token give access to the agent. Gateways are the names of the nodes.
	URL, Token string
	Gateways   []string

	engine  containerengine.Engine
	name    string
	nodes   []gatewayNode
	nodeMTU int

	forgetUndo func()
}

// gatewayNode is a node through which external clients reach the cluster.
type gatewayNode struct {
	nodes.Node
	addresses   []netip.Addr   // the node's addresses, at most one per IP family
	clientCIDRs []netip.Prefix // the source ranges of the clients that use this gateway, one per IP family
}

// externalClientTimeout is the timeout for starting the container, and for removing it.
const externalClientTimeout = 2 * time.Minute

const externalAgentPort = 9599

// externalClientRole is the container's kind role label. With it, kind deletes the container with the cluster, but does not treat it as a node.
const externalClientRole = "conformance-outside"

// StartOutside starts the external client. program is a static Linux binary that contains the agent, such as `conformance`.
func (k *Kind) StartOutside(ctx context.Context, program string) (_ *Outside, err error) {
	all, err := k.nodes()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, externalClientTimeout)
	defer cancel()
	o := &Outside{Token: rand.Text(), engine: k.engine, name: k.name + "-outside-" + strings.ToLower(rand.Text()[:6])}
	if err := o.lookUpGatewayAddresses(all); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = fmt.Errorf("start the external client of cluster %s: %w", k.name, err)
			err = errors.Join(err, o.Remove(context.WithoutCancel(ctx)))
		}
	}()
	if o.forgetUndo, err = k.recordUndo("outside", o.name, all, o.removeRoutesScript); err != nil {
		return nil, err
	}
	if err := o.start(ctx, k.name, program); err != nil {
		return nil, err
	}
	containerIPs, address, err := o.containerEndpoints(ctx)
	if err != nil {
		return nil, err
	}
	o.URL = "http://" + address
	if err := o.addReturnRoutes(ctx, containerIPs); err != nil {
		return nil, err
	}
	return o, o.waitForAgent(ctx)
}

func (o *Outside) lookUpGatewayAddresses(all []nodes.Node) error {
	o.nodes, o.Gateways = make([]gatewayNode, len(all)), make([]string, len(all))
	var lookups errgroup.Group
	for i, n := range all {
		lookups.Go(func() error {
			addresses, err := nodeAddresses(n)
			o.nodes[i], o.Gateways[i] = gatewayNode{Node: n, addresses: addresses, clientCIDRs: clientRanges(i)}, n.String()
			return err
		})
	}
	return lookups.Wait()
}

// clientRanges returns the ranges of the clients whose gateway is node i. They are reserved for benchmarks (RFC 2544) and documentation (RFC
// 3849), so no real host has them.
func clientRanges(i int) []netip.Prefix {
	v6 := netip.MustParseAddr("2001:db8:52::").As16()
	v6[7] = byte(i)
	return []netip.Prefix{netip.PrefixFrom(netip.AddrFrom4([4]byte{198, 18, byte(i), 0}), 24), netip.PrefixFrom(netip.AddrFrom16(v6), 64)}
}

// clientAddresses returns the addresses that clients use in each range.
func clientAddresses(ranges []netip.Prefix) []netip.Addr {
	var out []netip.Addr
	for _, r := range ranges {
		a := r.Addr()
		for range candidate.ClientAddresses {
			a = a.Next()
			out = append(out, a)
		}
	}
	return out
}

// lowMTUClientAddress returns the one address of a client range that is reached through a route with a low MTU.
func lowMTUClientAddress(clients netip.Prefix) netip.Prefix {
	a := clientAddresses([]netip.Prefix{clients})[candidate.NarrowAddress]
	return netip.PrefixFrom(a, a.BitLen())
}

// start starts the container from the node image, which has the ip command.
func (o *Outside) start(ctx context.Context, cluster, program string) error {
	firstNode := o.nodes[0].String()
	inspected, err := o.engine.Run(ctx, "inspect", "--format", "{{.Image}} {{range $name, $_ := .NetworkSettings.Networks}}{{$name}} {{end}}", firstNode)
	if err != nil {
		return err
	}
	image, network, _ := strings.Cut(inspected, " ")
	networks := strings.Fields(network)
	if len(networks) != 1 {
		return fmt.Errorf("node %s must be attached to exactly one network, but has %q", firstNode, networks)
	}
	mtu, err := runOnNodes(ctx, o.clusterNodes()[:1], func(int) string { return readMTUCommand + " || true" })
	if err != nil {
		return err
	}
	o.nodeMTU, _ = strconv.Atoi(strings.TrimSpace(mtu[0])) // stays 0 if a CNI plugin has renamed eth0
	config := agent.Config{TokenDigest: agent.TokenDigest(o.Token), Pod: candidate.PodName{Namespace: "outside", Name: o.name}, Control: externalAgentPort, Outside: map[string][]netip.Addr{}}
	for _, n := range o.nodes {
		config.Outside[n.String()] = clientAddresses(n.clientCIDRs)
	}
	variable, err := json.Marshal(config)
	if err != nil {
		return err
	}
	args := []string{
		"create", "--name", o.name, "--hostname", o.name, "--network", networks[0],
		"--label", "io.x-k8s.kind.cluster=" + cluster, "--label", "io.x-k8s.kind.role=" + externalClientRole,
		"--cap-add", "NET_ADMIN", "--cap-add", "NET_RAW", // Podman does not grant raw sockets by default
		"--env", agent.ConfigVariable + "=" + string(variable), "--publish", fmt.Sprintf("127.0.0.1::%d/tcp", externalAgentPort),
	}
	if slices.ContainsFunc(o.nodes[0].addresses, netip.Addr.Is6) {
		args = append(args, "--sysctl", "net.ipv6.conf.all.disable_ipv6=0")
	}
	if _, err := o.engine.Run(ctx, append(args, "--entrypoint", "/bin/sh", image, "-ec", o.entrypointScript())...); err != nil {
		return err
	}
	if err := o.copyAgent(ctx, program); err != nil {
		return err
	}
	_, err = o.engine.Run(ctx, "start", o.name)
	return err
}

// copyAgent puts the program into the container. Docker gets the program as a stream, because Docker's snap package cannot read our temporary directory.
func (o *Outside) copyAgent(ctx context.Context, program string) error {
	if o.engine != containerengine.Docker {
		_, err := o.engine.Run(ctx, "cp", program, o.name+":/conformance")
		return err
	}
	archive := staticbinary.Tar(program, "conformance")
	defer archive.Close()
	cmd := o.engine.Command(ctx, "cp", "-", o.name+":/")
	cmd.Stdin = archive
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s cp: %w: %s", o.engine, err, strings.TrimSpace(string(out)))
	}
	return nil
}

// containerEndpoints returns the container's addresses on the nodes' network, and the "host:port" at which its agent is published.
func (o *Outside) containerEndpoints(ctx context.Context) (containerIPs []netip.Addr, agent string, err error) {
	text, err := o.engine.Run(ctx, "inspect", "--format", "{{json .NetworkSettings}}", o.name)
	if err != nil {
		return nil, "", err
	}
	var settings struct {
		Ports    map[string][]struct{ HostPort string }
		Networks map[string]struct{ IPAddress, GlobalIPv6Address netip.Addr }
	}
	if err := json.Unmarshal([]byte(text), &settings); err != nil {
		return nil, "", fmt.Errorf("parse the network settings of the container: %w", err)
	}
	published := settings.Ports[fmt.Sprintf("%d/tcp", externalAgentPort)]
	if len(published) == 0 {
		return nil, "", errors.New("the container has exited, or its port is not published")
	}
	for _, n := range settings.Networks {
		containerIPs = append(containerIPs, n.IPAddress, n.GlobalIPv6Address)
	}
	return slices.DeleteFunc(containerIPs, func(a netip.Addr) bool { return !a.IsValid() }), net.JoinHostPort("127.0.0.1", published[0].HostPort), nil
}

// disableChecksumOffloadScript makes the client's packets arrive with their checksums, as they do from another machine. A veth pair leaves
// them uncomputed, and the kernel discards the ICMP error that an eBPF proxy makes by truncating such a TCP packet. kind's images have ethtool.
const disableChecksumOffloadScript = "ethtool -K eth0 tx off >/dev/null || true\n"

// entrypointScript returns the container's script. It adds the client addresses, routes each through its gateway node, and starts the agent.
func (o *Outside) entrypointScript() string {
	var s strings.Builder
	s.WriteString(disableChecksumOffloadScript)
	if o.nodeMTU == ethernetMTU {
		s.WriteString(lowerMTUScript())
	}
	for i, n := range o.nodes {
		for _, a := range n.addresses {
			for _, client := range clientAddresses([]netip.Prefix{n.clientCIDRInFamilyOf(a)}) {
				fmt.Fprintf(&s, "ip address add %s dev lo\n", netip.PrefixFrom(client, client.BitLen()))
			}
			fmt.Fprintf(&s, "ip %s route add default via %s table %d\n", ipFamilyFlag(a), a, 100+i)
			fmt.Fprintf(&s, "ip %s rule add from %s lookup %d\n", ipFamilyFlag(a), n.clientCIDRInFamilyOf(a), 100+i)
		}
	}
	return s.String() + "exec /conformance agent\n"
}

func ipFamilyFlag(a netip.Addr) string {
	if a.Is4() {
		return "-4"
	}
	return "-6"
}

func (n *gatewayNode) clientCIDRInFamilyOf(a netip.Addr) netip.Prefix {
	return n.clientCIDRs[slices.IndexFunc(n.clientCIDRs, func(p netip.Prefix) bool { return p.Addr().Is4() == a.Is4() })]
}

// addReturnRoutes adds routes from every node to each client range. The range's gateway node routes it to the
// container's address in containerIPs, and all other nodes route the range to that gateway.
func (o *Outside) addReturnRoutes(ctx context.Context, containerIPs []netip.Addr) error {
	scripts := make([]strings.Builder, len(o.nodes))
	for g, gateway := range o.nodes {
		for _, address := range gateway.addresses {
			for i := range o.nodes {
				by := address
				if i == g {
					k := slices.IndexFunc(containerIPs, func(a netip.Addr) bool { return a.Is4() == address.Is4() })
					if k < 0 {
						return fmt.Errorf("the container has no address in the IP family of %s", address)
					}
					by = containerIPs[k]
				}
				clients := gateway.clientCIDRInFamilyOf(address)
				fmt.Fprintf(&scripts[i], "ip %s route replace %s via %s\n", ipFamilyFlag(by), clients, by)
				if i == g {
					fmt.Fprintf(&scripts[i], "ip %s route replace %s via %s mtu %d\n", ipFamilyFlag(by), lowMTUClientAddress(clients), by, candidate.NarrowMTU)
				}
			}
		}
	}
	if _, err := runOnNodes(ctx, o.clusterNodes(), func(i int) string { return scripts[i].String() }); err != nil {
		return fmt.Errorf("add routes to the external clients: %w", err)
	}
	return nil
}

func (o *Outside) clusterNodes() (all []nodes.Node) {
	for _, n := range o.nodes {
		all = append(all, n.Node)
	}
	return all
}

func (o *Outside) waitForAgent(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, o.URL+agent.PathLivez, nil)
		if err != nil {
			return err
		}
		response, err := http.DefaultClient.Do(request)
		if err == nil {
			response.Body.Close()
			if response.StatusCode == http.StatusOK {
				return nil
			}
			err = errors.New(response.Status)
		}
		if wait.Sleep(ctx, pollInterval) != nil {
			output, _ := o.engine.Run(context.WithoutCancel(ctx), "logs", "--tail", "5", o.name)
			return fmt.Errorf("the agent is not responding: %w: %s", err, output)
		}
	}
}

// Remove removes the container and the routes to it. A missing container is not an error.
func (o *Outside) Remove(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, externalClientTimeout)
	defer cancel()
	var routes sync.WaitGroup
	routes.Go(func() {
		_, _ = runOnNodes(ctx, o.clusterNodes(), o.removeRoutesScript) // the nodes may already be deleted
	})
	_, err := o.engine.Run(ctx, "rm", "--force", "--volumes", o.name)
	routes.Wait()
	if err == nil && o.forgetUndo != nil {
		o.forgetUndo()
	}
	return err
}

// removeRoutesScript returns the script that undoes addReturnRoutes. It is the same for every node.
func (o *Outside) removeRoutesScript(int) string {
	var script strings.Builder
	for _, gateway := range o.nodes {
		for _, a := range gateway.addresses {
			clients := gateway.clientCIDRInFamilyOf(a)
			fmt.Fprintf(&script, "ip %s route delete %s || true\nip %s route delete %s || true\n", ipFamilyFlag(a), clients, ipFamilyFlag(a), lowMTUClientAddress(clients))
		}
	}
	return script.String()
}
