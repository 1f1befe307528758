/** The Talos platforms: valid values for `talos.platform` and for factory images. */

export const VM_PLATFORMS: readonly string[] = [
  'nocloud',
  'openstack',
  'cloudstack',
  'opennebula',
  'hcloud',
  'upcloud',
  'vultr',
  'scaleway',
  'digital-ocean',
  'akamai',
  'exoscale',
  'oracle',
  'gcp',
  'aws',
  'azure',
  'alibabacloud',
];

export const PLATFORMS: readonly string[] = ['metal', ...VM_PLATFORMS, 'vmware', 'equinixMetal', 'container'];

/** True if the platform's image boots with `net.ifnames=0`, so links are eth0, eth1, … (see `KernelArgs` of each Talos platform). */
export function hasPlainLinkNames(platform: string): boolean {
  return platform === 'vmware' || VM_PLATFORMS.includes(platform);
}

/**
 * True for a container node, as from `talosctl cluster create`. It has no hardware or installer, and only the container runtime can restart,
 * stop or wipe it.
 */
export function isContainer({ platform }: { readonly platform: string }): boolean {
  return platform === 'container';
}
