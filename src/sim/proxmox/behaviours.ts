/** The behaviours of the simulated Proxmox VE, and their sources. None was recorded from a real host. */
import type { Behaviour } from '../behaviours.ts';

export const PROXMOX_BEHAVIOURS: readonly Behaviour[] = [
  {
    name: 'proxmox-envelope',
    what: 'Responses have the form `{data}`. Errors are in the reason phrase, and per parameter in `errors`. A missing VM returns 500, not 404.',
    mark: 'read in source',
    source: 'proxmox/pve-http-server APIServer/Formatter/Standard.pm; pve-guest-common AbstractConfig.pm',
  },
  {
    name: 'proxmox-tokens',
    what: 'Any well-formed token has all privileges; users, roles and privilege separation are not simulated.',
    mark: 'assumed',
    source: 'a simplification of the simulator; `refused` in a fault script simulates any refusal',
  },
  {
    name: 'proxmox-privileges',
    what: 'A token without SDN.Use cannot attach a VM to a bridge. A token with neither Datastore.Audit nor Datastore.AllocateSpace cannot list or use ISOs.',
    mark: 'read in source',
    source:
      'proxmox/qemu-server API2/Qemu.pm check_vm_create_hugepages_perm, check_bridge_access; pve-storage PVE/Storage.pm check_volume_access',
  },
  {
    name: 'proxmox-create',
    what: 'The VM id is reserved when the create call returns. The VM has a `create` lock until the task ends, and its disks get their volumes and sizes.',
    mark: 'read in source',
    source: 'proxmox/qemu-server API2/Qemu.pm create_vm',
  },
  {
    name: 'proxmox-pending',
    what: 'Disks, USB devices and the network card are hot-plugged into a running VM. Changes to cores, memory, PCI devices and the boot order stay pending until its next start. A stale `digest` is rejected, and each `STORAGE:SIZE` allocates a volume.',
    mark: 'read in source',
    source: 'proxmox/qemu-server API2/Qemu.pm update_vm_api, resize_vm; QemuServer.pm vmconfig_hotplug_pending',
  },
  {
    name: 'proxmox-destroy',
    what: 'Destroying a VM deletes the volumes that it owns and references. The call is rejected if the VM is running, protected or an HA resource. A volume that cannot be deleted only causes a warning.',
    mark: 'read in source',
    source: 'proxmox/qemu-server API2/Qemu.pm destroy_vm',
  },
  {
    name: 'proxmox-ha',
    what: 'HA performs a start or stop after the task has ended, and restarts a VM that has powered itself off.',
    mark: 'read in source',
    source: 'proxmox/pve-ha-manager LRM.pm, Resources/PVEVM.pm; the delay of 10 s is a guess',
  },
  {
    name: 'proxmox-migration',
    what: 'A VM with an ISO of the storage `local` in its drive does not migrate. Any other migration is instant. A running VM takes a new ISO, or an empty drive, at once.',
    mark: 'read in source',
    source: 'proxmox/qemu-server QemuMigrate.pm (scan_local_volumes); QemuServer.pm vmconfig_update_disk',
  },
  {
    name: 'proxmox-pool-tags',
    what: "Creating a VM with tags fails if the token's privileges are granted on a pool.",
    mark: 'read in source',
    source: 'proxmox/qemu-server 9.2 create_vm; pve-guest-common GuestHelpers.pm assert_tag_permissions',
  },
  {
    name: 'proxmox-options',
    what: 'Unknown options are refused by name; the values of known ones are not checked.',
    mark: 'assumed',
    source: 'names from the API schema of Proxmox VE 9.1; its value checks are not simulated',
  },
  {
    name: 'proxmox-tasks',
    what: 'Slow calls return a UPID and continue in the background: 4 s to create a VM, 1.5 s to start it, 20 s to download an ISO.',
    mark: 'assumed',
    source: 'form of the UPID from PVE/UPID.pm; the times are guesses',
  },
  {
    name: 'proxmox-download',
    what: 'The Proxmox host downloads the file itself, and refuses to overwrite an existing one.',
    mark: 'read in source',
    source: 'proxmox/pve-storage API2/Storage/Status.pm; pve-common Tools.pm download_file_from_url',
  },
  {
    name: 'proxmox-storages',
    what: 'Every storage in the cluster file exists, accepts the needed content types and has unlimited space.',
    mark: 'assumed',
    source: 'your storages are not inspected; the first real run checks them before it creates anything',
  },
  {
    name: 'proxmox-cloud-init',
    what: 'A nocloud image reads its address and gateway from the cloud-init drive. A metal image ignores the drive.',
    mark: 'read in source',
    source: 'siderolabs/talos platform/nocloud; proxmox/qemu-server Cloudinit.pm',
  },
  {
    name: 'meta-network',
    what: 'On the metal platform, META key 10 adds addresses to those in the config, and changes apply immediately. Boot media set the key only if Talos is not installed. A link may be named `enx` followed by its MAC address.',
    mark: 'read in source',
    source: 'siderolabs/talos platform/metal/metal.go; controllers/network/address_spec.go, link_spec.go',
  },
  {
    name: 'platform-route',
    what: 'If META or a cloud-init drive sets a default route, a config cannot add another one with the same metric. The route with the lower metric is used.',
    mark: 'read in source',
    source: 'siderolabs/talos controllers/network/route_spec.go, route_merge.go',
  },
  {
    name: 'proxmox-deletions-refused',
    what: 'A volume that a snapshot references cannot be deleted, nor can a VM with a replication job. A snapshot is instant, and holds only the config.',
    mark: 'read in source',
    source:
      'proxmox/qemu-server QemuServer/Drive.pm (is_volume_in_use), API2/Qemu.pm; proxmox/pve-manager API2/ReplicationConfig.pm',
  },
  {
    name: 'proxmox-mapping-faults',
    what: 'A PCI mapping reports its problems on a host in `checks`. A USB mapping reports them in `errors`.',
    mark: 'read in source',
    source: 'proxmox/pve-manager API2/Cluster/Mapping/PCI.pm, USB.pm',
  },
  {
    name: 'proxmox-cards',
    what: "A start or hot-plug fails if a network card's bridge is missing or has a smaller MTU. The card's MTU is the default and the maximum for its link.",
    mark: 'read in source',
    source: 'proxmox/qemu-server QemuServer.pm (print_netdevice_full)',
  },
  {
    name: 'proxmox-host-down',
    what: "A call for a host that is down returns 595. The resource list shows a VM's new host immediately.",
    mark: 'assumed',
    source: 'the proxy of pve-http-server; no failover was recorded',
  },
  {
    name: 'proxmox-hardware',
    what: "A VM's hardware follows its options: a single virtio-scsi disk is /dev/sda, with the virtio transport. Talos does not boot with kvm64, or with Microsoft's keys enrolled.",
    mark: 'assumed',
    source: "Talos' documentation for Proxmox; no such machine was recorded",
  },
];
