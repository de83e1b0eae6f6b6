package preflight

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/service-conformance/conformance/internal/tier/kindcluster"
	"github.com/service-conformance/conformance/internal/tier/kindcluster/nodebinaries"
	"github.com/service-conformance/conformance/internal/util/containerengine"
)

func TestKindHostFindings(t *testing.T) {
	type environment struct {
		host    kindHost
		cluster kindcluster.Options
		files   fstest.MapFS
		answers map[string]string
	}
	const instances, watches, ipv6 = "proc/sys/fs/inotify/max_user_instances", "proc/sys/fs/inotify/max_user_watches", "proc/sys/net/ipv6/conf/all/disable_ipv6"
	file := func(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text + "\n")} }
	rootless := func(e *environment, keys, buffer string) {
		e.host.Rootless, e.host.HasControllers, e.host.trafficCheckCount = true, true, 400
		e.files["proc/sys/kernel/keys/maxkeys"], e.files["proc/sys/net/core/wmem_default"] = file(keys), file(buffer)
	}
	podman := func(e *environment, modules string) {
		rootless(e, "20000", "16777216")
		e.host.engine, e.files["proc/modules"] = containerengine.Podman, file(modules)
	}
	const natModules = "iptable_nat 12288 1 - Live 0x0\nip6table_nat 12288 1 - Live 0x0"
	const nftables = "\nCONFIG_NF_TABLES=m\nCONFIG_NF_TABLES_INET=y\nCONFIG_NFT_NUMGEN=m\nCONFIG_NFT_CT=m\nCONFIG_NFT_NAT=m\nCONFIG_NFT_MASQ=m" +
		"\nCONFIG_NFT_REJECT=m\nCONFIG_NFT_FIB_IPV6=m\n"
	without := func(e *environment, option string) {
		e.files["boot/config-6.1.0"] = file(strings.Replace(string(e.files["boot/config-6.1.0"].Data), "\n"+option+"=", "\n#", 1))
	}
	iptables := func(e *environment, recent string) {
		e.cluster.ProxyMode, e.host.trafficCheckCount = "iptables", 1
		e.files["boot/config-6.1.0"] = file(nftables + "CONFIG_NETFILTER_XT_MATCH_STATISTIC=y\n" + recent)
	}
	for name, c := range map[string]struct {
		change   func(*environment)
		severity Severity
		want     string
	}{
		"healthy":           {func(*environment) {}, OK, ""},
		"unreadable kernel": {func(e *environment) { e.host.readKernelFile, e.cluster.ProxyMode = nil, "ipvs" }, OK, ""},
		"no IPVS":           {func(e *environment) { e.cluster.ProxyMode = "ipvs" }, Problem, "CONFIG_IP_VS"},
		"iptables":          {func(e *environment) { iptables(e, "CONFIG_NETFILTER_XT_MATCH_RECENT=m") }, OK, ""},
		"no xt_recent":      {func(e *environment) { iptables(e, "# CONFIG_NETFILTER_XT_MATCH_RECENT is not set") }, Problem, "xt_recent"},
		"no numgen":         {func(e *environment) { without(e, "CONFIG_NFT_NUMGEN") }, Problem, "CONFIG_NFT_NUMGEN"},
		"no fib for IPv6":   {func(e *environment) { without(e, "CONFIG_NFT_FIB_IPV6") }, Problem, "CONFIG_NFT_FIB_IPV6"},
		"no fib for IPv4":   {func(e *environment) { e.cluster.ServiceCIDRs = nil }, Problem, "CONFIG_NFT_FIB_IPV4"},
		"no egress filter": {func(e *environment) {
			iptables(e, "CONFIG_NETFILTER_XT_MATCH_RECENT=m")
			without(e, "CONFIG_NF_TABLES")
		}, Warning, "may leave the cluster"},
		"old kernel":          {func(e *environment) { e.host.Kernel = "5.4.0-1-generic" }, Problem, "5.13"},
		"no IPv6":             {func(e *environment) { delete(e.files, ipv6) }, Problem, "ipv6.disable"},
		"IPv4-only network":   {func(e *environment) { e.answers["network"] = "false" }, Problem, "docker network rm"},
		"too few instances":   {func(e *environment) { e.host.inotify = inotifyNeed{513, 513} }, Problem, "sudo sysctl fs.inotify.max_user_instances=1024"},
		"no spare instances":  {func(e *environment) { e.host.inotify = inotifyNeed{512, 513} }, Warning, "other programs"},
		"enough instances":    {func(e *environment) { e.host.inotify = inotifyNeed{512, 512} }, OK, ""},
		"rootless, cgroup v1": {func(e *environment) { podman(e, natModules); e.host.CgroupV1 = true }, Problem, "cgroup v2"},
		"no delegation":       {func(e *environment) { podman(e, natModules); e.host.HasControllers = false }, Problem, "Delegate=yes"},
		"Podman, journald":    {func(e *environment) { podman(e, natModules); e.host.LogDriver = "journald" }, Warning, "k8s-file"},
		"Podman, no modules":  {func(e *environment) { podman(e, "iptable_nat 12288 1 - Live 0x0") }, Warning, "modprobe -a iptable_nat ip6table_nat"},
		"Podman, prepared":    {func(e *environment) { podman(e, natModules) }, OK, ""},
		"rootless, few keys":  {func(e *environment) { rootless(e, "200", "16777216") }, Warning, "kernel.keys.maxkeys=20000"},
		"rootless, buffer":    {func(e *environment) { rootless(e, "20000", "212992") }, Problem, "net.core.wmem_default=16777216"},
		"rootless, prepared":  {func(e *environment) { rootless(e, "20000", "16777216") }, OK, ""},
		"Docker on nftables":  {func(e *environment) { e.host.NFTables = true }, OK, ""},
		"few watches":         {func(e *environment) { e.files[watches] = file("8192") }, Warning, "max_user_watches=524288"},
		"little memory":       {func(e *environment) { e.host.availableMemory = 2 << 30 }, Warning, "2.0 GiB available"},
		"cgroup v1":           {func(e *environment) { e.host.CgroupV1 = true }, OK, ""},
		"old node image":      {func(e *environment) { e.cluster.NodeImage = "node:v1.20.2" }, Warning, "1.20"},
		"template":            {func(e *environment) { e.cluster.NodeImage = "node:{{ .Version }}" }, Warning, "render the template"},
		"not a binary":        {func(e *environment) { e.cluster.Binaries = []nodebinaries.Binary{{Path: "kind.go"}} }, Problem, "GOARCH=amd64"},
		"not a node image":    {func(e *environment) { e.answers["image"] = "amd64 []" }, Warning, "kindest/node"},
		"other architecture":  {func(e *environment) { e.host.Arch = "arm64" }, Warning, "is for amd64"},
	} {
		t.Run(name, func(t *testing.T) {
			e := environment{
				cluster: kindcluster.Options{ServiceCIDRs: []netip.Prefix{netip.MustParsePrefix("fd00::/112")}, ProxyMode: "nftables", Workers: 5},
				files:   fstest.MapFS{instances: file("512"), watches: file("65536"), ipv6: file("0"), "boot/config-6.1.0": file("# CONFIG_IP_VS is not set" + nftables + "CONFIG_IP_NF_NAT=m\nCONFIG_IP6_NF_NAT=m")},
				answers: map[string]string{"network": "true", "image": "amd64 [/usr/local/bin/entrypoint /sbin/init]"},
			}
			e.host = kindHost{
				Info: containerengine.Info{Kernel: "6.1.0", Arch: "amd64", Memory: 16 << 30}, engine: containerengine.Docker, readKernelFile: e.files.ReadFile,
				runEngineCommand: func(args ...string) (string, error) { return e.answers[args[0]], nil },
			}
			c.change(&e)
			got := slices.DeleteFunc(e.host.check([]kindcluster.Options{e.cluster}), func(f Finding) bool { return f.Severity == OK })
			if c.severity == OK && len(got) == 0 {
				return
			}
			if len(got) != 1 || got[0].Severity != c.severity || !strings.Contains(got[0].String(), c.want) || (Err(got) != nil) != (c.severity == Problem) {
				t.Errorf("got %v, want one %s with %q", got, c.severity, c.want)
			}
		})
	}
}
