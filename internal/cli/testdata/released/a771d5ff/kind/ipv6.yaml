# IPv6 only.
serviceCIDR: fd00:10:96::/112
