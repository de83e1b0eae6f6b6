package preflight

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/service-conformance/conformance/framework/kindcluster"
	"github.com/service-conformance/conformance/internal/tier/nodebinaries"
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
		e.host.Rootless, e.host.trafficCheckCount = true, 400
		e.files["proc/sys/kernel/keys/maxkeys"], e.files["proc/sys/net/core/wmem_default"] = file(keys), file(buffer)
	}
	iptables := func(e *environment, recent string) {
		e.cluster.ProxyMode, e.host.trafficCheckCount = "iptables", 1
		e.files["boot/config-6.1.0"] = file("\nCONFIG_NETFILTER_XT_MATCH_STATISTIC=y\n" + recent)
	}
	for name, c := range map[string]struct {
		change   func(*environment)
		severity Severity
		want     string
	}{
		"healthy":           {func(*environment) {}, OK, ""},
		"virtual machine":   {func(e *environment) { e.host.rootFS, e.cluster.ProxyMode = nil, "ipvs" }, OK, ""},
		"no IPVS":           {func(e *environment) { e.cluster.ProxyMode = "ipvs" }, Problem, "CONFIG_IP_VS"},
		"iptables":          {func(e *environment) { iptables(e, "CONFIG_NETFILTER_XT_MATCH_RECENT=m") }, OK, ""},
		"no xt_recent":      {func(e *environment) { iptables(e, "# CONFIG_NETFILTER_XT_MATCH_RECENT is not set") }, Warning, "xt_recent"},
		"old kernel":        {func(e *environment) { e.host.Kernel = "5.4.0-1-generic" }, Problem, "5.13"},
		"no IPv6":           {func(e *environment) { delete(e.files, ipv6) }, Problem, "ipv6.disable"},
		"IPv4-only network": {func(e *environment) { e.answers["network"] = "false" }, Problem, "docker network rm"},
		"few instances":     {func(e *environment) { e.files[instances] = file("128") }, Warning, "max_user_instances=1024"},
		"few instances, 1":  {func(e *environment) { e.files[instances], e.cluster.Workers = file("128"), 0 }, OK, ""},
		"stock Ubuntu":      {func(e *environment) { e.files[instances], e.host.trafficCheckCount = file("128"), 400 }, Problem, "sudo sysctl fs.inotify.max_user_instances=1024"},
		"stock, --quick": {func(e *environment) {
			e.files[instances], e.host.trafficCheckCount, e.host.quickWorkerCount = file("128"), 70, 3
		}, Warning, "a higher limit is faster"},
		"stock, one check": {func(e *environment) { e.files[instances], e.host.trafficCheckCount = file("128"), 1 }, Warning, "may fail"},
		"stock, cgroup v1": {func(e *environment) {
			e.files[instances], e.host.trafficCheckCount, e.host.CgroupV1, e.cluster.NodeImage = file("128"), 400, true, "node:v1.34.0"
		}, Warning, "may fail"},
		"rootless, few keys": {func(e *environment) { rootless(e, "200", "16777216") }, Warning, "kernel.keys.maxkeys=20000"},
		"rootless, buffer":   {func(e *environment) { rootless(e, "20000", "212992") }, Warning, "net.core.wmem_default=16777216"},
		"rootless, prepared": {func(e *environment) { rootless(e, "20000", "16777216") }, OK, ""},
		"Docker on nftables": {func(e *environment) { e.host.NFTables = true }, Warning, "firewall-backend"},
		"prepared runner":    {func(e *environment) { e.host.trafficCheckCount = 400 }, OK, ""},
		"few watches":        {func(e *environment) { e.files[watches] = file("8192") }, Warning, "max_user_watches=524288"},
		"little memory":      {func(e *environment) { e.host.availableMemory = 2 << 30 }, Warning, "2.0 GiB available"},
		"cgroup v1":          {func(e *environment) { e.host.CgroupV1 = true }, Warning, "cgroup v2"},
		"old node image":     {func(e *environment) { e.cluster.NodeImage = "node:v1.20.2" }, Warning, "1.20"},
		"template":           {func(e *environment) { e.cluster.NodeImage = "node:{{ .Version }}" }, Warning, "render the template"},
		"not a binary":       {func(e *environment) { e.cluster.Binaries = []nodebinaries.Binary{{Path: "kind.go"}} }, Problem, "GOARCH=amd64"},
		"not a node image":   {func(e *environment) { e.answers["image"] = "amd64 []" }, Warning, "kindest/node"},
		"other architecture": {func(e *environment) { e.host.Arch = "arm64" }, Warning, "is for amd64"},
	} {
		t.Run(name, func(t *testing.T) {
			e := environment{
				cluster: kindcluster.Options{ServiceCIDRs: []netip.Prefix{netip.MustParsePrefix("fd00::/112")}, ProxyMode: "nftables", Workers: 5},
				files:   fstest.MapFS{instances: file("512"), watches: file("65536"), ipv6: file("0"), "boot/config-6.1.0": file("# CONFIG_IP_VS is not set\nCONFIG_NF_TABLES=m")},
				answers: map[string]string{"network": "true", "image": "amd64 [/usr/local/bin/entrypoint /sbin/init]"},
			}
			e.host = kindHost{
				Info: containerengine.Info{Kernel: "6.1.0", Arch: "amd64", Memory: 16 << 30}, engine: containerengine.Docker, rootFS: e.files,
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
