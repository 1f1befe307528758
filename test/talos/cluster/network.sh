#!/bin/sh
# PID 1 of a cluster, in new network, mount and PID namespaces: a bridge with no way out, the registry and the name servers. It lives as
# long as its standard input, and all nodes and their disks end with it.
set -eu
folder=$1 gateway=$2 registry=$3 registry_name=$4 nameservers=$5 wildcard=$6 login=$7

mount -t tmpfs -o mode=755 tmpfs "$folder/memory"

ip link set lo up
ip link add bridge0 address 02:00:00:00:00:01 type bridge
ip link set bridge0 up
# The bridge is a switch: what passes it is none of this namespace's business.
[ ! -e /proc/sys/net/bridge ] || echo 0 > /proc/sys/net/bridge/bridge-nf-call-iptables
ip address add "$gateway/24" dev bridge0
# These stand for hosts elsewhere: a node reaches them through its gateway only.
for address in "$registry" $(echo "$nameservers" | tr , ' '); do ip address add "$address/32" dev lo; done

dnsmasq --conf-file=/dev/null --pid-file= --user=root --no-resolv --no-hosts --local=/#/ --bind-interfaces \
  --listen-address="$nameservers" --host-record="$registry_name,$registry" --address="/$wildcard/$registry"
"$folder/bin/registry" "$folder/registry" "$registry:5000" &
"$folder/bin/registry" "$folder/registry" "$registry:5002" "$login" &

echo ready
cat > /dev/null
