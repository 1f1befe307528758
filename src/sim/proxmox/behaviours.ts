/** The behaviours of the simulated Proxmox VE, and their sources. None was recorded from a real host. */
import type { Behaviour } from '../behaviours.ts';

export const PROXMOX_BEHAVIOURS: readonly Behaviour[] = [
  {
    name: 'proxmox-envelope',
    what: 'Answers are `{data}`; errors are in the reason phrase, and by parameter in `errors`. A missing machine is a 500, not a 404.',
    mark: 'read in source',
    source: 'proxmox/pve-http-server APIServer/Formatter/Standard.pm; pve-guest-common AbstractConfig.pm',
  },
  {
    name: 'proxmox-tokens',
    what: 'Any token of the right form may do everything; users, roles and privilege separation are not simulated.',
    mark: 'assumed',
    source: 'a simplification of the simulator; `refused` in a fault script gives any refusal',
  },
  {
    name: 'proxmox-privileges',
    what: 'A token without SDN.Use puts no machine on a bridge; one with neither Datastore.Audit nor Datastore.AllocateSpace sees and uses no ISO.',
    mark: 'read in source',
    source:
      'proxmox/qemu-server API2/Qemu.pm check_vm_create_hugepages_perm, check_bridge_access; pve-storage PVE/Storage.pm check_volume_access',
  },
  {
    name: 'proxmox-create',
    what: 'The id is taken with the answer, the machine is locked (create) until its task ends, and disks get their volumes and sizes.',
    mark: 'read in source',
    source: 'proxmox/qemu-server API2/Qemu.pm create_vm',
  },
  {
    name: 'proxmox-pending',
    what: 'A running VM takes disks, USB devices and its network card at once. Cores, memory, PCI devices and the boot order stay pending until it is started anew. A stale `digest` is refused, and each `STORAGE:SIZE` allocates a volume.',
    mark: 'read in source',
    source: 'proxmox/qemu-server API2/Qemu.pm update_vm_api, resize_vm; QemuServer.pm vmconfig_hotplug_pending',
  },
  {
    name: 'proxmox-destroy',
    what: 'A destroy deletes the volumes that the VM owns and names. It is refused for a VM that runs, is protected or is an HA resource, and only warns of a volume that cannot be deleted.',
    mark: 'read in source',
    source: 'proxmox/qemu-server API2/Qemu.pm destroy_vm',
  },
  {
    name: 'proxmox-ha',
    what: 'HA carries out a start or stop after the task has ended, and starts a VM again that has switched itself off.',
    mark: 'read in source',
    source: 'proxmox/pve-ha-manager LRM.pm, Resources/PVEVM.pm; the delay of 10 s is a guess',
  },
  {
    name: 'proxmox-pool-tags',
    what: 'A create with tags fails for a token whose rights are on a pool.',
    mark: 'read in source',
    source: 'proxmox/qemu-server 9.2 create_vm; pve-guest-common GuestHelpers.pm assert_tag_permissions',
  },
  {
    name: 'proxmox-options',
    what: 'Unknown options are refused by name; the values of known ones are not checked.',
    mark: 'assumed',
    source: 'names from the API schema of Proxmox VE 9.1; its checks of values are left out',
  },
  {
    name: 'proxmox-tasks',
    what: 'Calls that take time answer with a UPID and go on by themselves: 4 s for a machine, 1.5 s for its start, 20 s for an ISO.',
    mark: 'assumed',
    source: 'form of the UPID from PVE/UPID.pm; the times are guesses',
  },
  {
    name: 'proxmox-download',
    what: 'The host downloads by itself and refuses to overwrite a file.',
    mark: 'read in source',
    source: 'proxmox/pve-storage API2/Storage/Status.pm; pve-common Tools.pm download_file_from_url',
  },
  {
    name: 'proxmox-storages',
    what: 'Every storage that the spec names exists, accepts the needed content types and has unlimited space.',
    mark: 'assumed',
    source: 'your storages are not inspected; the first real run checks them before it creates anything',
  },
  {
    name: 'proxmox-cloud-init',
    what: 'A nocloud image takes address and gateway from the cloud-init drive, a metal image does not look at it.',
    mark: 'read in source',
    source: 'siderolabs/talos platform/nocloud; proxmox/qemu-server Cloudinit.pm',
  },
  {
    name: 'meta-network',
    what: 'On the platform metal, META key 10 gives addresses beside those of the config and changes at once. A medium brings it only to a machine without an installation. A link may be named `enx` and its MAC address.',
    mark: 'read in source',
    source: 'siderolabs/talos platform/metal/metal.go; controllers/network/address_spec.go, link_spec.go',
  },
  {
    name: 'platform-route',
    what: 'The default route of META or a cloud-init drive keeps a config from adding another one with the same metric. A lower metric wins.',
    mark: 'read in source',
    source: 'siderolabs/talos controllers/network/route_spec.go, route_merge.go',
  },
  {
    name: 'proxmox-deletions-refused',
    what: 'A volume that any snapshot names is not deleted, nor is a VM with a replication job. A snapshot is taken at once, and holds only the config.',
    mark: 'read in source',
    source:
      'proxmox/qemu-server QemuServer/Drive.pm (is_volume_in_use), API2/Qemu.pm; proxmox/pve-manager API2/ReplicationConfig.pm',
  },
  {
    name: 'proxmox-mapping-faults',
    what: 'A PCI mapping reports its faults on a host as `checks`, a USB mapping as `errors`.',
    mark: 'read in source',
    source: 'proxmox/pve-manager API2/Cluster/Mapping/PCI.pm, USB.pm',
  },
  {
    name: 'proxmox-cards',
    what: 'A card whose bridge is missing, or has a smaller MTU, fails the start or the hot-plug. The MTU of a card is the default and the maximum of its link.',
    mark: 'read in source',
    source: 'proxmox/qemu-server QemuServer.pm (print_netdevice_full)',
  },
  {
    name: 'proxmox-host-down',
    what: 'A call about a host that is down answers 595, and the list of resources names the new host of a VM at once.',
    mark: 'assumed',
    source: 'the proxy of pve-http-server; no failover was recorded',
  },
  {
    name: 'proxmox-hardware',
    what: 'A machine has what its options say: one disk on virtio-scsi is /dev/sda with the transport virtio. With kvm64, or with keys of Microsoft enrolled, nothing starts.',
    mark: 'assumed',
    source: "Talos' documentation for Proxmox; no such machine was recorded",
  },
];
