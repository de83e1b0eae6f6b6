package ownproxy

import (
	"fmt"

	"github.com/service-conformance/conformance/framework/candidate"
)

// Script returns a shell script, to be run as root on a node, that tampers with the node's packet filter or IPVS rules in the given way. It returns "" for
// changes to the node's network, which each test environment implements itself.
func Script(what candidate.Interference) string {
	return map[candidate.Interference]string{
		candidate.AddNeighbours: addUnrelatedRulesScript, candidate.FlushRules: flushRulesScript, candidate.DropRules: dropRulesScript, candidate.BlockRules: blockRuleWritesScript,
		candidate.DropRealServers: dropRealServersScript, candidate.AddRealServer: addRealServerScript, candidate.AddVirtualServer: addVirtualServerScript,
	}[what]
}

// HasVirtualServers is a shell command that succeeds if the node has IPVS virtual servers.
const HasVirtualServers = `grep -qsE '^(TCP|UDP|SCTP|FWM) ' /proc/net/ip_vs`

// flushRulesScript deletes kube-proxy's rules in every proxy mode, with whichever tools are installed. It flushes each table atomically, because otherwise
// kube-proxy could run a partial sync midway, and assume that the emptied chains are intact. The masquerade rules of kind's pod network stay, because kindnetd
// takes up to a minute to restore them.
const flushRulesScript = `
for program in iptables ip6tables; do
	command -v $program-restore >/dev/null || continue
	for table in nat filter mangle; do
		printf '*%s\n%s\nCOMMIT\n' $table "$($program-save -t $table | sed -n '/^[:-].*KIND-MASQ-AGENT/p')" | $program-restore -w
	done
done
if command -v nft >/dev/null; then
	for family in ip ip6; do
		if nft list table $family kube-proxy >/dev/null 2>&1; then nft delete table $family kube-proxy; fi
	done
fi
if ` + HasVirtualServers + `; then ipvsadm -C; fi
true`

// dropRulesScript deletes the KUBE-SERVICES rules that jump to Service chains, in one step per IP family. It fails if a rule vanishes
// meanwhile.
const dropRulesScript = `
for program in iptables ip6tables; do
	command -v $program-save >/dev/null || continue
	rules=$($program-save -t nat | sed -n 's/^-A \(KUBE-SERVICES .* -j KUBE-SVC-.*\)/-D \1/p')
	if test -n "$rules"; then printf '*nat\n%s\nCOMMIT\n' "$rules" | $program-restore -w --noflush || exit; fi
done
true`

// blockRuleWritesScript replaces kube-proxy's nftables tables with ones in which the chain nat-prerouting has the wrong type.
// kube-proxy can neither add nor change that chain, so it cannot write its rules.
const blockRuleWritesScript = `for family in ip ip6; do
	printf '%s\n' "add table $family kube-proxy" "delete table $family kube-proxy" "add table $family kube-proxy" \
		"add chain $family kube-proxy nat-prerouting { type filter hook prerouting priority 0; }" | nft -f - || exit
done`

// addUnrelatedRulesScript adds rules to nftables, iptables and ipset, as an unrelated program on the node would. It skips tools and kernel features that are
// missing. Both its nftables and its iptables rules reject TCP connections to the two ports in candidate.NeighbourPorts.
var addUnrelatedRulesScript = fmt.Sprintf(`done=
if command -v nft >/dev/null; then
	for flowtable in 'flowtable fast { hook ingress priority filter; devices = { lo }; }' ''; do printf '%%s\n' 'table inet neighbour {' \
		'comment "of another program"' \
		'set refused { type inet_service; flags interval; elements = { %[1]d comment "an element" } }' \
		'map elsewhere { type ipv4_addr : verdict; elements = { 192.0.2.7 : drop } }' \
		"$flowtable" \
		'counter seen { comment "a counter" }' \
		'chain input { type filter hook input priority -5; policy accept; tcp dport @refused counter name seen reject with tcp reset comment "a set"; tcp dport %[2]d reject with tcp reset comment "a rule"; ip saddr vmap @elsewhere; }' \
		'}' | nft -f - && done=yes && break; done # not every kernel has flowtables
	test -n "$done" || exit
fi
if command -v iptables-restore >/dev/null; then
	for program in iptables ip6tables; do
		command -v $program-restore >/dev/null || continue
		printf '%%s\n' '*filter' ':NEIGHBOUR - [0:0]' '-I INPUT -m comment --comment "of another program" -j NEIGHBOUR' \
			'-A NEIGHBOUR -p tcp -m tcp --dport %[1]d -j REJECT --reject-with tcp-reset' '-A NEIGHBOUR -p tcp -m tcp --dport %[2]d -j REJECT --reject-with tcp-reset' COMMIT \
			'*nat' ':NEIGHBOUR - [0:0]' '-A NEIGHBOUR -m comment --comment "KUBE-SVC is none of it" -j RETURN' '-A PREROUTING -j NEIGHBOUR' COMMIT | $program-restore -w --noflush || exit
	done
	done=yes
fi
if command -v ipset >/dev/null; then ipset create neighbour hash:ip,port -exist && ipset add neighbour 192.0.2.7,tcp:80 -exist; fi
test -n "$done" || { echo "neither nft nor iptables is installed"; exit 1; }`, candidate.NeighbourPorts[0], candidate.NeighbourPorts[1])

// "ipvsadm -Sn" prints "-A -t 10.96.0.1:443 -s rr" for a virtual server, and "-a -t 10.96.0.1:443 -r 10.244.1.2:6443 -m -w 1" for a real
// server. The proxy changes the table while these scripts run, so a listed entry may be stale or appear twice. The scripts ignore the
// resulting errors, which they recognize by ipvsadm's error text. That text is never localized.
const (
	dropRealServersScript = `ipvsadm -Sn | grep '^-a' | while read -r _ kind virtual _ real _; do
		said=$(ipvsadm -d $kind $virtual -r $real 2>&1) || case $said in
			*"No such destination"*|*"Service not defined"*) ;;
			*) echo "$said"; exit 1;;
		esac
	done`
	addRealServerScript = `ipvsadm -Sn | grep '^-A' | while read -r _ kind virtual _; do
		case $virtual in \[*) real='[2001:db8:dead::1]:9';; *) real=192.0.2.66:9;; esac
		said=$(ipvsadm -a $kind $virtual -r $real -m -w 100 2>&1) || case $said in
			*"Destination already exists"*|*"Service not defined"*) ;;
			*) echo "$said"; exit 1;;
		esac
	done`
)

// addVirtualServerScript copies each IPv4 virtual server, with its real servers, to an address in 198.19.0.0/16.
const addVirtualServerScript = `ipvsadm -Sn | while read -r what kind virtual rest; do
	address=${virtual%:*}
	case $address in *[!0-9.]*|198.19.*) continue;; esac
	said=$(ipvsadm $what $kind 198.19.${address#*.*.}:${virtual##*:} $rest 2>&1) || case $said in
		*"already exists"*|*"Service not defined"*) ;;
		*) echo "$said"; exit 1;;
	esac
done`
