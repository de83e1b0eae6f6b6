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
)

// Outside is the external client: a container on the nodes' network that runs the agent. It has a range of client addresses for each node,
// and uses that node as the gateway for them. Every node routes replies through that gateway.
type Outside struct {
	// URL and Token give access to the agent. Gateways are the names of the nodes.
	URL, Token string
	Gateways   []string

	engine containerengine.Engine
	name   string
	nodes  []outsideNode
	mtu    int // of the nodes
}

// outsideNode is a node as the gateway of clients.
type outsideNode struct {
	nodes.Node
	addresses []netip.Addr   // at most one of each family
	clients   []netip.Prefix // of each family
}

// outsideWithin limits starting the container, and removing it.
const outsideWithin = 2 * time.Minute

// outsideControl is the port of the agent in its container.
const outsideControl = 9599

// outsideRole keeps kind from treating the container as a Kubernetes node. Its cluster label makes kind delete it with the cluster.
const outsideRole = "conformance-outside"

// StartOutside starts the external client. program is a static Linux binary that contains the agent, such as `conformance`.
func (k *Kind) StartOutside(ctx context.Context, program string) (_ *Outside, err error) {
	all, err := k.nodes()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, outsideWithin)
	defer cancel()
	o := &Outside{Token: rand.Text(), engine: k.engine, name: k.name + "-outside-" + strings.ToLower(rand.Text()[:6])}
	if err := o.loadGateways(all); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = fmt.Errorf("start the external client of cluster %s: %w", k.name, err)
			err = errors.Join(err, o.Remove(context.WithoutCancel(ctx)))
		}
	}()
	if err := o.start(ctx, k.name, program); err != nil {
		return nil, err
	}
	own, address, err := o.containerEndpoints(ctx)
	if err != nil {
		return nil, err
	}
	o.URL = "http://" + address
	if err := o.route(ctx, own); err != nil {
		return nil, err
	}
	return o, o.waitForAgent(ctx)
}

