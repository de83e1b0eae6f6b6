# IPv6 alone.
serviceCIDR: fd00:10:96::/112
