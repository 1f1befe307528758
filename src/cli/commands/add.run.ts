import { resolve } from 'node:path';
import { diffLines } from 'diff';
import { IchorError } from '../../base/errors.ts';
import type { Timeline } from '../../netboot/boot/timeline.ts';
import { parseMac } from '../../netboot/mac.ts';
import { loadConfigured } from '../../render/configured.ts';
import { addNode, type NewNode } from '../../spec/edit-nodes.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Cluster } from '../../spec/model.ts';
import { readTextFile } from '../../base/text-file.ts';
import { replaceFile } from '../../base/written-file.ts';
import { requireCluster } from '../cluster-file.ts';
import { readBootTimelines } from '../../app/netboot/boot-timelines.ts';
import type { IchorContext } from '../context.ts';
import { nameProblem } from '../onboarding/review-node.ts';
import { print, printJson, say } from '../output.ts';
import { renderTable } from '../terminal/table.ts';
import { openEnvironment } from '../world.ts';
import { listNewMachines, nodeFromMachine, withAnnouncedVolume } from './add-discover.run.ts';
import type { AddFlags } from './add.ts';
import { shellWord } from '../../base/shell-word.ts';

export async function runAdd(this: IchorContext, given: AddFlags, name?: string): Promise<void> {
  const cluster = await requireCluster(this, given.file);
  if (name !== undefined) assertFreeName(cluster, name);

  const flags = name === undefined ? given : await withDefaultRole(this, cluster, name, given);
  const isScanRequested = flags.discover || flags.subnet !== undefined;
  const needsMachines = isScanRequested || name === undefined || flags.mac === undefined;
  const context = needsMachines ? { ...this, environment: openEnvironment(this, flags) } : this;
  const waiting = needsMachines && !isScanRequested ? await waitingMachines(context, cluster, flags) : [];
  if (name === undefined)
    return isScanRequested ? listNewMachines(context, cluster, flags) : list(this, flags, waiting);

  const mac = chooseMac(flags, waiting);
  const node =
    mac === undefined || isScanRequested
      ? await nodeFromMachine(context, cluster, { flags, name, mac, given: nodeFieldsFromFlags(flags) })
      : await withAnnouncedVolume(this, { name, fields: nodeFieldsFromFlags(flags, mac) }, { cluster });
  const before = readTextFile(resolve(this.cwd, cluster.file), cluster.file);
  const after = addNode(before, node);
  await validateEditedFiles(this, cluster, { node, after });
  const isWritten = !flags.dryRun;
  if (isWritten) await replaceFile(resolve(this.cwd, cluster.file), after);
  if (flags.output === 'json') return printJson(this, { file: cluster.file, node: node.name, written: isWritten });

  print(this, addedLines(before, after));
  if (!isWritten) return;

  say(this, `Wrote ${cluster.file}.`);
  say(this, `Next: ichor apply${flags.file === undefined ? '' : ` -f ${shellWord(flags.file)}`}`);
}

function assertFreeName(cluster: Cluster, name: string): void {
  const problem = nameProblem(name);
  if (problem !== undefined)
    throw new IchorError('invalid-input', `${JSON.stringify(name)} is not a valid node name`, { hint: problem });

  if (cluster.nodes.some((node) => node.name === name))
    throw new IchorError('invalid-input', `${cluster.file} already has a node ${name}`, {
      hint: `To replace the machine of ${name}, put the new one's MAC address and install disk into its entry, and run \`ichor apply\`. To add a node, choose a different name.`,
    });
}

/** A node is a worker unless a flag or its class gives it a role. The classes that `ichor init` writes give none. */
async function withDefaultRole(
  context: IchorContext,
  cluster: Cluster,
  name: string,
  flags: AddFlags,
): Promise<AddFlags> {
  if (flags.class === undefined || flags.role !== undefined) return flags;

  const before = readTextFile(resolve(context.cwd, cluster.file), cluster.file);
  const findings = await findingsWith(context, cluster, addNode(before, { name, fields: { class: flags.class } }));

  return findings.some(({ rule }) => rule === 'missing-role') ? { ...flags, role: 'worker' } : flags;
}

/** The findings of the cluster file if it had this text. */
async function findingsWith({ cwd }: IchorContext, { file }: Cluster, text: string): Promise<readonly Finding[]> {
  const readFile = (path: string): string => (path === file ? text : readTextFile(resolve(cwd, path), path));

  return (await loadConfigured({ path: file, readFile })).findings;
}

