/**
 * Ichor marks its VMs with a line in their description, so it needs no state file. Tags are informational only: a datacenter may forbid them,
 * and anybody may set them.
 */

export interface Owner {
  readonly cluster: string;
  readonly node: string;
}

/** The tag of every VM that Ichor creates, for lists and filters in Proxmox. */
export const ICHOR_TAG = 'ichor';

export function ownedVmDescription(owner: Owner): string {
  return `Node ${owner.node} of the Talos cluster ${owner.cluster}. Ichor made this machine and knows it by the next line.\n\n${ownershipMarker(owner)}\n`;
}

export function isOwnedBy(owner: Owner, description: Description): boolean {
  return linesOf(description).some((line) => line.trim() === ownershipMarker(owner));
}

/** The cluster that the mark names, whichever node it is for. */
export function markedCluster(description: Description): string | undefined {
  return notesOf(description, 'cluster')[0]?.split(' ')[0];
}

/** Marks the description of an adopted VM. Also records the VM's UUID, which cannot be derived from the file and distinguishes it from a clone. */
export function withMark(description: Description, owner: Owner, uuid: string): string {
  const kept = linesOf(description).filter((line) => !line.trim().startsWith(PREFIX));
  return `${[...kept, '', ownershipMarker(owner), `${PREFIX}uuid=${uuid}`].join('\n').trim()}\n`;
}

/**
 * Reads the values that Ichor recorded in the description. `replaced` lists former system disks that await deletion, and `iso` is the ISO to
 * eject after the install.
 */
export function notesOf(description: Description, name: 'cluster' | 'uuid' | 'replaced' | 'iso'): readonly string[] {
  const start = `${PREFIX}${name}=`;
  return linesOf(description).flatMap((line) => (line.trim().startsWith(start) ? line.trim().slice(start.length) : []));
}

/** Replaces the notes of that name. */
export function withNotes(description: Description, name: 'replaced' | 'iso', volumes: readonly string[]): string {
  const start = `${PREFIX}${name}=`;
  const kept = linesOf(description).filter((line) => !line.trim().startsWith(start));
  return `${[...kept, ...volumes.map((volume) => start + volume)].join('\n')}\n`;
}

type Description = string | number | undefined;

const PREFIX = 'ichor/1 ';

function linesOf(description: Description): readonly string[] {
  return String(description ?? '')
    .trimEnd()
    .split('\n');
}

function ownershipMarker({ cluster, node }: Owner): string {
  return `${PREFIX}cluster=${cluster} node=${node}`;
}