// loadGateways looks up the addresses of all nodes concurrently.
func (o *Outside) loadGateways(all []nodes.Node) error {
	o.nodes, o.Gateways = make([]outsideNode, len(all)), make([]string, len(all))
	var lookups errgroup.Group
	for i, n := range all {
		lookups.Go(func() error {
			v4, v6, err := n.IP()
			if err != nil {
				return fmt.Errorf("addresses of node %s: %w", n, withDetails(err, nil))
			}
			o.nodes[i], o.Gateways[i] = outsideNode{Node: n, clients: clientRanges(i)}, n.String()
			for _, text := range []string{v4, v6} {
				if a, err := netip.ParseAddr(text); err == nil {
					o.nodes[i].addresses = append(o.nodes[i].addresses, a)
				}
			}
			return nil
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

// lowMTUClient returns the client address in a range whose route has a low MTU (candidate.NarrowAddress).
func lowMTUClient(clients netip.Prefix) netip.Prefix {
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
	mtu, err := onNodes(ctx, o.clusterNodes()[:1], func(int) string { return readMTU + " || true" })
	if err != nil {
		return err
	}
	o.mtu, _ = strconv.Atoi(strings.TrimSpace(mtu[0])) // 0 if a network plugin has renamed the interface
	config := agent.Config{TokenDigest: agent.TokenDigest(o.Token), Pod: candidate.PodName{Namespace: "outside", Name: o.name}, Control: outsideControl, Outside: map[string][]netip.Addr{}}
	for _, n := range o.nodes {
		config.Outside[n.String()] = clientAddresses(n.clients)
	}
	variable, err := json.Marshal(config)
	if err != nil {
		return err
	}
	args := []string{
		"create", "--name", o.name, "--hostname", o.name, "--network", networks[0],
		"--label", "io.x-k8s.kind.cluster=" + cluster, "--label", "io.x-k8s.kind.role=" + outsideRole,
		"--cap-add", "NET_ADMIN", "--cap-add", "NET_RAW", // Podman does not grant raw sockets by default
		"--env", agent.ConfigVariable + "=" + string(variable), "--publish", fmt.Sprintf("127.0.0.1::%d/tcp", outsideControl),
	}
	if slices.ContainsFunc(o.nodes[0].addresses, netip.Addr.Is6) {
		args = append(args, "--sysctl", "net.ipv6.conf.all.disable_ipv6=0")
	}
	if _, err := o.engine.Run(ctx, append(args, "--entrypoint", "/bin/sh", image, "-ec", o.script())...); err != nil {
		return err
	}
	if err := o.copyAgent(ctx, program); err != nil {
		return err
	}
	if _, err := o.engine.Run(ctx, "start", o.name); err != nil {
		return err
	}
	return nil
}

// copyAgent puts the program into the container. Docker gets it as a stream, because its snap package cannot read our temporary directory.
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
func (o *Outside) containerEndpoints(ctx context.Context) (own []netip.Addr, agent string, err error) {
	text, err := o.engine.Run(ctx, "inspect", "--format",
		fmt.Sprintf(`{{(index (index .NetworkSettings.Ports "%d/tcp") 0).HostPort}} {{range .NetworkSettings.Networks}}{{.IPAddress}} {{.GlobalIPv6Address}}{{end}}`, outsideControl), o.name)
	if err != nil {
		return nil, "", err
	}
	port, addresses, _ := strings.Cut(text, " ")
	for field := range strings.FieldsSeq(addresses) {
		a, err := netip.ParseAddr(field)
		if err != nil {
			return nil, "", fmt.Errorf("parse the IP address of the container: %w", err)
		}
		own = append(own, a)
	}
	return own, net.JoinHostPort("127.0.0.1", port), nil
}

// script adds the client addresses to the container, routes their traffic through their gateway nodes, and starts the agent.
func (o *Outside) script() string {
	var s strings.Builder
	if o.mtu == ethernetMTU {
		s.WriteString(lowerMTU())
	}
	for i, n := range o.nodes {
		for _, a := range n.addresses {
			for _, client := range clientAddresses([]netip.Prefix{n.clientsInFamily(a)}) {
				fmt.Fprintf(&s, "ip address add %s dev lo\n", netip.PrefixFrom(client, client.BitLen()))
			}
			fmt.Fprintf(&s, "ip %s route add default via %s table %d\n", familyFlag(a), a, 100+i)
			fmt.Fprintf(&s, "ip %s rule add from %s lookup %d\n", familyFlag(a), n.clientsInFamily(a), 100+i)
		}
	}
	return s.String() + "exec /conformance agent\n"
}

func familyFlag(a netip.Addr) string {
	if a.Is4() {
		return "-4"
	}
	return "-6"
}

// clientsInFamily returns the node's client range in the IP family of a.
func (n *outsideNode) clientsInFamily(a netip.Addr) netip.Prefix {
	return n.clients[slices.IndexFunc(n.clients, func(p netip.Prefix) bool { return p.Addr().Is4() == a.Is4() })]
}

// route adds the return routes to each client range: through its gateway on the other nodes, and through the container, whose addresses are
// own, on the gateway.
func (o *Outside) route(ctx context.Context, own []netip.Addr) error {
	scripts := make([]strings.Builder, len(o.nodes))
	for g, gateway := range o.nodes {
		for _, address := range gateway.addresses {
			for i := range o.nodes {
				by := address
				if i == g {
					k := slices.IndexFunc(own, func(a netip.Addr) bool { return a.Is4() == address.Is4() })
					if k < 0 {
						return fmt.Errorf("the container has no address in the IP family of %s", address)
					}
					by = own[k]
				}
				clients := gateway.clientsInFamily(address)
				fmt.Fprintf(&scripts[i], "ip %s route replace %s via %s\n", familyFlag(by), clients, by)
				if i == g {
					fmt.Fprintf(&scripts[i], "ip %s route replace %s via %s mtu %d\n", familyFlag(by), lowMTUClient(clients), by, candidate.NarrowMTU)
				}
			}
		}
	}
	if _, err := onNodes(ctx, o.clusterNodes(), func(i int) string { return scripts[i].String() }); err != nil {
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

// waitForAgent waits until the agent responds.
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
		select {
		case <-ctx.Done():
			output, _ := o.engine.Run(context.WithoutCancel(ctx), "logs", "--tail", "5", o.name)
			return fmt.Errorf("the agent is not responding: %w: %s", err, output)
		case <-time.After(pollInterval):
		}
	}
}

// Remove removes the container and the routes to it. A missing container is not an error.
func (o *Outside) Remove(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, outsideWithin)
	defer cancel()
	var script strings.Builder
	for _, gateway := range o.nodes {
		for _, a := range gateway.addresses {
			clients := gateway.clientsInFamily(a)
			fmt.Fprintf(&script, "ip %s route delete %s || true\nip %s route delete %s || true\n", familyFlag(a), clients, familyFlag(a), lowMTUClient(clients))
		}
	}
	var routes sync.WaitGroup
	routes.Go(func() {
		_, _ = onNodes(ctx, o.clusterNodes(), func(int) string { return script.String() }) // the nodes may already be deleted
	})
	_, err := o.engine.Run(ctx, "rm", "--force", "--volumes", o.name)
	routes.Wait()
	return err
}
