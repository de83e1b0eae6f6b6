#!/usr/bin/env bash
# Prepares an Ubuntu CI runner for the given tiers (lab, kind). It changes kernel settings for the whole machine, and never lowers a limit.
set -euo pipefail

set_sysctl() { sudo -n sysctl -qw "$1=$2" || echo "warning: could not set $1=$2" >&2; }

at_least() {
  local now
  now=$(sysctl -n "$1" 2>/dev/null) || return 0
  [ "$now" -ge "$2" ] || set_sysctl "$1" "$2"
}

for tier; do
  case $tier in
  lab)
    if ! command -v iptables >/dev/null || ! command -v nft >/dev/null; then
      sudo apt-get update -q
      sudo apt-get install -qy iptables nftables
    fi
    # Ubuntu's AppArmor policy denies all capabilities in unprivileged user namespaces.
    [ ! -e /proc/sys/kernel/apparmor_restrict_unprivileged_userns ] || set_sysctl kernel.apparmor_restrict_unprivileged_userns 0
    # In a user namespace, nft cannot force a send buffer that is large enough for a big transaction.
    at_least net.core.wmem_max 16777216
    at_least net.core.wmem_default 16777216
    ;;
  kind)
    # https://kind.sigs.k8s.io/docs/user/known-issues/#pod-errors-due-to-too-many-open-files
    at_least fs.inotify.max_user_instances 512
    at_least fs.inotify.max_user_watches 524288
    # All clusters share the neighbor tables.
    at_least net.ipv4.neigh.default.gc_thresh3 8192
    at_least net.ipv6.neigh.default.gc_thresh3 8192
    ;;
  esac
done
