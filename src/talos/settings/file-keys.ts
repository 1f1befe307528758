/** Names the setting of a machine config that a key of the cluster file stands for, for people who have no cluster file. */

export const SETTING_BEHIND_KEY: ReadonlyMap<string, string> = new Map([
  ['network.nameservers', '`machine.network.nameservers` or ResolverConfig'],
  ['network.timeservers', '`machine.time.servers` or TimeSyncConfig'],
  ['network.gateway', "the default route's `gateway`"],
  ['network.vip', 'the VIP'],
  ['network.pods', '`podSubnets`'],
  ['network.services', '`serviceSubnets`'],
  ['network.subnet', "the kubelet's `nodeIP.validSubnets` and etcd's `advertisedSubnets`"],
  ['scheduling: true', '`cluster.allowSchedulingOnControlPlanes: true`'],
  ['kubeProxy: false', 'kube-proxy disabled'],
  ['mac', 'its hardware address'],
  ['disk', '`diskSelector`'],
]);
