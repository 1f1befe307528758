/** `ichor discover --write`: writes discovered DHCP addresses into the cluster file. */
import { resolve } from 'node:path';
import { createTwoFilesPatch } from 'diff';
import { IchorError } from '../../base/errors.ts';
import type { DiscoveredMachine } from '../../observe/discovery/discover.ts';
import { editAddresses, type AddressChange } from '../../spec/edit-addresses.ts';
import { loadConfigured } from '../../render/configured.ts';
import { hasErrors } from '../../spec/load.ts';
import { wantedIp, type Cluster, type NodeSpec } from '../../spec/model.ts';
import { readTextFile } from '../../base/text-file.ts';
import { replaceFile } from '../../base/written-file.ts';
import type { IchorContext } from '../context.ts';
import { print, say } from '../output.ts';

interface FileEdit {
  /** The path of the cluster file or base file. */
  readonly file: string;
  readonly before: string;
  readonly after: string;
}

export interface LeaseUpdate {
  readonly changes: readonly AddressChange[];
  readonly edits: readonly FileEdit[];
}

/** Plans address changes for DHCP nodes. A static address is never changed, even if the machine was found elsewhere. */
export async function planLeases(
  context: IchorContext,
  cluster: Cluster,
  machines: readonly DiscoveredMachine[],
): Promise<LeaseUpdate> {
  const changes = cluster.nodes.flatMap((node) => planAddressChange(node, machines));
  const edits = groupEditsByFile(context, cluster, changes);
  await validateEditedFiles(context, cluster, { changes, edits });
  return { changes, edits };
}

export function showLeases(context: IchorContext, cluster: Cluster, update: LeaseUpdate): void {
  if (update.edits.length === 0) say(context, `${cluster.file}: all DHCP addresses are up to date.`);
  for (const { file, before, after } of update.edits)
    print(context, createTwoFilesPatch(file, file, before, after, 'now', 'as found'));
}

/** Each file is written completely or not at all. */
export async function writeLeases(context: IchorContext, { edits }: LeaseUpdate): Promise<void> {
  for (const { file, after } of edits) {
    await replaceFile(resolve(context.cwd, file), after);
    say(context, `Wrote ${file}.`);
  }
}

function planAddressChange(node: NodeSpec, machines: readonly DiscoveredMachine[]): readonly AddressChange[] {
  if (node.address.kind === 'static') return [];
  const found = machines.find(
    (machine) => 'node' in machine && machine.node === node.name && machine.isShared !== true,
  );
  return found === undefined || found.address === wantedIp(node) ? [] : [{ node: node.name, ip: found.address }];
}

/** Groups the changes by the file that defines each node, which may be a base file. */
function groupEditsByFile(
  context: IchorContext,
  cluster: Cluster,
  changes: readonly AddressChange[],
): readonly FileEdit[] {
  const byFile = new Map<string, readonly AddressChange[]>();
  for (const change of changes) {
    const file = cluster.originOf(['nodes', change.node])?.where?.file ?? cluster.file;
    byFile.set(file, [...(byFile.get(file) ?? []), change]);
  }

  return [...byFile].map(([file, inFile]) => {
    const before = readTextFile(resolve(context.cwd, file), file);
    return { file, before, after: editAddresses(before, inFile) };
  });
}

/** Throws unless the edited files load without errors and have the discovered addresses. */
async function validateEditedFiles(
  context: IchorContext,
  cluster: Cluster,
  { changes, edits }: LeaseUpdate,
): Promise<void> {
  if (edits.length === 0) return;

  const texts = new Map(edits.map(({ file, after }) => [file, after]));
  const { cluster: result, findings } = await loadConfigured({
    path: cluster.file,
    readFile: (path) => texts.get(path) ?? readTextFile(resolve(context.cwd, path), path),
  });
  const errors = findings.filter(({ severity }) => severity === 'error');
  const isAsFound = changes.every(({ node, ip }) => {
    const spec = result?.nodes.find(({ name }) => name === node);
    return spec !== undefined && wantedIp(spec) === ip;
  });
  if (!hasErrors(findings) && isAsFound) return;

  throw new IchorError(
    'refused',
    `the discovered addresses cannot be written into ${cluster.file}: ${errors[0]?.message ?? 'the edited addresses would not take effect'}`,
    { hint: 'Nothing was written. Correct the file by hand, or free the address on the DHCP server.' },
  );
}
