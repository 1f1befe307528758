/** Display texts for the steps of a network boot. */
import { isNetwork, mediaOf } from '../../catalog/boot.ts';
import type { Cluster } from '../../spec/model.ts';
import type { BootStep, Timeline } from '../../netboot/boot/timeline.ts';

export const BOOT_TEXTS: Readonly<Record<BootStep, string>> = {
  asked: 'asked what to boot',
  'has-address': 'has an address',
  'has-ipxe': 'has iPXE',
  waits: 'waits: it is not in the cluster file',
  'told-talos': 'was told to boot Talos',
  'told-wipe': 'was told to wipe its disk',
  'told-disk': 'boots from its disk',
  'has-kernel': 'has the kernel',
  'has-image': 'has the Talos image',
  maintenance: 'waits in maintenance mode for `ichor apply`',
  'has-config': 'has its config',
  installing: 'installs',
  installed: 'runs from its disk',
};

export function nameOfMachine({ node, mac, uuid }: Timeline): string {
  return node ?? mac ?? uuid ?? 'a machine';
}

export function bootsFromNetwork({ nodes }: Cluster): boolean {
  return nodes.some(({ boot }) => boot.server !== undefined || mediaOf(boot).some(isNetwork));
}
