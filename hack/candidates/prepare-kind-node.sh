#!/bin/sh
# prepare-kind-node.sh DIRECTORY runs in each kind node before an eBPF proxy starts, and mounts the node's cgroup at DIRECTORY.
# Nodes share the host's kernel, and this keeps the proxy's effects inside them.
set -eu

mountpoint -q /sys/fs/bpf || mount -t bpf bpf /sys/fs/bpf

# Socket load balancing applies to every process below the cgroup that the agent gets. The host's root cgroup has no
# cgroup.type, and a process from outside the node has the ID 0.
root=$1
mkdir -p "$root"
mountpoint -q "$root" || mount --bind "$(findmnt -n -o TARGET -t cgroup2 | head -n 1)" "$root" 2>/dev/null || mount -t cgroup2 none "$root"
pids=$(find "$root" -name cgroup.procs -exec cat {} + 2>/dev/null || true)
if ! [ -e "$root/cgroup.type" ] || echo "$pids" | grep -qx 0 || ! echo "$pids" | grep -qx 1; then
  echo "node $(hostname) has no cgroup v2 subtree of its own; use a host with cgroup v2 and private cgroup namespaces" >&2
  exit 1
fi

# Cilium would set kernel.timer_migration and, irreversibly, kernel.unprivileged_bpf_disabled for the whole host. A read-only
# mount is not enough, because the chart asks for a writable one and recent versions of runc remount it. So plain files take the
# place of both settings. They have the values that the agent wants, and its hostPath volume includes them.
mount --bind /proc/sys/kernel /proc/sys/kernel
mount -o remount,bind,ro /proc/sys/kernel
for setting in timer_migration=0 unprivileged_bpf_disabled=1; do
  name=${setting%=*}
  [ -e "/proc/sys/kernel/$name" ] || continue
  echo "${setting#*=}" >"/run/sysctl-$name"
  mount --bind "/run/sysctl-$name" "/proc/sys/kernel/$name"
done

# Keep CoreDNS from forwarding test names to Docker's resolver. The node itself can still pull images.
nft -f - <<END
table inet upstream-dns {
  chain input {
    type filter hook input priority 60;
    iifname != lo ip daddr 127.0.0.11 reject
  }
}
END
