#!/bin/sh
# Boots one node. It is started in the cluster's namespaces and in the node's cgroups, and ends when the node does.
set -eu
memory=$1 image=$2 name=$3 address=$4 mac=$5 gateway=$6 hierarchies=$7 has_cilium=$8
root=$memory/$name/root disk=$memory/$name/disk

prepare_files() {
  # Nodes of one version share their files through hard links; each sees them read-only.
  shared=$memory/${image##*/}
  flock "$memory" sh -c '[ -d "$2" ] || cp -a "$1" "$2"' sh "$image" "$shared"
  rm -rf "$root"
  mkdir -p "$disk"
  cp -al "$shared" "$root"
  echo "$name" > "$root/etc/hostname"
  # Talos writes this on a machine, and leaves it to the engine in a container: its own resolver, which follows the config.
  echo "nameserver 127.0.0.53" > "$root/etc/resolv.conf"
  mountpoint -q "$disk" || mount -t tmpfs -o mode=755,size=8g tmpfs "$disk"
}

# As a container engine does it: Talos starts no DHCP client on a veth.
connect() {
  ip link set lo up
  nsenter --net="$outside" ip link delete "$name" 2> /dev/null || true
  nsenter --net="$outside" ip link add "$name" up master bridge0 type veth peer name eth0 address "$mac" netns $$
  ip address add "$address/24" dev eth0
  ip link set eth0 up
  # The route of the machine config (metric 1024) wins over this one, also when it is wrong.
  ip route add default via "$gateway" metric 4096
}

tmpfs() { mkdir -p "$1"; mount -t tmpfs -o "mode=$2" tmpfs "$1"; }
read_only() { mount --bind "$1" "$1"; mount -o remount,bind,ro "$1"; }
# A plain file in place of one of /proc: it can be written, and the kernel never knows.
cover() { file=$(mktemp run/covers/XXXXXX); echo "$2" > "$file"; chmod 644 "$file"; mount --bind "$file" "proc/$1"; }

mount_files() {
  for path in run system dev; do tmpfs $path 755; done
  for path in tmp dev/shm; do tmpfs $path 1777; done
  mkdir -p system/state "$disk/STATE" "$disk/EPHEMERAL"
  mount --bind "$disk/STATE" system/state
  for path in var etc/cni etc/kubernetes usr/libexec/kubernetes opt; do
    kept=$disk/EPHEMERAL/$(echo $path | tr / -)
    [ -d "$kept" ] || cp -a $path "$kept"
    mount --bind "$kept" $path
  done
}

mount_devices() {
  for device in 'null 1 3' 'console 1 3' 'zero 1 5' 'full 1 7' 'random 1 8' 'urandom 1 9' 'tty 5 0'; do
    set -- $device
    mknod -m 666 "dev/$1" c "$2" "$3"
  done
  mkdir dev/pts
  mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
  ln -s pts/ptmx dev/ptmx
  ln -s /proc/self/fd dev/fd
  # The kubelet reads the kernel's log. Held open here, this one stays empty and never ends.
  mkfifo dev/kmsg
  exec 3<> dev/kmsg
}

mount_kernel() {
  mount -t sysfs -o ro sysfs sys
  # Talos mounts this on a machine. Each mount is a file system of its own, which ends with the node.
  [ "$has_cilium" = false ] || mount -t bpf bpf sys/fs/bpf
  tmpfs sys/fs/cgroup 755
  for hierarchy in $hierarchies; do
    mkdir "sys/fs/cgroup/$hierarchy"
    mount -t cgroup -o "$hierarchy" cgroup "sys/fs/cgroup/$hierarchy"
    for controller in $(echo "$hierarchy" | tr , ' '); do
      [ "$controller" = "$hierarchy" ] || ln -s "$hierarchy" "sys/fs/cgroup/$controller"
    done
  done

  mount -t proc proc proc
  for path in proc/sys/* proc/sysrq-trigger proc/irq proc/bus; do
    [ "$path" = proc/sys/net ] || [ ! -e "$path" ] || read_only "$path"
  done
  mkdir run/covers
  for setting in fs/aio-max-nr fs/inotify/max_user_instances kernel/panic kernel/pid_max vm/overcommit_memory; do
    cover sys/$setting "$(cat proc/sys/$setting)"
  done
  cat proc/sys/kernel/random/uuid > run/boot-id
  cover sys/kernel/random/boot_id "$(cat run/boot-id)"
  # machined then takes itself to be in a user namespace, and goes on when its OOM scores are refused.
  cover 1/uid_map '0 0 65536'
}

case ${STAGE:-outside} in
  outside)
    # The node's cgroup namespace begins at this group, so a BPF program that Cilium attaches to its "root" reaches only this node.
    [ "$has_cilium" = false ] || grep -q "^0::.*/$name\$" /proc/self/cgroup || { echo "$name has no cgroup2 group"; exit 1; }
    prepare_files
    STAGE=network exec unshare --net sh "$0" "$@"
    ;;
  network)
    outside=/proc/1/ns/net
    connect
    # runc.go takes the same capabilities out of each container's spec.
    STAGE=inside exec unshare --mount --pid --fork --uts --ipc --cgroup --time --boottime "-$(cut -d. -f1 /proc/uptime)" \
      setpriv --bounding-set -sys_resource,-sys_time,-sys_module,-sys_rawio,-syslog sh "$0" "$@"
    ;;
  inside)
    "$root/bin/busybox" hostname "$name"
    mount --bind "$root" "$root"
    cd "$root"
    mount_files
    mount_devices
    mount_kernel
    mkdir run/old
    pivot_root . run/old
    cd /
    hash -r
    PATH=/usr/bin
    umount -l /run/old
    rmdir /run/old
    mount -o remount,bind,ro /
    exec env -i PATH=/usr/bin PLATFORM=container guard /sbin/init
    ;;
esac
