tier: kind
service-cidr:
- 10.96.0.0/24
- 10.96.0.0/20,fd00:10:96::/112
proxy-mode: nftables
fail-fast: true
