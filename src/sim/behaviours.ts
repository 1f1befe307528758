/**
 * The simulator's behaviours, each marked with its evidence: `recorded` from real nodes, `read in source`, or `assumed`. `ichor sim --explain`
 * prints them, so that nobody mistakes an assumption for real Talos behaviour.
 */

import { ETCD_BEHAVIOURS } from './cluster/etcd-behaviours.ts';
import { KUBERNETES_BEHAVIOURS } from './cluster/kubernetes-behaviours.ts';
import { FACTORY_BEHAVIOURS } from './factory/behaviours.ts';
import { DISK_BEHAVIOURS } from './machine/disk-behaviours.ts';
import { PROXMOX_BEHAVIOURS } from './proxmox/behaviours.ts';
import { POWER_BEHAVIOURS } from './power/behaviours.ts';
import { SECRET_BEHAVIOURS } from './machine/secret-behaviours.ts';
import { SETTING_BEHAVIOURS } from './machine/setting-behaviours.ts';

export interface Behaviour {
  readonly name: string;
  readonly what: string;
  readonly mark: 'recorded' | 'read in source' | 'assumed';
  /** The source: a step of the recordings, an upstream file, or why it was assumed. */
  readonly source: string;
}

const SEQUENCER = 'siderolabs/talos internal/app/machined/pkg/runtime/v1alpha1/v1alpha1_sequencer.go';
const SERVER = 'siderolabs/talos internal/app/machined/internal/server/v1alpha1/v1alpha1_server.go';

