/** What must hold before the first change. Nothing here changes a machine. */
import { stringify } from 'yaml';
import { IchorError } from '../../../src/base/errors.ts';
import { isContainer } from '../../../src/catalog/platforms.ts';
import { describeDisk } from '../../../src/images/disks/disk.ts';
import { confirmText, consentToken, type ConsentToken } from '../../../src/lifecycle/core/consent/consent.ts';
import { barringFindings, type Plan } from '../../../src/lifecycle/core/plan/plan.ts';
import { resolveInstallDisk } from '../../../src/lifecycle/volumes/index.ts';
import type { Survey } from '../../../src/observe/discovery/survey.ts';
import { compareIdentity } from '../../../src/observe/facts/identity.ts';
import { configOf } from '../../../src/render/configured.ts';
import type { NodeSpec } from '../../../src/spec/model.ts';
import { at } from '../shared/fields.ts';
import type { Witness } from '../shared/witness.ts';
import type { TestCluster } from './test-cluster.ts';
import { addressOf, claimedAddresses, withoutPrefix } from './test-file.ts';

export interface BlankNode {
  readonly node: NodeSpec;
  /** Where it answers now. */
  readonly address: string;
  readonly witness: Witness;
}

const STATUS = ['runtime', 'MachineStatuses.runtime.talos.dev'] as const;

/** Only blank nodes have their addresses checked, so a continued run may not take new ones. */
export function refuseOtherRun(cluster: TestCluster): void {
  const earlier = cluster.progress.nodes.join(', ');
  if (earlier !== cluster.noProgress().nodes.join(', '))
    throw refusal(
      `${cluster.outside.folder} belongs to a run on other nodes or addresses: ${earlier}`,
      'Give the cluster another `name`, or wipe those nodes and then delete that folder.',
    );
}

/** The CNI and the volumes of installed nodes cannot be exchanged. */
export function refuseOtherStack({ progress, file }: TestCluster): void {
  const hasStack = progress.keepsStack === true;
  if (hasStack === file.keepsStack) return;

  throw refusal(
    `the nodes were installed ${hasStack ? 'with' : 'without'} --keep-stack`,
    'Continue in the same way, or wipe all nodes first.',
  );
}

/** Only a machine in maintenance mode answers without credentials. Every other node must have the secrets that this run has made. */
export async function findBlankNodes(
  cluster: TestCluster,
  current: Readonly<Record<string, string>>,
): Promise<readonly BlankNode[]> {
  const blank: BlankNode[] = [];
  for (const node of cluster.nodes) {
    const own = await cluster.outside.witness(() => addressOf(node));
    const hasBegun = 'bring-up' in cluster.progress.results;
    if (
      hasBegun &&
      (await own.resources(node.name, ...STATUS).then(
        () => true,
        () => false,
      ))
    )
      continue;

    const address = current[node.name] ?? addressOf(node);
    const witness = await cluster.outside.witness(() => address);
    await witness.resources(node.name, ...STATUS, 'maintenance').catch((reason: unknown) => {
      throw refusal(
        `${node.name} does not answer in maintenance mode at ${address}, nor with this run's secrets: ${String(reason).trim()}`,
        `If it is booting, wait. If it has another address for now, pass \`--at ${node.name}=IP\`. If it belongs to a cluster, remove it from the file.`,
      );
    });
    blank.push({ node, address, witness });
  }

  return blank;
}

/** Talos takes an address without asking whether another host has it. */
export async function refuseUsedAddresses(
  cluster: TestCluster,
  { node, address, witness }: BlankNode,
  checksVips: boolean,
): Promise<void> {
  const { vips = [] } = configOf(cluster.file.cluster, node) ?? {};
  const statuses = await witness.resources(node.name, 'network', 'AddressStatuses.net.talos.dev', 'maintenance');
  const held = new Set([address, ...statuses.map(({ spec }) => withoutPrefix(String(at(spec, 'address'))))]);
  const wanted = claimedAddresses(cluster.file.cluster, node).filter((ip) => checksVips || !vips.includes(ip));

  for (const ip of wanted)
    if (!held.has(ip) && (await cluster.outside.isInUse(ip)))
      throw refusal(
        `a host answers at ${ip}, which ${node.name} would take as ${vips.includes(ip) ? 'the VIP' : 'its address'}`,
        'Choose a free address.',
      );
}

