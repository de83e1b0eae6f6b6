package environment

import (
	"fmt"
	"slices"
	"strings"
)

// The modes of kube-proxy on Linux, as the mode field of KubeProxyConfiguration names them.
const (
	IPTables = "iptables"
	NFTables = "nftables"
	IPVS     = "ipvs"
	// DefaultProxyMode is the mode in which the suite runs kube-proxy unless it is asked for another.
	DefaultProxyMode = IPTables
)

// ProxyModes are all modes, the default first.
var ProxyModes = []string{IPTables, NFTables, IPVS}

// CheckProxyMode returns an error that lists the valid modes if mode is unknown. Empty means DefaultProxyMode.
func CheckProxyMode(mode string) error {
	if mode == "" || slices.Contains(ProxyModes, mode) {
		return nil
	}
	last := len(ProxyModes) - 1
	return fmt.Errorf("unknown proxy mode %q; use %s or %s", mode, strings.Join(ProxyModes[:last], ", "), ProxyModes[last])
}

// SendBuffer is the net.core.wmem_default, in bytes, that nftables needs in a user namespace. hack/prepare-runner.sh sets the same value.
const SendBuffer = 16 << 20
