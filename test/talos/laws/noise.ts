/** The keys of a snapshot that change without any edit, each with its reason. */

export const NOISE: readonly (readonly [keys: RegExp, reason: string])[] = [
  [/[/ ](veth|cni0)/, 'links of pods come and go with the pods'],
  [
    /^LinkStatuses\/eth0\.veth\./,
    'Talos takes whichever link has the index of the peer, which is outside the container',
  ],
  [
    /^(Link|Address|Route)Statuses\/.*\.(index|linkIndex|outLinkIndex)$/,
    'links are numbered in the order of their creation',
  ],
  [
    /^LinkStatuses\/br-vms\.hardwareAddr$|br-vms\/(inet6\/\/)?fe80::\w/,
    'a bridge without ports gets a random MAC, and its link-local address follows it',
  ],
  [/^Node\.annotations\.ichor\.dev\/aftereffects$/, "it is Ichor's record of what the run announced"],
  [/^kubelet\.staticPodURL$/, 'Talos serves static pods on a random port'],
  [
    /^file \/etc\/kubernetes\/kubelet\.yaml$/,
    'it holds that port; the keys `kubelet.…` have its settings as the kubelet reports them',
  ],
  [/^process etcd --initial-cluster/, 'etcd gets these only at its first start'],
  [/\/tcp_fastopen_key$/, 'the kernel draws it at each boot'],
  [/\/nf_conntrack_count$/, 'it counts connections'],
];