function addedLines(before: string, after: string): string {
  const changes = diffLines(before, after, { ignoreNewlineAtEof: true }).filter(({ added }) => added);
  return changes
    .flatMap(({ value }) => value.trimEnd().split(/\r?\n/))
    .map((line) => `+${line}`)
    .join('\n');
}

/** Machines that contacted the boot server and are not in the cluster file yet. */
async function waitingMachines(context: IchorContext, cluster: Cluster, flags: AddFlags): Promise<readonly Timeline[]> {
  const known = new Set(cluster.nodes.flatMap(({ identity }) => identity.macs));
  const timelines = await readBootTimelines(openEnvironment(context, flags).store, cluster.name);
  // Validate the MAC, because earlier Ichor versions could record any text in that field.
  return [...timelines.values()].filter(
    ({ node, mac = '' }) => node === undefined && parseMac(mac) === mac && !known.has(mac),
  );
}

function list(context: IchorContext, { output }: AddFlags, waiting: readonly Timeline[]): void {
  if (output === 'json') return printJson(context, { waiting });
  if (waiting.length === 0)
    return print(
      context,
      'No new machine has contacted the boot server on this computer. If you expected one, `ichor doctor netboot` checks the server. `ichor add --discover` lists machines in maintenance mode.',
    );

  const rows = waiting.map(({ mac, maker, product, uuid, serial, steps }) => [
    mac ?? '',
    [maker, product].filter((word) => word !== undefined).join(' '),
    serial ?? '',
    uuid ?? '',
    new Date(steps.at(-1)?.time ?? 0).toLocaleString('en-GB'),
  ]);

  return print(context, renderTable(['MAC', 'MACHINE', 'SERIAL NUMBER', 'UUID', 'LAST SEEN'], rows));
}

function chooseMac({ mac }: AddFlags, waiting: readonly Timeline[]): string | undefined {
  if (mac !== undefined) {
    const plain = parseMac(mac.replaceAll('-', ':'));
    if (plain !== undefined) return plain;
    throw new IchorError('invalid-input', `--mac ${mac} is not a MAC address`, { hint: 'Write 00:23:24:00:00:01.' });
  }

  const [only, ...others] = waiting;
  if (others.length === 0) return only?.mac;

  throw new IchorError('invalid-input', `${waiting.length} machines are waiting`, {
    hint: 'Choose a machine with --mac. `ichor add` lists the waiting machines.',
  });
}

const DISK_TYPES: ReadonlySet<string> = new Set(['nvme', 'ssd', 'hdd', 'sd', 'virtio']);

function nodeFieldsFromFlags({ role, class: kind, address, disk }: AddFlags, mac?: string): NewNode['fields'] {
  return {
    ...(kind !== undefined && { class: kind }),
    ...((role !== undefined || kind === undefined) && { role: role ?? 'worker' }),
    ...(address !== undefined && { address }),
    ...(mac !== undefined && { mac }),
    ...(disk !== undefined && { install: { disk: parseDiskFlag(disk) } }),
  };
}

/** Parses a disk type, a path, a selector as `ichor discover` prints it, or a bare serial number. */
function parseDiskFlag(text: string): string | Readonly<Record<string, string>> {
  if (DISK_TYPES.has(text) || text.startsWith('/dev/')) return text;
  const [, key = 'serial', value = text] = /^\{\s*(serial|wwid):\s*"?([^\s"]+)"?\s*\}$/.exec(text) ?? [];
  return { [key]: value };
}

/** Throws if the edited cluster file would have an error. */
async function validateEditedFiles(
  context: IchorContext,
  cluster: Cluster,
  { node, after }: { readonly node: NewNode; readonly after: string },
): Promise<void> {
  const findings = await findingsWith(context, cluster, after);
  const wrong = findings.find(({ severity }) => severity === 'error');
  if (wrong === undefined) return;

  const isDisk = findings.some(({ rule }) => rule === 'nowhere-to-install');
  throw new IchorError('invalid-input', `${node.name} cannot be added with these settings: ${wrong.message}`, {
    hint: isDisk
      ? 'Nothing was written. Add --disk nvme, ssd, hdd, virtio or a selector from `ichor discover`, or a --class that sets the disk. --discover reads the disks of a machine in maintenance mode.'
      : `Nothing was written. ${wrong.hint ?? 'Correct the flags, and run the command again.'}`,
  });
}
