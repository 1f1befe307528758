/** By rule id: the other common causes of the rule's messages. A cluster's evidence can rule them out, but a message alone cannot. */
export const OTHER_CAUSES: Readonly<Record<string, string>> = {
  'address-overlap':
    "etcd also waits briefly for its spec in each boot. It waits forever if none of the node's addresses is in `etcd.advertisedSubnets`.",
  'api-server-down':
    'A new cluster has no API server, and no VIP, until etcd is bootstrapped. The kubeconfig may also have an old address.',
  'boot-media-too-old': 'A misspelt `kind` causes the same error, as does a node or talosctl older than the config.',
  'cilium-capabilities': 'Any other pod that asks for SYS_MODULE or SYS_BOOT fails in the same way.',
  'cni-missing': 'It is also printed while an installed CNI starts, or if its agent crashes.',
  'etcd-not-bootstrapped':
    'A control plane that cannot reach an existing cluster prints it too, and must not be bootstrapped.',
  'etcd-slow-disk': 'A starved CPU, a slow network between the members, or a very large request also delays etcd.',
  'etcd-split':
    'An old cluster may also still contact a reused address. Then remove that member from the old cluster, and reset nothing.',
  'kubelets-differ': 'During an upgrade it usually means only that a static pod has not restarted yet.',
  'kubeprism-refuses': 'It is normal while a node boots.',
  'node-down':
    'If the connection is refused, a machine is up at that address. Talos is still booting, a worker waits for its certificate from a control plane, or it is another machine. `ichor discover` lists the machines that answer.',
  'other-cluster': 'Rule out a wrong talosconfig before you wipe anything.',
  'port-blocked': 'The other node may also be down, or have another address now.',
  'registry-unreachable':
    'If the line has "lookup", the node cannot resolve the name of the registry or mirror: check that name and the name servers.',
  'role-too-weak':
    'Omni refuses some calls for every role, such as the one that talosctl uses to follow a reboot. With Omni, add `--wait=false` to such a command.',
  'talosconfig-expires': 'A wrong clock on this computer or on the node gives the same error.',
  'time-not-synced':
    'The node may also be unable to resolve the name of its time server. A short wait after a boot is normal.',
};