export const BEHAVIOURS: readonly Behaviour[] = [
  {
    name: 'maintenance',
    what: 'In maintenance mode, port 50000 needs no client certificate. It serves a few methods up to 1.12, and the whole API with the os:reader role from 1.13 on.',
    mark: 'recorded',
    source: 'recordings 01 to 03 of all minors',
  },
  ...SETTING_BEHAVIOURS,
  {
    name: 'container',
    what: 'A node in a container has a veth and no physical link, no SMBIOS, no disks, and directories as STATE and EPHEMERAL. It refuses Reboot, Shutdown, Upgrade, Rollback and META. A Reset stops it, and neither drains, leaves etcd nor wipes.',
    mark: 'read in source',
    source: `siderolabs/talos internal/app/machined/pkg/runtime/mode.go; ${SEQUENCER}`,
  },
  {
    name: 'container-boot-id',
    what: "A container has its host's boot id, which does not change when the container restarts.",
    mark: 'assumed',
    source: 'Linux has one /proc/sys/kernel/random/boot_id for all namespaces, and Docker does not mask it',
  },
  {
    name: 'static-pod-replacement',
    what: "A changed static pod keeps running for a few seconds, and its replacement keeps the pod's startTime. A change to the scheduler also replaces the API server.",
    mark: 'recorded',
    source: 'seen on real Talos 1.13.9 with kubelets 1.33 and 1.34; siderolabs/talos k8s/render_config_static_pods.go',
  },
  {
    name: 'api-server-without-probe',
    what: "The API server's pod is Ready when its process starts, before /readyz passes, even if it is bound to a different address.",
    mark: 'recorded',
    source: 'seen on real Talos 1.13.9',
  },
  {
    name: 'reports-of-services',
    what: "Extension services report no health, and the kubelet's config omits zero values.",
    mark: 'read in source',
    source: 'siderolabs/talos system/services/extension.go, k8s/kubelet_spec.go',
  },
  {
    name: 'refused-label',
    what: 'If a worker has one label that a kubelet may not set, none of its labels reach its Node.',
    mark: 'recorded',
    source: 'seen on real Talos 1.13.9',
  },
  {
    name: 'maintenance-certificate',
    what: 'The maintenance certificate has CN=maintenance-service.talos.dev. Its CA has no name and is not sent.',
    mark: 'recorded',
    source: 'recordings 01-maintenance-tls',
  },
  {
    name: 'server-certificate',
    what: "The API certificate is signed by the config's CA and is valid for 24 h. Its SANs include 127.0.0.1 from 1.13 on, and the VIP on the node that holds it.",
    mark: 'recorded',
    source: 'recordings 06-tls; the VIP from siderolabs/talos secrets/api.go',
  },
  {
    name: 'tls',
    what: 'From 1.13 on, only TLS 1.3 is accepted. Unlike Talos, the simulator requires ALPN h2.',
    mark: 'recorded',
    source: 'recordings 01-maintenance-tls, 06-tls',
  },
  {
    name: 'client-certificates',
    what: 'The connection is closed if the client certificate is from a different CA, has expired, or has usages besides client authentication.',
    mark: 'recorded',
    source: 'recordings 06-auth',
  },
  {
    name: 'roles',
    what: 'Each role may call a fixed set of methods. Unknown roles grant nothing.',
    mark: 'recorded',
    source: 'recordings 06-auth, 07',
  },
  {
    name: 'apply-maintenance',
    what: 'In maintenance mode, ApplyConfiguration returns the codes and messages of each Talos minor. A partial config takes effect, and the node stays in maintenance mode.',
    mark: 'recorded',
    source: 'recordings 04',
  },
  {
    name: 'apply-configured',
    what: 'On a configured node, ApplyConfiguration supports dry runs and each mode, including STAGED; 1.14 rejects REBOOT. Any call except TRY cancels the pending rollback of a TRY, even a dry run or a rejected call. A second TRY rolls back to the config of the first TRY. On 1.12 and 1.13, no config is accepted between an apply that reboots and the next boot.',
    mark: 'read in source',
    source: 'recordings 10-day2; ' + SERVER + ', v1alpha1_runtime.go',
  },
  {
    name: 'follow-config',
    what: 'A config change restarts the affected kubelet, static pod or extension service. A kubelet or static pod with an argument or feature gate that Ichor knows to be wrong for its version never becomes healthy. A few wrong values make those, containerd or etcd crash; other settings are accepted. A service stops crashing after fifteen rounds, and stays unhealthy.',
    mark: 'read in source',
    source:
      'siderolabs/talos internal/app/machined/pkg/controllers: k8s/{kubelet_spec,kubelet_service,control_plane_static_pod}.go, runtime/extension_service.go',
  },
  {
    name: 'follow-place',
    what: 'A new address restarts the kubelet, which updates the Node. Static pods restart for each new name in their certificates. etcd updates its peer URLs only while it has quorum, and its client URL at its next start. A running member that loses the address of its URL is cut off; one that boots with a new address recovers if another member has kept its own. A new host name creates a second Node, and etcd uses it from its next start. Real host-network pods keep their old address, which is not simulated.',
    mark: 'read in source',
    source:
      'siderolabs/talos internal/app/machined/pkg/controllers: etcd/{spec,advertised_peer}.go, k8s/{nodeip,nodename,kubelet_spec,kubelet_service}.go, secrets/kubernetes_cert_sans.go',
  },
  {
    name: 'validation',
    what: 'Config validation covers only the Talos checks that matter during bring-up.',
    mark: 'recorded',
    source: 'recordings 04-maintenance-apply-invalid; the rest is not checked',
  },
  {
    name: 'kubernetes-images',
    what: 'A config is rejected if the image tag of the kubelet or a control plane component is not a version, or is a version that this Talos does not support.',
    mark: 'read in source',
    source: 'siderolabs/talos pkg/machinery/config/types/v1alpha1/v1alpha1_validation.go, RuntimeValidate',
  },
  {
    name: 'config-sources',
    what: 'A machine with no config on disk tries talos.config.early, talos.config and talos.config.inline, and then waits in maintenance mode. A partial config applies until the next source replaces it.',
    mark: 'read in source',
    source: 'siderolabs/talos internal/app/machined/pkg/controllers/config/acquire.go',
  },
  {
    name: 'config-download',
    what: "Variables are expanded only in the URL's query. Any status except 200 and 204 is retried after 1, 3, 7, 15 … s, for three hours. An empty response is an error and restarts the download. The API does not answer in the meantime.",
    mark: 'read in source',
    source:
      'siderolabs/talos pkg/download/download.go, internal/app/machined/pkg/runtime/v1alpha1/platform/metal/metal.go',
  },
  {
    name: 'config-device-flow',
    what: 'With talos.config.oauth.client_id, the console shows a code. The machine polls for the token, with two requests per attempt, until someone approves.',
    mark: 'read in source',
    source:
      'siderolabs/talos internal/app/machined/pkg/runtime/v1alpha1/platform/metal/oauth2/oauth2.go; golang.org/x/oauth2 internal/token.go',
  },
  {
    name: 'network-boot',
    what: "With --netboot, the firmware sends a DHCP request, chooses an offer, fetches the boot file by TFTP and runs iPXE scripts, all on this computer's network. It stops waiting once it has the offers that it needs, and treats any boot file that is not an image as iPXE. The simulated iPXE prefers the router's boot file to an offer without a priority, and then boots nothing.",
    mark: 'read in source',
    source:
      'tianocore/edk2 NetworkPkg/UefiPxeBcDxe/PxeBcDhcp4.c, ipxe/ipxe src/core/settings.c; the wait for more offers is not simulated',
  },
  {
    name: 'wipe-by-command-line',
    what: "talos.experimental.wipe=system on a boot server's kernel command line wipes the system disk before any config is loaded, and the machine reboots through its firmware. This repeats at every boot until the argument is removed.",
    mark: 'read in source',
    source: SEQUENCER + ', v1alpha1_sequencer_tasks.go (ResetSystemDiskPartitions)',
  },
  {
    name: 'command-line',
    what: 'Kernel arguments that supply a config work with --kernel-args, but not in a schematic. Only servers on this computer are contacted. An inline config is not validated, and retries have no jitter.',
    mark: 'assumed',
    source: 'a simplification of the simulator: nothing on the network is touched',
  },
  {
    name: 'hand-over',
    what: 'After an apply, the port is closed for 0.3 s (0.5 s up to 1.12). Open maintenance streams extend this to at most 10 s (5 s up to 1.12).',
    mark: 'recorded',
    source: 'recordings 05-apply-and-boot',
  },
  {
    name: 'silent-install',
    what: 'Up to 1.12, the API starts only after the install. The port is closed from the apply until the first boot from disk.',
    mark: 'read in source',
    source: 'siderolabs/talos 1.12 internal/app/machined/main.go',
  },
  {
    name: 'halt',
    what: 'If Talos is installed, a machine that boots from media with talos.halt_if_installed reads no config and serves no API. The reboot mode POWERCYCLE and the sysctl kernel.kexec_load_disabled prevent a kexec. A kexec starts the installed image; any other reboot follows the boot order.',
    mark: 'read in source',
    source: 'siderolabs/talos v1alpha1_sequencer.go `Initialize`, `haltIfInstalled`',
  },
  {
    name: 'network-start',
    what: 'An installed machine that boots from the network runs the served image from memory, with the config on its disk. It fetches no config and installs nothing. Upgrade and rollback change the image on disk, and a kexec then starts that image, except on arm64 up to 1.12, which reboots through the firmware. machined logs the image that it writes and the loading of the next kernel.',
    mark: 'read in source',
    source:
      'siderolabs/talos v1alpha1_sequencer.go, v1alpha1_sequencer_tasks.go `Upgrade`, `KexecPrepare`, controllers/config/acquire.go',
  },
  {
    name: 'install',
    what: 'A complete config starts the install on the first matching disk, whatever it contains. STATE, EPHEMERAL and user volumes are created before the machine reboots from that disk.',
    mark: 'read in source',
    source: SEQUENCER,
  },
  {
    name: 'install-fails',
    what: 'A missing install disk or a failed installer ends the sequence with an event that reports the cause. From 1.13 on, the API answers for another 4 s. The machine reboots into maintenance mode 10 s later.',
    mark: 'read in source',
    source: 'the 4 s were seen on a 1.13.9 with disks; siderolabs/talos internal/app/machined/main.go `handle`',
  },
  {
    name: 'unattended-install',
    what: 'With an UnattendedInstallConfig, 1.14 installs while it boots. UnattendedInstallStatuses reports pending while no disk matches, and failed until the next retry (the retry delay is a guess). Without that document, the machine keeps running from memory.',
    mark: 'read in source',
    source: 'siderolabs/talos runtime/unattended_install.go at v1.14.0-rc.1',
  },
  {
    name: 'boot-events',
    what: 'A boot emits its sequence, phase, task and service events in the same order as Talos.',
    mark: 'recorded',
    source: 'recordings 05-apply-and-boot (container mode)',
  },
  {
    name: 'worker-certificate',
    what: "A worker's secured API needs trustd to be running on a control plane whose firewall admits the worker to port 50001.",
    mark: 'read in source',
    source: 'siderolabs/talos secrets/api.go (worker certificates come from trustd)',
  },
  {
    name: 'vip',
    what: 'A control plane with a running etcd claims the VIP. It releases the VIP on a clean shutdown, or when a new config drops that address or its link. A dead holder blocks the VIP for 60 s, and so does one that leaves etcd.',
    mark: 'read in source',
    source:
      'siderolabs/talos network/operator/vip.go: an election with the default session of etcd/client/v3/concurrency, 60 s; network/operator_spec.go',
  },
  {
    name: 'node-keys',
    what: 'Talos writes the labels, annotations and taints of its config, and the names of its extensions, to its Node. It takes ownership of keys that are unset or have the same value, and leaves other keys alone.',
    mark: 'read in source',
    source: 'siderolabs/talos internal/app/machined/pkg/controllers/k8s/{node_apply,node_label_spec}.go',
  },
  {
    name: 'services',
    what: 'Services have states and events. Start, stop and restart are rejected where Talos rejects them.',
    mark: 'recorded',
    source: 'recordings 05, 07-admin-calls-as-admin',
  },
  {
    name: 'sequences',
    what: 'Reboot, shutdown, reset and upgrade pre-empt each other as in Talos, and a call that the sequence lock blocks still returns OK. A node drains before its etcd stops. After 10 s, a failed sequence reboots the node unchanged or powers it off. If no Kubernetes API accepts the cordon, upgrade and shutdown fail after a minute.',
    mark: 'read in source',
    source: 'recordings 14; siderolabs/talos internal/app/machined/main.go, pkg/runtime/sequencer.go, ' + SEQUENCER,
  },
  {
    name: 'boot-fails',
    what: 'A boot fails after 70 min if its services are not up, or after 35 min if its files cannot be written. The node then reboots, into the previous version if META key 6 holds a fallback entry. Only the events of the failed boot report the cause.',
    mark: 'read in source',
    source:
      'siderolabs/talos internal/app/machined/{main,revert}.go, v1alpha1_sequencer_tasks.go (StartAllServices, pauseOnFailure)',
  },
  {
    name: 'reset',
    what: 'A reset wipes the system disk (and every disk with a system volume), user disks, or volumes by id. From 1.12 on, a wiped partition is dropped; earlier versions keep it at its size. A graceful reset leaves etcd first, and aborts if that fails.',
    mark: 'read in source',
    source: SEQUENCER + ', internal/pkg/partition/wipe.go; siderolabs/talos pull request 12207',
  },
  {
    name: 'upgrade',
    what: 'LifecycleService writes the other boot entry and does not reboot. It serves one call at a time, and continues if the caller disconnects. MachineService.Upgrade pulls the image, checks every etcd member, drains and reboots. `force` skips the etcd check, as does `preserve` from 1.12.9, 1.13.4 and 1.14 on. The etcd lock of that method is released before the call returns, so it never blocks a simulated call. An installer rejects hosts that are too old or too new.',
    mark: 'read in source',
    source: 'siderolabs/talos internal/app/lifecycle/lifecycle.go, pkg/machinery/compatibility, ' + SERVER,
  },
  { name: 'rollback', what: 'A rollback swaps the boot entries and reboots.', mark: 'read in source', source: SERVER },
  {
    name: 'routing',
    what: 'Calls are routed or rejected by their `node` and `nodes` metadata. A fan-out returns one element per node.',
    mark: 'recorded',
    source: 'recordings 06-routing, 11-three-control-planes-routing, 12-worker',
  },
  {
    name: 'cosi',
    what: 'Get, List and Watch are served, with their control events. Access depends on the resource type and the role. All writes are rejected.',
    mark: 'recorded',
    source: 'recordings 03, 08',
  },
  {
    name: 'cosi-content',
    what: 'Only the resource types that are read during cluster bring-up have content; all others exist but are empty. proto_spec is only filled for ResourceDefinitions.',
    mark: 'assumed',
    source: 'a simplification of the simulator',
  },
  ...DISK_BEHAVIOURS,
  {
    name: 'network',
    what: 'Addresses are static, or come from DHCP or the platform. Any link or DHCP document disables default DHCP on all links.',
    mark: 'read in source',
    source: 'siderolabs/talos network/operator_config.go',
  },
  {
    name: 'surroundings',
    what: "The VLANs, subnets, gateways and private resolvers of a machine's network are inferred from the first config that it accepts in maintenance mode. A later config that does not match them isolates the machine: it loses its etcd peers and its Node, and its addresses are unreachable. The client is in the same subnet, so a wrong gateway does not affect it. Other etcd members and API servers notice a change immediately; real ones take seconds.",
    mark: 'assumed',
    source: 'standard switch and router behaviour',
  },
  {
    name: 'firewall',
    what: 'The ingress firewall filters new TCP connections to the Talos API, trustd, the Kubernetes API and etcd, and those of a probe to a node, also from a pod on that node. It passes all traffic between pods. Open Talos API connections survive. etcd members lose contact immediately, whereas real ones keep their open connections.',
    mark: 'read in source',
    source: 'siderolabs/talos internal/app/machined/pkg/controllers/network/nftables_chain_config.go',
  },
  {
    name: 'time-check',
    what: 'Time and TimeCheck answer if the node has an outbound route and, for a host name, a resolver. Otherwise they fail after 5 s. TimeStatus exists in maintenance mode too. From 1.14 on, the default server is asked over NTS.',
    mark: 'read in source',
    source: 'siderolabs/talos v1alpha1_time.go, time/sync.go, network/timeserver_config.go; texts of recordings 07',
  },
  {
    name: 'latencies',
    what: 'How long firmware, pulls, install, services and pods take.',
    mark: 'assumed',
    source: 'src/sim/latencies.ts; measured values are marked there',
  },
  {
    name: 'persistent-config',
    what: 'In all four minors, MachineConfigs has `persistent` as well as `v1alpha1`. After a boot from disk, `persistent` appears only once a config is applied in a mode other than TRY.',
    mark: 'read in source',
    source: 'siderolabs/talos internal/app/machined/pkg/controllers/config/acquire.go; recordings 08-cosi-as-admin',
  },
  {
    name: 'images',
    what: 'Every image outside an Image Factory exists, unless a fault rule says that it is missing. Pulls take the configured latency.',
    mark: 'assumed',
    source: 'a simplification of the simulator',
  },
  {
    name: 'image-content',
    what: 'A factory installer contains what its schematic lists. Other installers are looked up by name, and unknown ones are empty. `ichor sim` consults the cluster file when an image is pulled for the first time.',
    mark: 'assumed',
    source: 'a simplification of the simulator',
  },
  {
    name: 'extension-services',
    what: 'Extension services wait for containerd, for their ExtensionServiceConfig or EtcFileConfig, and for the device files of absent hardware. The boot finishes when all of them run.',
    mark: 'read in source',
    source: 'siderolabs/talos internal/app/machined/pkg/system/services/extension.go, v1alpha1_sequencer.go',
  },
  {
    name: 'devices',
    what: 'A machine has a host bridge, and PCI devices that match its `hardware` in the cluster file. The driver, module and device nodes appear if the extension is installed. A module that nothing else loads must also be listed in the config.',
    mark: 'assumed',
    source: 'the recorded nodes were containers and had no devices; src/sim/devices.ts',
  },
  {
    name: 'kernel-state',
    what: "LoadedKernelModules, KernelParamStatuses, WatchdogTimerStatuses and /proc/modules follow the config. Talos' own defaults are omitted.",
    mark: 'read in source',
    source: 'siderolabs/talos internal/app/machined/pkg/controllers/runtime; lists were empty on the recorded nodes',
  },
  {
    name: 'kernel-log',
    what: 'Dmesg has only a few lines: the boot, failed firmware loads, the GTT and GuC of GPUs, and messages from injected faults.',
    mark: 'read in source',
    source:
      'the kernel that siderolabs/pkgs builds: drivers/base/firmware_loader/main.c, drivers/gpu/drm/amd/amdgpu/amdgpu_ttm.c',
  },
  {
    name: 'overlay-links',
    what: "An overlay network has a link and an address while its service runs. NodeAddresses omits that address, so it never becomes the node's own.",
    mark: 'assumed',
    source: 'a simplification of the simulator',
  },
  {
    name: 'written-files',
    what: 'A file written below /var is stored on the partition mounted there, and is visible only while that partition is mounted.',
    mark: 'assumed',
    source: 'standard Linux behaviour; simulated pods write no files',
  },
  {
    name: 'watch-history',
    what: 'A Watch returns nothing for tail_events and bookmarks, because past events are not stored.',
    mark: 'assumed',
    source: 'a simplification of the simulator',
  },
  {
    name: 'dead-machine',
    what: 'A powered-off machine closes its connections and refuses new ones. Only the `silent` fault sends no TCP reset.',
    mark: 'assumed',
    source: 'a loopback socket cannot imitate a dead host',
  },
  {
    name: 'alerts',
    what: 'Over sockets, only a missing client certificate causes a TLS alert. Other rejections just close the connection.',
    mark: 'assumed',
    source: 'Node.js verifies certificates after the handshake',
  },
  ...KUBERNETES_BEHAVIOURS,
  ...FACTORY_BEHAVIOURS,
  ...ETCD_BEHAVIOURS,
  ...SECRET_BEHAVIOURS,
  ...PROXMOX_BEHAVIOURS,
  ...POWER_BEHAVIOURS,
];
