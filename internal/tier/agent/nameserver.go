package agent

import (
	"fmt"
	"net"
	"os"
	"strings"
)

func readPodResolvConf() (resolvConf, error) { return readResolvConf("/etc/resolv.conf") }

// resolvConf holds the parts of a resolv.conf(5) file that the agent uses.
type resolvConf struct {
	server     string // the first name server, with port 53
	domain     string // the cluster domain, taken from the search list; empty if the list lacks it
	searchList []string
}

func readResolvConf(file string) (d resolvConf, err error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return d, fmt.Errorf("find the pod's DNS server: %w", err)
	}
	for line := range strings.Lines(string(data)) {
		f := strings.Fields(line)
		switch {
		case len(f) >= 2 && f[0] == "nameserver" && d.server == "":
			d.server = net.JoinHostPort(f[1], "53")
		case len(f) >= 2 && f[0] == "search":
			d.searchList = f[1:]
			for _, name := range f[1:] {
				if domain, services := strings.CutPrefix(name, "svc."); services && d.domain == "" { // use the first match, because the cluster's search domains precede the node's
					d.domain = domain
				}
			}
		}
	}
	if d.server == "" {
		return d, fmt.Errorf("find the pod's DNS server: %s lists no nameserver; check the pod's dnsPolicy", file)
	}
	return d, nil
}
