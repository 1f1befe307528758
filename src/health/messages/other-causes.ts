/** By rule id: the other common causes of the rule's messages. A cluster's evidence can rule them out, but a message alone cannot. */
export const OTHER_CAUSES: Readonly<Record<string, string>> = {
  'address-overlap':
    "etcd also waits for its spec for a moment in each boot, and for good if none of the node's addresses is in `etcd.advertisedSubnets`.",
  'api-server-down':
    'A new cluster has no API server, and no VIP, until etcd is bootstrapped. The kubeconfig may also have an old address.',
  'boot-media-too-old':
    'An installed node or a talosctl that is older than the config says the same, and so does a misspelt `kind`.',
  'cilium-capabilities': 'Any other pod that asks for SYS_MODULE or SYS_BOOT fails in the same way.',
  'cni-missing': 'It is also printed while an installed CNI starts, or if its agent crashes.',
  'etcd-not-bootstrapped':
    'A control plane that cannot reach an existing cluster prints it too, and must not be bootstrapped.',
  'etcd-slow-disk': 'A starved CPU, a slow network between the members, or a very large request also delays etcd.',
  'etcd-split':
    'A former cluster may also still call a reused address. Then remove that member from the former cluster, and reset nothing.',
  'kubelets-differ': 'During an upgrade it usually means only that a static pod has not restarted yet.',
  'kubeprism-refuses': 'It is normal while a node boots.',
  'node-down':
    'If the connection is refused, a machine is up at that address: Talos is still booting, a worker waits for its certificate from a control plane, or it is another machine. `ichor discover` lists the machines that answer.',
  'other-cluster': 'Rule out a wrong talosconfig before you wipe anything.',
  'port-blocked': 'The other node may also be down, or have another address now.',
  'registry-unreachable':
    'If the line has "lookup", the node cannot resolve the name of the registry or mirror: check that name and the name servers.',
  'role-too-weak':
    'Omni refuses some calls whatever the role, such as the file read with which talosctl follows a reboot. Behind Omni, no certificate helps: add `--wait=false` to such a command.',
  'talosconfig-expires': 'A wrong clock on this computer or on the node gives the same error.',
  'time-not-synced':
    'The node may also be unable to resolve the name of its time server. A short wait after a boot is normal.',
};
