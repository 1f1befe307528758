/**
 * What a pasted message must show before a rule's text counts. A rule's finder knows which log it reads. A pasted line can come from any
 * program, on any computer, and many of them share Go's and the kernel's phrases.
 */

export interface Sign {
  /** The rule's texts that this is about. Default: all. */
  readonly texts?: readonly string[];
  readonly needs?: RegExp;
  /** Signs of another source or cause. */
  readonly unless?: readonly RegExp[];
}

/** Talos has no home folders, drive letters, shell or Docker. */
export const COMPUTER: RegExp =
  /(^|[\s"'])(\/(home|Users|var\/folders)\/|~\/|[A-Z]:\\)|^-?(bash|zsh|fish|docker|podman):|connectex|Error response from daemon|\/var\/lib\/docker/;

const NODE =
  /\[talos\]|controller-runtime|kubelet|containerd|machined|pull (and unpack )?image|time query|serving dns request/i;
const ETCD = /etcd|raft|mvcc/i;
const TALOS_CLIENT = /rpc error|talosctl|:50000\b|server preface|authentication handshake/i;
const OTHER_TLS_CLIENT = /\[talos\]|etcd-|:23(79|80)\b|:50001\b|rejected connection|https:\/\/|addrConn|\bCSR\b/i;
const PULL = /\bpull(ing)? (and unpack |image|access|rate)|\/v2\/|resolve (reference|image)|toomanyrequests:/i;
/** Helm, Flux and image builders use containerd's library, with logins and CAs of their own. */
const OTHER_PULLER =
  /\bcharts?\b|oci:\/\/|\bartifact\b|(helm|oci|image)repository|(installation|upgrade) failed|^error: failed to (do|auth)|failed to (push|solve)/i;
const CONTROL_PLANE = /apiserver|controller-manager|scheduler/i;
const NOT_YET_VALID = /current time .* is before/i;

const FROM_TALOSCTL: Sign = { needs: TALOS_CLIENT, unless: [OTHER_TLS_CLIENT] };
const NO_OTHER_PULLER: Sign = { unless: [COMPUTER, OTHER_PULLER] };
const FROM_PULL: Sign = { ...NO_OTHER_PULLER, needs: PULL };
const BAD_FLAG = 'invalid argument … for … flag';

/** By rule id. A text counts only if the message satisfies every sign that is about it. */
export const SIGNS: Readonly<Record<string, readonly Sign[]>> = {
  'boot-media-too-old': [{ needs: /"v1alpha1\\*": not registered/i }],
  'boot-partition-full': [{ needs: /\/boot\/(A|B|EFI)\/|EFI\/Linux/i }],
  'client-certificate-usage': [{ unless: [OTHER_TLS_CLIENT] }],
  'clock-wrong': [{ needs: /x509|certificate/i }],
  'cni-fails': [{ unless: [/no IP addresses|range is full|multus/i] }],
  'config-set-twice': [{ texts: ['duplicate document', 'conflicting documents'], needs: /config|v1alpha1|talos/i }],
  'containerd-fails': [{ texts: ['failed to load TOML'], needs: /containerd|\bcri\b/i }, { unless: [COMPUTER] }],
  'control-plane-bad-argument': [
    { texts: ['unknown flag: --', BAD_FLAG], needs: CONTROL_PLANE },
    { unless: [/kubelet flag|kubelet config|kube-proxy/i] },
  ],
  'disk-errors': [{ unless: [/\b(sr|fd|loop|rbd|nbd|drbd)\d|DISCARD|WRITE_ZEROES/] }],
  'disk-full': [
    { texts: ['DiskPressure'], unless: [/NoDiskPressure|DiskPressure\W+False/i] },
    {
      texts: ['no space left on device'],
      needs: /\/var\/(lib\/(containerd|kubelet|etcd)|log\/(pods|containers|audit))|EPHEMERAL|extract layer/,
      // The kernel gives the same error for exhausted watches and cgroups.
      unless: [COMPUTER, /inotify|watch|cgroup|kubernetes\.io[~/]csi/i],
    },
  ],
  'dns-fails': [{ needs: NODE, unless: [COMPUTER, /\.svc\b|\.0\.10:53/] }],
  'endpoint-without-port': [
    { needs: /https:\/\/[^/:]+\/(api\/v1\/(nodes|namespaces)|(apis?|version)\?timeout)/, unless: [/webhook/i] },
  ],
  'etcd-bad-argument': [{ texts: ['flag provided but not defined', 'invalid value … for flag'], needs: /\betcd\b/i }],
  'etcd-data-newer': [{ needs: /etcd|version \W*3\.\d/i, unless: [OTHER_PULLER] }],
  'etcd-full': [{ texts: ['NOSPACE'], needs: /\bnospace\b/i }],
  'etcd-split': [{ needs: new RegExp(`${ETCD.source}|request|remote-peer`, 'i') }],
  'image-damaged': [
    {
      needs: /\bexec:? \W*\/|exec user process|container process|kubelet|etcd/i,
      unless: [COMPUTER, /ipxe|module|fork\/exec|talosctl|kubectl|\b(helm|flux|sops):/i],
    },
  ],
  'image-not-found': [NO_OTHER_PULLER],
  'image-pull-fails': [{ unless: [COMPUTER, /no space left/i] }],
  'insecure-refused': [FROM_TALOSCTL],
  'kubelet-bad-setting': [{ texts: [BAD_FLAG], needs: /kubelet/i }, { unless: [CONTROL_PLANE, /kube-proxy/i] }],
  'kubelet-certificate-expired': [
    { texts: ['client certificate has expired'], needs: /kubelet|currently active|transport\.go/i },
  ],
  'kubelet-stopped': [{ needs: /kubelet/i }],
  'kubelets-differ': [{ needs: /kube|got \W*\d/i }],
  'kubernetes-version-refused': [{ texts: ['unsupported upgrade path'], needs: /path 1\.\d+ ?->|kube/i }],
  'kvm-missing': [{ unless: [COMPUTER, /permission denied/i] }],
  'legacy-iptables': [{ unless: [COMPUTER, /permission denied/i] }],
  'name-not-in-certificate': [
    {
      needs: /:(6443|50000)\b|kubernetes\.default|Unable to connect to the server|authentication handshake/i,
      unless: [PULL, /webhook|etcd|:(2379|2380|10250)\b/i],
    },
  ],
  'other-cluster': [FROM_TALOSCTL],
  'pod-unschedulable': [{ needs: /\d\/\d+ nodes/, unless: [/unbound immediate/i] }],
  'pods-refused': [
    { texts: ['exceeded quota', 'failed quota'], needs: /\bpods?\b|(limits|requests)\.(cpu|memory)/i },
    { texts: ['denied the request', 'denied request'], needs: /\bpods \\?"|Error creating:/i },
  ],
  'proxmox-content-type': [{ needs: /storage '|storage does not support/i }],
  'registry-login': [FROM_PULL, { unless: [/dial tcp|x509|timeout|\b(429|50\d) /i] }],
  'registry-rate-limit': [FROM_PULL],
  'registry-tls': [
    NO_OTHER_PULLER,
    { texts: ['server gave HTTP response to HTTPS client'], needs: PULL },
    { unless: [/has expired or is not yet valid/i] },
  ],
  'registry-unreachable': [NO_OTHER_PULLER],
  'role-too-weak': [{ needs: /desc = not authorized/i }],
  'serving-certificate-pending': [
    { texts: ['remote error: …tls: …internal error'], needs: /:10250\b|dialing backend/i },
  ],
  'talosconfig-expires': [FROM_TALOSCTL, { unless: [NOT_YET_VALID] }],
  'talosconfig-mismatch': [FROM_TALOSCTL],
  'talosconfig-missing': [{ texts: ['no context is set'], needs: /talos|^(error[^:]*: )?no context is set$/i }],
  'vip-not-held': [{ needs: /\bvip\b|\[talos\]|operator/i }],
  'volume-without-room': [{ needs: /matched|volume/i }],
  'webhook-down': [{ unless: [/x509/i] }],
};
