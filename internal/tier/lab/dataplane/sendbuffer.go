package dataplane

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/service-conformance/conformance/internal/environment"
)

// checkSendBuffer returns an error if the given net.core.wmem_default would make a correct kube-proxy fail. nft sends a transaction as one
// netlink message, and only the machine's root user can force a buffer that is large enough. A container may hide the value.
func checkSendBuffer(o ProxyOptions, uid int, wmemDefault string) error {
	size, _ := strconv.Atoi(strings.TrimSpace(wmemDefault))
	if size == 0 || o.Mode != environment.NFTables || uid == 0 || size >= environment.SendBuffer {
		return nil
	}
	return fmt.Errorf("without root, nft rejects updates larger than %d bytes; run as root, or run `sudo sysctl -w net.core.wmem_default=%[2]d net.core.wmem_max=%[2]d`",
		size, environment.SendBuffer)
}
