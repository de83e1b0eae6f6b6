#!/bin/sh -e
# Runs before a node's entrypoint, and replaces Docker's DNS rules with those that its nftables firewall backend would write.
rules=$(iptables-nft-save -t nat; iptables-legacy-save -t nat || true)
port() { echo "$rules" | sed -n "s/.*-p $1 .*--to-destination 127.0.0.11://p"; }
nft flush ruleset
iptables-legacy -t nat -F || true
for protocol in udp tcp; do
  nft -f - <<END
table ip docker-dns {
  chain dns-dnat {
    type nat hook output priority -100
    ip daddr 127.0.0.11 $protocol dport 53 counter dnat to 127.0.0.11:$(port $protocol)
  }
  chain dns-snat {
    type nat hook postrouting priority 100
    ip saddr 127.0.0.11 $protocol sport $(port $protocol) counter snat to :53
  }
}
END
done
exec /usr/local/bin/entrypoint "$@"
