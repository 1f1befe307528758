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
    what: 'Maintenance answers on port 50000 without client certificates: few methods up to 1.12, the whole API with the rights of os:reader since 1.13.',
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
    what: 'The boot id of a container is that of its host, and stays the same when the container starts again.',
    mark: 'assumed',
    source: 'Linux has one /proc/sys/kernel/random/boot_id for all namespaces, and Docker does not cover it',
  },
  {
    name: 'static-pod-replacement',
    what: "A changed static pod runs on for some seconds, and its replacement keeps the pod's startTime. A change of the scheduler replaces the API server too.",
    mark: 'recorded',
    source: 'seen on real Talos 1.13.9 with kubelets 1.33 and 1.34; siderolabs/talos k8s/render_config_static_pods.go',
  },
  {
    name: 'api-server-without-probe',
    what: "The API server's pod is Ready when its process starts, before /readyz passes, and also when it is bound to another address.",
    mark: 'recorded',
    source: 'seen on real Talos 1.13.9',
  },
  {
    name: 'reports-of-services',
    what: "Services of extensions have no health, and the kubelet's config leaves zero values out.",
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
    what: 'The maintenance certificate is CN=maintenance-service.talos.dev of an unnamed authority that is not sent.',
    mark: 'recorded',
    source: 'recordings 01-maintenance-tls',
  },
  {
    name: 'server-certificate',
    what: "The API certificate is signed by the config's authority for 24 h; 127.0.0.1 is among its names since 1.13; an owner of the VIP gets it added.",
    mark: 'recorded',
    source: 'recordings 06-tls; the VIP from siderolabs/talos secrets/api.go',
  },
  {
    name: 'tls',
    what: 'Since 1.13 TLS 1.3 only; ALPN h2 is needed by the simulator although Talos does not need it.',
    mark: 'recorded',
    source: 'recordings 01-maintenance-tls, 06-tls',
  },
  {
    name: 'client-certificates',
    what: 'Client certificates of another authority, expired, or with more purposes than client authentication end the connection.',
    mark: 'recorded',
    source: 'recordings 06-auth',
  },
  {
    name: 'roles',
    what: 'Roles and the methods that they may call; unknown roles grant nothing.',
    mark: 'recorded',
    source: 'recordings 06-auth, 07',
  },
  {
    name: 'apply-maintenance',
    what: 'ApplyConfiguration in maintenance, with the codes and texts of each minor; partial configs take effect and the node stays in maintenance.',
    mark: 'recorded',
    source: 'recordings 04',
  },
  {
    name: 'apply-configured',
    what: 'ApplyConfiguration on a configured node: modes, dry run, STAGED, the refusal of REBOOT on 1.14. Any call but TRY, also a dry run or one that is refused, leaves a tried config where it is; a second TRY falls back to the first. On 1.12 and 1.13 nothing is taken between an apply that reboots and the next boot.',
    mark: 'read in source',
    source: 'recordings 10-day2; ' + SERVER + ', v1alpha1_runtime.go',
  },
  {
    name: 'follow-config',
    what: 'A config change restarts the affected kubelet, static pod or extension service. A kubelet or static pod with an argument or feature gate that Ichor knows to be wrong for its version never becomes healthy; other arguments are accepted.',
    mark: 'read in source',
    source:
      'siderolabs/talos internal/app/machined/pkg/controllers: k8s/{kubelet_spec,kubelet_service,control_plane_static_pod}.go, runtime/extension_service.go',
  },
  {
    name: 'follow-place',
    what: 'Another address restarts the kubelet, which changes the Node, and static pods for each new name in their certificates; etcd changes its peer URL at once and its client URL when it starts again. Another name makes a second Node, and is known to etcd from its next start on. Pods on the network of the host go on with the address that they were started with, which the simulator does not show.',
    mark: 'read in source',
    source:
      'siderolabs/talos internal/app/machined/pkg/controllers: etcd/{spec,advertised_peer}.go, k8s/{nodeip,nodename,kubelet_spec,kubelet_service}.go, secrets/kubernetes_cert_sans.go',
  },
  {
    name: 'validation',
    what: "Configs are validated only with those of Talos' checks that bring-up runs into.",
    mark: 'recorded',
    source: 'recordings 04-maintenance-apply-invalid; the rest is not checked',
  },
  {
    name: 'kubernetes-images',
    what: 'A config is refused when the image of the kubelet, or of a part of the control plane, has no version as its tag, or one that this Talos does not run.',
    mark: 'read in source',
    source: 'siderolabs/talos pkg/machinery/config/types/v1alpha1/v1alpha1_validation.go, RuntimeValidate',
  },
  {
    name: 'config-sources',
    what: 'Without a config on its disk a machine looks for one in talos.config.early, talos.config and talos.config.inline, and then waits in maintenance; what is incomplete takes effect until the next source replaces it.',
    mark: 'read in source',
    source: 'siderolabs/talos internal/app/machined/pkg/controllers/config/acquire.go',
  },
  {
    name: 'config-download',
    what: 'Variables are in the query only; anything but 200 and 204 is tried again after gaps of 1, 3, 7, 15 … s for three hours; an empty answer is an error, after which everything begins again. The API answers nothing meanwhile.',
    mark: 'read in source',
    source:
      'siderolabs/talos pkg/download/download.go, internal/app/machined/pkg/runtime/v1alpha1/platform/metal/metal.go',
  },
  {
    name: 'config-device-flow',
    what: 'With talos.config.oauth.client_id a code is shown on the console, and the token is asked for twice each time, until somebody has approved.',
    mark: 'read in source',
    source:
      'siderolabs/talos internal/app/machined/pkg/runtime/v1alpha1/platform/metal/oauth2/oauth2.go; golang.org/x/oauth2 internal/token.go',
  },
  {
    name: 'network-boot',
    what: 'With --netboot firmware asks by DHCP, chooses among the offers, fetches the boot file by TFTP and runs iPXE scripts, all over the network of this computer. It does not wait for further offers once it has enough, and takes every boot file that is no image for iPXE. That iPXE prefers a boot file of the router to an offer without a priority, and then boots nothing.',
    mark: 'read in source',
    source:
      'tianocore/edk2 NetworkPkg/UefiPxeBcDxe/PxeBcDhcp4.c, ipxe/ipxe src/core/settings.c; the waiting is left out',
  },
  {
    name: 'wipe-by-command-line',
    what: 'talos.experimental.wipe=system on the line of a boot server wipes the system disk before a config is looked for, and the machine restarts through its firmware; at every boot, as long as the argument is there.',
    mark: 'read in source',
    source: SEQUENCER + ', v1alpha1_sequencer_tasks.go (ResetSystemDiskPartitions)',
  },
  {
    name: 'command-line',
    what: 'Arguments that lead to a config count when they are given with --kernel-args, not when a schematic carries them, and only servers on this computer are asked. A config on the command line itself is not judged, and the jitter of Talos’ gaps is left out.',
    mark: 'assumed',
    source: 'a simplification of the simulator: nothing on the network is touched',
  },
  {
    name: 'hand-over',
    what: 'After an apply the port is closed for 0.3 s (0.5 s up to 1.12), or as long as maintenance streams are open, at most 10 s (5 s).',
    mark: 'recorded',
    source: 'recordings 05-apply-and-boot',
  },
  {
    name: 'silent-install',
    what: 'Up to 1.12 the API starts after the install: from the config to the first boot from disk the port is closed.',
    mark: 'read in source',
    source: 'siderolabs/talos 1.12 internal/app/machined/main.go',
  },
  {
    name: 'halt',
    what: 'Booted from a medium with talos.halt_if_installed while Talos is on a disk, it reads no config and opens no API. The reboot mode POWERCYCLE and the sysctl kernel.kexec_load_disabled prevent a kexec. A kexec starts what is installed; machines without one go by their boot order.',
    mark: 'read in source',
    source: 'siderolabs/talos v1alpha1_sequencer.go `Initialize`, `haltIfInstalled`',
  },
  {
    name: 'network-start',
    what: 'An installed machine that is started from the network runs what it is given from memory, with the config of its disk; it asks for none and installs nothing. Upgrade and rollback change the disk, and a kexec then starts that: not on arm64 up to 1.12, whose reboots go through the firmware. machined logs what it writes and when the next kernel is loaded.',
    mark: 'read in source',
    source:
      'siderolabs/talos v1alpha1_sequencer.go, v1alpha1_sequencer_tasks.go `Upgrade`, `KexecPrepare`, controllers/config/acquire.go',
  },
  {
    name: 'install',
    what: 'A complete config starts the install on the first matching disk, with any content. STATE, EPHEMERAL and user volumes are made before the machine reboots from it.',
    mark: 'read in source',
    source: SEQUENCER,
  },
  {
    name: 'install-fails',
    what: 'A missing install disk, or an installer that fails, ends the sequence with an event that says why. The API answers 4 s more (from 1.13 on); 10 s later the machine reboots into maintenance.',
    mark: 'read in source',
    source: 'the 4 s were seen on a 1.13.9 with disks; siderolabs/talos internal/app/machined/main.go `handle`',
  },
  {
    name: 'unattended-install',
    what: '1.14 installs by UnattendedInstallConfig beside its boot and tells of it in UnattendedInstallStatuses: pending while no disk matches, failed until it tries again (the pause before that is a guess). Without one it runs on from memory.',
    mark: 'read in source',
    source: 'siderolabs/talos runtime/unattended_install.go at v1.14.0-rc.1',
  },
  {
    name: 'boot-events',
    what: 'Order of sequences, phases, tasks and service events of a boot.',
    mark: 'recorded',
    source: 'recordings 05-apply-and-boot (container mode)',
  },
  {
    name: 'worker-certificate',
    what: "A worker's secured API needs a running trustd of a control plane.",
    mark: 'read in source',
    source: 'siderolabs/talos secrets/api.go (worker certificates come from trustd)',
  },
  {
    name: 'vip',
    what: 'A control plane with a running etcd takes the VIP; one that goes down in order, or has another config without that address or its link, gives it back; a dead one blocks it for 60 s.',
    mark: 'read in source',
    source:
      'siderolabs/talos network/operator/vip.go: an election with the default session of etcd/client/v3/concurrency, 60 s; network/operator_spec.go',
  },
  {
    name: 'node-keys',
    what: 'Talos writes the labels, annotations and taints of its config and the names of its extensions to its Node: keys that are free or equal become its own, those of others stay. That a worker is refused some keys is left out.',
    mark: 'read in source',
    source: 'siderolabs/talos internal/app/machined/pkg/controllers/k8s/{node_apply,node_label_spec}.go',
  },
  {
    name: 'services',
    what: 'Service states and their events; start, stop and restart with their refusals.',
    mark: 'recorded',
    source: 'recordings 05, 07-admin-calls-as-admin',
  },
  {
    name: 'sequences',
    what: 'Reboot, shutdown, reset, upgrade; which takes over which; a locked one is answered OK. A node drains before its etcd stops. One that fails reboots the node as it was after 10 s, or powers it off; without a Kubernetes API that takes the cordon, upgrade and shutdown fail after a minute.',
    mark: 'read in source',
    source: 'recordings 14; siderolabs/talos internal/app/machined/main.go, pkg/runtime/sequencer.go, ' + SEQUENCER,
  },
  {
    name: 'boot-fails',
    what: 'A boot whose services are not up after 70 min fails, and so does one whose files cannot be written, after 35 min. The node reboots, into the version before while META has key 6. Only the events of that boot say why.',
    mark: 'read in source',
    source:
      'siderolabs/talos internal/app/machined/{main,revert}.go, v1alpha1_sequencer_tasks.go (StartAllServices, pauseOnFailure)',
  },
  {
    name: 'reset',
    what: 'The system disk with every disk that has a system volume, user disks, or volumes by id; from 1.12 on a wiped partition is dropped, before it stays as large as it was. Graceful leaves etcd first and aborts when that fails.',
    mark: 'read in source',
    source: SEQUENCER + ', internal/pkg/partition/wipe.go; siderolabs/talos pull request 12207',
  },
  {
    name: 'upgrade',
    what: 'LifecycleService writes the other boot entry, one call at a time, goes on without its caller and does not reboot. MachineService.Upgrade pulls, asks every member of etcd unless it is forced (or told to preserve, from 1.12.9, 1.13.4 and 1.14 on), drains and reboots; its lock in etcd is free before it answers, so that it is never met here. An installer refuses hosts that are too old or too new.',
    mark: 'read in source',
    source: 'siderolabs/talos internal/app/lifecycle/lifecycle.go, pkg/machinery/compatibility, ' + SERVER,
  },
  { name: 'rollback', what: 'Swaps the boot entries and reboots.', mark: 'read in source', source: SERVER },
  {
    name: 'routing',
    what: 'node and nodes metadata, fan-out with one element per node, refusals.',
    mark: 'recorded',
    source: 'recordings 06-routing, 11-three-control-planes-routing, 12-worker',
  },
  {
    name: 'cosi',
    what: 'Get, List and Watch with their bookkeeping events; access by type and role; every write refused.',
    mark: 'recorded',
    source: 'recordings 03, 08',
  },
  {
    name: 'cosi-content',
    what: 'Types that bring-up reads have content; all others exist and are empty. proto_spec is only filled for ResourceDefinitions.',
    mark: 'assumed',
    source: 'a simplification of the simulator',
  },
  ...DISK_BEHAVIOURS,
  {
    name: 'network',
    what: 'Static, DHCP and platform addresses; a link or DHCP document switches default DHCP off everywhere.',
    mark: 'read in source',
    source: 'siderolabs/talos network/operator_config.go',
  },
  {
    name: 'surroundings',
    what: 'VLANs, subnets, gateways and private resolvers around a machine are those of the first config that it takes from maintenance. A later config that does not fit them cuts it off: it loses its etcd peers and its Node, and its addresses lead nowhere. The client is in the same subnet, so that a wrong gateway does not cut it off. Other members and API servers reach it or not at once, without the seconds that it takes them to notice.',
    mark: 'assumed',
    source: 'as any switch and router do it',
  },
  {
    name: 'firewall',
    what: 'The ingress firewall decides about new TCP connections to the Talos API, the Kubernetes API and etcd; open ones to the Talos API go on. Members of etcd lose each other at once, where real ones keep the connections that they have.',
    mark: 'read in source',
    source: 'siderolabs/talos internal/app/machined/pkg/controllers/network/nftables_chain_config.go',
  },
  {
    name: 'time-check',
    what: 'Time and TimeCheck answer if the node has an outbound route and, for a host name, a resolver. Otherwise they fail after 5 s.',
    mark: 'read in source',
    source: 'siderolabs/talos internal/app/machined/internal/server/v1alpha1/v1alpha1_time.go; texts of recordings 07',
  },
  {
    name: 'latencies',
    what: 'How long firmware, pulls, install, services and pods take.',
    mark: 'assumed',
    source: 'src/sim/latencies.ts; measured ones say so',
  },
  {
    name: 'persistent-config',
    what: 'MachineConfigs holds `persistent` beside `v1alpha1` in all four minors, but after a boot from the disk only once a config was applied (not tried).',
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
    what: 'A factory installer contains what its schematic lists. Other installers are looked up by name, and unknown ones are empty. `ichor sim` asks the cluster file when an image is pulled for the first time.',
    mark: 'assumed',
    source: 'a simplification of the simulator',
  },
  {
    name: 'extension-services',
    what: 'Services come with extensions: they wait for containerd, for their ExtensionServiceConfig or EtcFileConfig, and for files of hardware that is not there; the boot ends when all run. The 70 minutes after which Talos gives up are left out.',
    mark: 'read in source',
    source: 'siderolabs/talos internal/app/machined/pkg/system/services/extension.go, v1alpha1_sequencer.go',
  },
  {
    name: 'devices',
    what: 'PCI devices that fit the hardware names of the spec; driver, module and device nodes are there when the extension is, and where nothing else loads the module, when the config lists it.',
    mark: 'assumed',
    source: 'the recorded nodes were containers and had no devices; src/sim/devices.ts',
  },
  {
    name: 'kernel-state',
    what: 'LoadedKernelModules, KernelParamStatuses, WatchdogTimerStatuses and /proc/modules follow the config; what Talos sets by itself is left out.',
    mark: 'read in source',
    source: 'siderolabs/talos internal/app/machined/pkg/controllers/runtime; lists were empty on the recorded nodes',
  },
  {
    name: 'kernel-log',
    what: 'Dmesg has a few lines: the boot, firmware that a device asks for in vain, GTT and GuC of graphics, and what a fault makes the kernel say.',
    mark: 'read in source',
    source:
      'the kernel that siderolabs/pkgs builds: drivers/base/firmware_loader/main.c, drivers/gpu/drm/amd/amdgpu/amdgpu_ttm.c',
  },
  {
    name: 'overlay-links',
    what: 'A link and an address of an overlay network are there while its service runs; NodeAddresses leave them out, so that they never become the node’s own.',
    mark: 'assumed',
    source: 'a simplification of the simulator',
  },
  {
    name: 'written-files',
    what: 'A file written below /var is stored on the partition mounted there, and is visible only while that partition is mounted.',
    mark: 'assumed',
    source: 'as any Linux does it; no pod runs that could write',
  },
  {
    name: 'watch-history',
    what: 'tail_events and bookmarks of a Watch give nothing: past events of a type are not kept.',
    mark: 'assumed',
    source: 'a simplification of the simulator',
  },
  {
    name: 'dead-machine',
    what: 'A machine without power closes its connections and refuses new ones; only `silent` shows no reset at all.',
    mark: 'assumed',
    source: 'a loopback socket cannot be left behind by a dead host',
  },
  {
    name: 'alerts',
    what: 'Only a missing client certificate gets its TLS alert over sockets; other refusals are a closed connection.',
    mark: 'assumed',
    source: 'Node decides about certificates after the handshake',
  },
  ...KUBERNETES_BEHAVIOURS,
  ...FACTORY_BEHAVIOURS,
  ...ETCD_BEHAVIOURS,
  ...SECRET_BEHAVIOURS,
  ...PROXMOX_BEHAVIOURS,
  ...POWER_BEHAVIOURS,
];
