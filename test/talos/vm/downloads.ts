/** Plain files that scripts in the virtual machine fetch from the registry: large programs, and the fault that a test has switched on. */
import { join } from 'node:path';
import { FOLDER } from '../cluster/folder.ts';
import { writeFiles, type Entry } from '../cluster/parts.ts';
import { SITE } from '../cluster/site.ts';

/** `installer-fails`: every installer lacks its UKI. `keys-unavailable`: cryptsetup rejects the keys of user volumes; open volumes stay open. */
export type VmFault = 'none' | 'installer-fails' | 'keys-unavailable';

export const REGISTRY: string = join(FOLDER, 'registry');

export function offer(name: string, entry: Entry): void {
  writeFiles(REGISTRY, { [`files/${name}`]: entry });
}

/** A shell command that prints the file. */
export function fetching(name: string): string {
  return `wget -q -O - http://${SITE.registry.address}:5000/v2/files/${name}`;
}

/** A shell condition. It waits for the network, which may come up after the first volume. */
export function hasFault(fault: VmFault): string {
  return `[ "$(until ${fetching('fault')} 2>/dev/null; do sleep 1; done)" = ${fault} ]`;
}
