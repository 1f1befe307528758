/** The keys of a snapshot that change without any edit, each with its reason. */

const OF_MEMORY = new RegExp(
  [
    String.raw`^Node\.\w+\.memory$`,
    String.raw`^/proc/sys/fs/(file-max|epoll/max_user_watches|fanotify/max_user_marks)$`,
    String.raw`^/proc/sys/(kernel/threads-max|vm/min_free_kbytes|net/ipv4/(tcp|udp)_mem)$`,
    String.raw`^/proc/sys/user/max_(fanotify_marks|(cgroup|ipc|mnt|net|pid|time|uts)_namespaces)$`,
    String.raw`^/sys/module/fuse/parameters/max_user_`,
    String.raw`^KernelParamStatuses/.*(max_user_watches|max_user_namespaces)\.default$`,
  ].join('|'),
);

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
  [/^LinkStatuses\/bond0\.hardwareAddr$/, "Debian's bonding module makes this unused link with a random MAC"],
  [
    /^EthernetStatuses\/vlan-iot\.linkState$/,
    'Talos reads it only at a change, and may do so before the new link is up',
  ],
  [OF_MEMORY, 'the kernel derives them from its free memory, which differs a little from boot to boot'],
  [/\/kernel\/bootloader_(type|version)$/, 'the boot after the install is a kexec, and the later ones are not'],
  [/^Node\.annotations\.ichor\.dev\/aftereffects$/, "it is Ichor's record of what the run announced"],
  [/^pod test( |$)/, "it is the pod of Ichor's probe, which may still be ending"],
  [/^kubelet\.staticPodURL$/, 'Talos serves static pods on a random port'],
  [
    /^file \/etc\/kubernetes\/kubelet\.yaml$/,
    'it holds that port; the keys `kubelet.…` have its settings as the kubelet reports them',
  ],
  [
    /^process etcd \/etc\/hosts$/,
    'etcd keeps the file of its start, but Talos gives it addresses for its peers, so it looks up no host entry',
  ],
  [/^process etcd --initial-cluster/, 'etcd gets these only at its first start'],
  [/\/tcp_fastopen_key$/, 'the kernel draws it at each boot'],
  [/\/nf_conntrack_count$/, 'it counts connections'],
  [/^\/proc\/sys\/fs\/(dentry-state|inode-(nr|state)|file-nr)$/, "they count the kernel's open and cached files"],
  [/^\/proc\/sys\/kernel\/random\/(uuid|boot_id)$/, 'the kernel draws them at each read, and at each boot'],
  [/^\/sys\/module\/damon_stat\//, "Debian's kernel reports its measurements of the memory there"],
  [/^LoadedKernelModules\/\w+\.referenceCount$/, 'it counts the users of a module'],
  [
    /^LoadedKernelModules\/(sch_fq|tcp_bbr)\.|\/tcp_(allowed|available)_congestion_control$/,
    'the kernel loads these modules when a setting first names them, and they do nothing without it',
  ],
  [
    /^Services\/\w+\.healthy$/,
    "under emulation a health check times out now and then; the scenario checks the node's health itself",
  ],
];
