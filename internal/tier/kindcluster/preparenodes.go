package kindcluster

import (
	"context"

	"github.com/service-conformance/conformance/internal/util/containerengine"
)

// redirectDNSScript makes DNS work on a node if Docker uses its nftables firewall backend, and does nothing otherwise. The node's entrypoint
// replaces Docker's resolver, 127.0.0.11, in resolv.conf with an address that pods can use, but redirects that address only if it finds
// Docker's iptables rules. Without DNS, workers cannot find the control plane.
const redirectDNSScript = `if docker=$(nft list chain ip docker-dns dns-dnat 2>/dev/null); then
resolver=$(sed -n '/^nameserver /{s///p;q}' /etc/resolv.conf)
rules=$(echo "$docker" | sed -n "s/ip daddr 127.0.0.11 /ip daddr $resolver /p")
nft -f - <<END
table ip conformance-dns {
chain output {
type nat hook output priority -100;
$rules
}
chain prerouting {
type nat hook prerouting priority -100;
$rules
}
}
END
fi
`

// prepareNodes adapts the node containers to the container engine, and installs the user's binaries. It runs before kubeadm.
func (k *Kind) prepareNodes(ctx context.Context, o *Options) error {
	if k.engine == containerengine.Podman { // by default it allows 2,048 threads for a node and all its pods
		k.updateNodes(ctx, "--pids-limit", "65536")
	}
	if err := k.installBinaries(ctx, o.Binaries); err != nil {
		return err
	}
	script := redirectDNSScript
	if !o.APIOnly {
		script += lowerMTUScript()
	}
	return k.runOnAllNodes(ctx, script)
}

// updateNodes changes a resource limit of the node containers. It ignores errors, because a rootless or old engine may be unable to.
func (k *Kind) updateNodes(ctx context.Context, flag, value string) {
	all, _ := k.nodes()
	for _, n := range all {
		_, _ = k.engine.Run(ctx, "update", flag, value, n.String())
	}
}
