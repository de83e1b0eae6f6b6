package cli

import (
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/run/preflight"
	"github.com/service-conformance/conformance/internal/tier/lab/dataplane"
)

// warnIfSendBufferSmall warns if this machine limits the size of kube-proxy's nftables transactions. nft sends a transaction as one netlink
// message, and only the machine's root user can force a buffer that is large enough.
func warnIfSendBufferSmall(proxy dataplane.ProxyOptions) {
	if proxy.Mode != environment.NFTables || os.Geteuid() == 0 {
		return
	}
	text, _ := os.ReadFile("/proc/sys/net/core/wmem_default") // if a container hides this file, no warning is printed
	if size, err := strconv.Atoi(strings.TrimSpace(string(text))); err == nil && size < preflight.SendBuffer {
		fmt.Fprintf(os.Stderr, "warning: without root, nft may reject updates larger than %d bytes (\"Message too long\"), which fails checks with many Services or endpoints.\n"+
			"Run as root, or run: sudo sysctl -w net.core.wmem_default=%[2]d net.core.wmem_max=%[2]d\n", size, preflight.SendBuffer)
	}
}