/** Lists the disks, and refuses a machine on which Talos could write to another than the install disk. */
export async function checkDisks(cluster: TestCluster, { node, address, witness }: BlankNode): Promise<void> {
  const { file, outside } = cluster;
  outside.say(`${node.name} is in maintenance mode at ${address}${isContainer(node) ? ', in a container' : ''}`);
  const survey = await cluster.eventually(async () => requireReadDisks(node, await outside.survey(address)));
  refuseOtherMachine(node, survey);
  if (isContainer(node)) return;

  const { disks } = survey;
  const documents = configOf(file.cluster, node)?.documents?.() ?? [];
  const chosen = resolveInstallDisk(documents.map((document) => stringify(document)).join('---\n'), disks);
  const target = chosen.kind === 'found' ? chosen.disk.devPath : undefined;
  const otherFate = hasDataVolumes(cluster, node) ? 'AT RISK' : 'kept  ';

  for (const disk of disks) {
    const holds = [...disk.contents, ...(disk.foreign ?? [])].join(', ') || 'no known content';
    outside.say(
      `  ${disk.devPath === target ? 'ERASED' : otherFate}  ${describeDisk(disk)}; ${disk.isUnread ? 'not read by Talos' : `holds ${holds}`}`,
    );
  }

  if (target === undefined)
    throw refusal(
      `\`install.disk\` of ${node.name} does not select exactly one disk`,
      'Use the selector that `ichor discover` shows for the disk.',
    );

  // Talos finds its partitions by their labels, on any disk.
  for (const { spec } of await witness.resources(
    node.name,
    'runtime',
    'DiscoveredVolumes.block.talos.dev',
    'maintenance',
  )) {
    const label = String(at(spec, 'partition_label'));
    const disk = `/dev/${String(at(spec, 'parent'))}`;
    if (['META', 'STATE', 'EPHEMERAL'].includes(label) && disk !== target)
      throw refusal(
        `${node.name} has the Talos partition ${label} on ${disk}, which Talos would use although the install disk is ${target}`,
        'Unplug that disk, or make it the install disk.',
      );
  }
}

/** Talos formats a disk that looks empty for any volume whose selector matches it. */
function hasDataVolumes({ file }: TestCluster, node: NodeSpec): boolean {
  const documents = configOf(file.cluster, node)?.documents?.() ?? [];

  return documents.some((document) => String(at(document, 'kind')).endsWith('VolumeConfig'));
}

/** Talos answers before it has read its disks, and an unread one may have Talos' partitions. A container sees its host's disks, and uses none. */
function requireReadDisks({ name }: NodeSpec, survey: Survey): Survey {
  const unread = survey.disks.find((disk) => disk.isUnread && !disk.cdrom && !disk.readonly && disk.sizeBytes > 0);
  if (unread === undefined || survey.platform === 'container') return survey;
  throw refusal(
    `Talos has not read ${unread.devPath} of ${name}, so its contents are unknown`,
    'Unplug or replace that disk.',
  );
}

/** Otherwise Ichor could install on a machine whose disks were not listed: one that it finds at another address, or a supposed container. */
function refuseOtherMachine(node: NodeSpec, { address, platform, identity }: Survey): void {
  if (isContainer(node) !== (platform === 'container'))
    throw refusal(
      `Talos at ${address} has the platform ${platform}, but the file says ${node.platform} for ${node.name}`,
      'Correct `platform` or the address.',
    );

  const verdict = compareIdentity(node, identity);
  if (verdict.kind === 'other')
    throw refusal(
      `the machine at ${address} is not ${node.name}: ${verdict.why}`,
      `Correct the file, or pass \`--at ${node.name}=IP\`.`,
    );
}

/** Even a disk without known content may hold data, so every node needs `erase:NODE`, besides what the plan asks for. */
export function requireConsents(
  cluster: TestCluster,
  plan: Plan,
  blank: readonly BlankNode[],
  given: ReadonlySet<string>,
): void {
  const errors = barringFindings(plan).map(({ message }) => message);
  if (errors.length > 0) throw refusal(errors.join('\n'), 'Correct the file or the machines.');

  const losses = new Map<ConsentToken, string>([
    ...blank.map(({ node }) => {
      const volumes = hasDataVolumes(cluster, node) ? ', and each disk that a volume selects' : '';
      const loss = `${node.name} gets the test cluster, and loses what its install disk or container holds${volumes}`;

      return [`erase:${node.name}`, loss] as const;
    }),
    ...(plan.consents ?? [])
      .filter(({ need }) => need === 'required')
      .map((consent) => [consentToken(consent), consent.loss] as const),
  ]);
  const missing = [...losses].filter(([token]) => !given.has(token)).map(([token, loss]) => `\n  ${token}: ${loss}`);
  if (missing.length > 0)
    throw refusal(
      `the run needs your consent:${missing.join('')}`,
      `Run it again with ${confirmText([...losses.keys()])}.`,
    );
}

function refusal(message: string, hint: string): IchorError {
  return new IchorError('refused', message, { hint: `No machine was changed. ${hint}` });
}
