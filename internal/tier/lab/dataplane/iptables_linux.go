package dataplane

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/tier/lab/isolation"
	"github.com/service-conformance/conformance/internal/tier/lab/process"
)

// prepareProxySearchPath returns the PATH for proxies. In three cases, that PATH selects iptables-legacy, provided that it works. First, in a
// user namespace, iptables-nft fails at about fifty Services, because its single netlink message exceeds net.core.wmem_default. Second, some
// kernels, such as Debian's user-mode-linux, lack the nftables tables that iptables-nft needs. Third, in any User-mode Linux guest,
// iptables-nft takes twice as long.
func prepareProxySearchPath(d *process.RunDir) (string, error) {
	if !inUserNamespace() && !isolation.InGuest() && iptablesWorks() || !legacyIPTablesWorks() {
		return process.SystemPath, nil
	}
	dir := d.File("programs")
	if err := os.Mkdir(dir, 0o700); err != nil {
		return "", err
	}
	var errs []error
	for _, family := range []string{"iptables", "ip6tables"} {
		for _, action := range []string{"", "-save", "-restore"} {
			legacy, err := exec.LookPath("/usr/sbin/" + family + "-legacy" + action)
			errs = append(errs, err, os.Symlink(legacy, filepath.Join(dir, family+action)))
		}
	}
	return dir + ":" + process.SystemPath, errors.Join(errs...)
}

// checkNATTableAvailable returns an error if kube-proxy needs iptables, but no iptables backend has a nat table. In IPVS mode,
// kube-proxy would start anyway, and forward traffic without masquerading it.
func checkNATTableAvailable(o ProxyOptions, backends ...func() bool) error {
	if o.Command != "" || o.Mode == environment.NFTables || slices.ContainsFunc(backends, func(works func() bool) bool { return works() }) {
		return nil
	}
	return fmt.Errorf("kube-proxy in %s mode needs the nat table of iptables, which this kernel lacks; use one with CONFIG_NF_TABLES_IPV4 or CONFIG_IP_NF_NAT", o.Mode)
}

// inUserNamespace reports whether this process runs in a user namespace, where root can be an ordinary user of the host.
func inUserNamespace() bool {
	b, err := os.ReadFile("/proc/self/uid_map")
	return err == nil && strings.Join(strings.Fields(string(b)), " ") != "0 0 4294967295"
}

// iptablesWorks reports whether the default iptables backend works, by creating and deleting a chain in the current namespace.
var iptablesWorks = sync.OnceValue(func() bool {
	return scriptSucceeds("iptables -t nat -N CONFORMANCE-PROBE && iptables -t nat -X CONFORMANCE-PROBE")
})

// nftablesWorks reports whether the kernel supports what kube-proxy's nftables mode needs: an ip table with a nat chain.
// Like iptablesWorks it runs only once, because concurrent attempts would delete each other's table.
var nftablesWorks = sync.OnceValue(func() bool {
	return scriptSucceeds("nft 'add table ip conformance-probe; add chain ip conformance-probe nat { type nat hook output priority -100; }' && nft delete table ip conformance-probe")
})

func scriptSucceeds(script string) bool {
	cmd := exec.Command("/bin/sh", "-c", script)
	cmd.Env = append(os.Environ(), "PATH="+process.SystemPath)
	return cmd.Run() == nil
}

// legacyIPTablesWorks reports whether iptables-legacy is installed and the kernel supports it.
func legacyIPTablesWorks() bool {
	for _, program := range []string{"iptables-legacy", "ip6tables-legacy"} {
		if exec.Command("/usr/sbin/"+program, "-t", "nat", "-S").Run() != nil {
			return false
		}
	}
	return true
}
