/** What the scenarios on disks share: their cluster, edits of the virtual machine's entry, and questions to the witness. */
import { VM } from '../cluster/site.ts';
import { at, listAt } from './facts.ts';
import type { Lab } from './lab.ts';

export const WITH_VM = { controlPlanes: 1, workers: 0, hasVm: true } as const;
export const ALONE = { controlPlanes: 0, workers: 0, hasVm: true } as const;

export const ENCRYPTED = { encryption: { provider: 'luks2', keys: [{ slot: 0, nodeID: {} }] } } as const;
export const ON_DATA_DISK: object = { size: '1GB', disk: VM.dataDisk.link };

export interface Partition {
  /** `xfs`, `luks` … */
  readonly content: unknown;
  /** Changes when the partition is recreated or formatted. */
  readonly uuids: readonly unknown[];
}

/** Sets keys of vm-1's entry, or of the mapping `below` it. `undefined` removes a key. */
export function editVm(lab: Lab, values: object, below?: 'image' | 'volumes'): void {
  lab.edit(({ nodes }) => {
    const entry = nodes[VM.name] ?? {};
    Object.assign(below === undefined ? entry : (entry[below] ??= {}), structuredClone(values));
  });
}

/** The partitions by label. The disk is found by its link, since device names change between boots. */
export async function partitionsOn(
  { witness }: Lab,
  { link }: { readonly link: string },
  mode?: 'maintenance',
): Promise<Readonly<Record<string, Partition>>> {
  const disks = await witness.resources(VM.name, 'runtime', 'Disks.block.talos.dev', mode);
  const disk = disks.find(({ spec }) => listAt(spec, 'symlinks').includes(link));
  if (disk === undefined) throw new Error(`${VM.name} has no disk with the link ${link}`);

  const volumes = await witness.resources(VM.name, 'runtime', 'DiscoveredVolumes.block.talos.dev', mode);
  return Object.fromEntries(
    volumes
      .filter(({ spec }) => at(spec, 'parent') === disk.id)
      .map(({ spec }) => [
        at(spec, 'partition_label'),
        { content: at(spec, 'name'), uuids: [at(spec, 'partition_uuid'), at(spec, 'uuid')] },
      ]),
  );
}

/** The image that the machine runs now. */
export async function runningImage({
  witness,
}: Lab): Promise<{ readonly talos: string | undefined; readonly extensions: readonly string[] }> {
  const layers = await witness.resources(VM.name, 'runtime', 'ExtensionStatuses.runtime.talos.dev');
  const names = layers.map(({ spec }) => String(at(spec, 'metadata', 'name')));
  return {
    talos: /^VERSION_ID=(.+)$/m.exec(await witness.readFile(VM.name, '/etc/os-release'))?.[1],
    extensions: names.filter((name) => name !== 'schematic'),
  };
}

/** Makes sure that the machine has this volume with a file on it, and gives the file's path. */
export async function volumeWithFile(lab: Lab, name: string, settings: object): Promise<string> {
  const path = `/var/mnt/${name}/kept`;
  editVm(lab, { [name]: settings }, 'volumes');
  await lab.ichor('apply --yes');
  if (!(await hasFile(lab, path))) await lab.vm.createFile(path);
  return path;
}

export async function hasFile({ witness }: Lab, path: string): Promise<boolean> {
  try {
    return (await witness.readFile(VM.name, path)) !== '';
  } catch (reason) {
    if (/no such file|has no \//.test(String(reason))) return false;
    throw reason;
  }
}
