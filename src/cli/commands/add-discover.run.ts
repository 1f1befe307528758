/** Implements `ichor add` for a machine in maintenance mode. */
import { resolve } from 'node:path';
import { findMachines, isAddressInUse, startOverHint, type FoundMachines } from '../../app/onboarding/find-machines.ts';
import { diskForInherited, replacingSelector } from '../../app/onboarding/inherited-disk.ts';
import { noDiskMessage, proposedDisk, usedDisksFor } from '../../app/onboarding/install-disks.ts';
import { nodeComments, nodeFields } from '../../app/onboarding/proposal-file.ts';
import { lacksDisk, proposeNode, type NodeProposal } from '../../app/onboarding/proposal.ts';
import { IchorError } from '../../base/errors.ts';
import type { Fields } from '../../base/record.ts';
import { readTextFile } from '../../base/text-file.ts';
import { isDiskAt, resolveInstallTarget } from '../../lifecycle/volumes/index.ts';
import { knownAddresses, nearRanges } from '../../observe/discovery/subnet-scan.ts';
import type { Survey } from '../../observe/discovery/survey.ts';
import { compareIdentity } from '../../observe/facts/identity.ts';
import { configOf } from '../../render/configured.ts';
import { addNode, type NewNode } from '../../spec/edit-nodes.ts';
import { sharedDiskProblem } from '../../spec/lint/volumes.ts';
import { loadCluster } from '../../spec/load.ts';
import { wantedIp, type Cluster } from '../../spec/model.ts';
import { canAsk } from '../cluster/approval.ts';
import type { IchorContext } from '../context.ts';
import { reviewNode } from '../onboarding/review-node.ts';
import { DHCP_NOTE, diskNotes, keepsAddress, memoryWarnings, renderSurveys } from '../onboarding/machines.ts';
import { terminalPrompts, type Prompts } from '../onboarding/prompts.ts';
import { print, printJson, say } from '../output.ts';
import { openEnvironment } from '../world.ts';
import { withDataVolume, type ResolvedNode } from './add-data-volume.ts';
import type { AddFlags } from './add.ts';
import { networkOwners, nextNodeAddress, type IsInUse } from '../../app/onboarding/addresses.ts';

export async function listNewMachines(context: IchorContext, cluster: Cluster, flags: AddFlags): Promise<void> {
  const { machines } = await findNewMachines(context, cluster, flags);
  // Omit the image from the JSON, because its schematic may contain a token.
  if (flags.output === 'json')
    return printJson(context, { machines: machines.map((machine) => ({ ...machine, image: undefined })) });
  print(context, machines.length === 0 ? 'No new machine is waiting in maintenance mode.' : renderSurveys(machines));
}

interface Request {
  readonly flags: AddFlags;
  readonly name: string;
  readonly mac: string | undefined;
  /** The node's fields that were set by command-line flags. */
  readonly given: Fields;
}

/** Finds a machine in maintenance mode, lets the user review what is proposed for it, and returns its entry for the cluster file. */
export async function nodeFromMachine(context: IchorContext, cluster: Cluster, request: Request): Promise<NewNode> {
  const { flags } = request;
  const candidates = await findCandidates(context, cluster, request);
  const prompts = flags.yes ? undefined : availablePrompts(context);
  const machine = await chooseMachine(candidates, prompts);

  // Skip the interactive review with --class or --disk: the proposal ignores these flags, so it would not match what is written.
  const isReviewed = prompts !== undefined && flags.disk === undefined && flags.class === undefined;
  const usedDisks = usedDisksFor({ isAllowed: flags.usedDisks, isReviewed });
  const plain = {
    ...proposeNode(machine, { name: request.name, role: flags.role ?? 'worker', talos: cluster.talos, usedDisks }),
    ...(flags.address !== undefined && { address: flags.address }),
  };
  const entry = { hasClass: flags.class !== undefined, overrides: isReviewed ? {} : fieldsFromFlags(request, machine) };
  const inherited =
    flags.disk === undefined && machine.platform !== 'container'
      ? await resolveNode(context, cluster, entryOf(cluster, { ...plain, disk: undefined }, entry))
      : undefined;
  const proposed =
    inherited?.config === undefined
      ? plain
      : { ...plain, disk: diskForInherited(machine, inherited.config, usedDisks) };
  const isInUse = (ip: string): Promise<boolean> => isAddressInUse(openEnvironment(context, flags), ip, context.signal);
  const node = isReviewed
    ? await reviewProposal(cluster, proposed, { prompts, isInUse, address: flags.address })
    : proposed;
  if (node === undefined) throw new IchorError('refused', 'the machine was skipped, so nothing was written');

  if (flags.disk === undefined) announceDisk(context, node);
  if (keepsAddress(node)) say(context, DHCP_NOTE);
  else if (node.address !== proposed.address) say(context, `${node.address} must be outside your DHCP pool.`);

  return withAnnouncedVolume(context, await fileEntry(context, cluster, node, entry), { cluster, machine, prompts });
}

/** Adds the data volume of the other nodes to the entry if it fits, and says which disk it takes. */
export async function withAnnouncedVolume(
  context: IchorContext,
  written: NewNode,
  known: { readonly cluster: Cluster; readonly machine?: Survey; readonly prompts?: Prompts },
): Promise<NewNode> {
  const { entry, note } = await withDataVolume(written, {
    ...known,
    resolve: (candidate) => resolveNode(context, known.cluster, candidate),
  });
  if (note !== undefined) say(context, note);

  return entry;
}

/** Returns the new machines that match `--mac`, and shows them. If none matches, it shows all new machines. */
async function findCandidates(context: IchorContext, cluster: Cluster, { flags, mac }: Request): Promise<Scan> {
  const { machines, skipped } = await findNewMachines(context, cluster, flags);
  const matching = machines.filter(
    ({ identity, link }) => mac === undefined || [link.mac, ...identity.macs].includes(mac),
  );
  if (machines.length > 0) say(context, `${renderSurveys(matching.length > 0 ? matching : machines)}\n`);

  return { machines: matching, skipped };
}

/** For a container, `--mac` only chooses the machine. It does not identify the container, so it is not written. */
function fieldsFromFlags({ given }: Request, { platform }: Survey): Fields {
  const { mac: _, ...withoutMac } = given;
  return platform === 'container' ? withoutMac : given;
}

interface EntryOptions {
  readonly hasClass: boolean;
  readonly overrides: Fields;
}

/** The proposal as a node's entry, without its links. */
function entryOf({ talos, network }: Cluster, node: NodeProposal, { hasClass, overrides }: EntryOptions): NewNode {
  const { role, links: _, ...discovered } = nodeFields(node, { subnet: network.subnet, talos });

  return { name: node.name, fields: { ...(!hasClass && { role }), ...discovered, ...overrides } };
}

/** Writes the proposal as a node's entry, without what its class decides. Warns if the machine has too little memory for its role. */
async function fileEntry(
  context: IchorContext,
  cluster: Cluster,
  node: NodeProposal,
  options: EntryOptions,
): Promise<NewNode> {
  const { talos, network } = cluster;
  const { links } = nodeFields(node, { subnet: network.subnet, talos });
  const { fields } = await entryWithDisk(context, cluster, node, options);

  const resolved = (await resolveNode(context, cluster, { name: node.name, fields }))?.spec;
  for (const line of memoryWarnings({ ...node, role: resolved?.role ?? node.role })) say(context, line);

  // A proposal must not replace the links that the user has written for a class.
  const inheritsLinks = resolved !== undefined && (resolved.links.length > 0 || resolved.link !== undefined);

  return {
    name: node.name,
    fields: { ...fields, ...(!inheritsLinks && links !== undefined && { links }) },
    comments: nodeComments(node, talos),
  };
}

/** Writes as little as it takes to select the proposed disk: nothing, its selector, or a selector that replaces the inherited one. */
async function entryWithDisk(
  context: IchorContext,
  cluster: Cluster,
  node: NodeProposal,
  options: EntryOptions,
): Promise<NewNode> {
  const own = entryOf(cluster, node, options);
  const bare = entryOf(cluster, { ...node, disk: undefined }, options);
  const { machine, disk: chosen } = node;
  const inherited = await resolveNode(context, cluster, bare);
  if (chosen === undefined || 'install' in options.overrides || inherited?.config === undefined) return own;

  const disk = replacingSelector(chosen.selector, inherited.spec);
  const replacing = { ...own, fields: { ...own.fields, install: { disk } } };

  for (const entry of [bare, own, replacing]) {
    const config = (await resolveNode(context, cluster, entry))?.config;
    const found = config && resolveInstallTarget(config.install, machine.disks);
    if (found?.kind === 'unjudged' && entry !== bare) return entry;
    if (config === undefined || found?.kind !== 'found' || found.disk !== chosen.disk) continue;
    if (!config.userDisks?.some((path) => isDiskAt(chosen.disk, path))) return entry;

    const { message, hint } = sharedDiskProblem(node.name, chosen.disk.devPath);
    throw new IchorError('invalid-input', message, { hint: `Nothing was written. ${hint}` });
  }

  throw new IchorError(
    'invalid-input',
    `${node.name} inherits an install disk selector that excludes ${chosen.disk.devPath}`,
    {
      hint: 'Nothing was written. Correct the patch or class that selects the disk. `ichor discover` shows the selectors.',
    },
  );
}

/** Returns the new node with all that it inherits. The result is undefined if the file cannot be understood, which the caller reports later. */
async function resolveNode({ cwd }: IchorContext, { file }: Cluster, node: NewNode): Promise<ResolvedNode | undefined> {
  const read = (path: string): string => readTextFile(resolve(cwd, path), path);
  const { understood } = await loadCluster({
    path: file,
    readFile: (path) => (path === file ? addNode(read(path), node) : read(path)),
  });
  const spec = understood?.nodes.find(({ name }) => name === node.name);

  return understood && spec && { spec, config: configOf(understood, spec) };
}

function availablePrompts(context: IchorContext): Prompts | undefined {
  return context.prompts ?? (canAsk(context) ? terminalPrompts(context.signal) : undefined);
}

interface Review {
  readonly prompts: Prompts;
  readonly isInUse: IsInUse;
  readonly address: string | undefined;
}

/** Continues the numbering of the file's nodes, which only a person can confirm: a silent address may still be taken. */
async function reviewProposal(
  { talos, nodes, network }: Cluster,
  proposed: NodeProposal,
  { prompts, isInUse, address }: Review,
): Promise<NodeProposal | undefined> {
  const { subnet, platform } = proposed.machine;
  const owners = [...networkOwners(network), ...nodes.map((node) => [wantedIp(node), node.name] as const)];
  const nodeAddresses = nodes.flatMap((node) => wantedIp(node) ?? []);
  const mayChooseAddress = address === undefined && platform !== 'container';
  const next = mayChooseAddress
    ? await nextNodeAddress(nodeAddresses, proposed.address, { subnet, owners, isInUse })
    : undefined;

  return reviewNode(
    { prompts, isInUse, talos, owners, others: nodes },
    { ...proposed, ...(next !== undefined && { address: next }) },
  );
}

/** Says what happens to the proposed disk. Throws if there is none. */
function announceDisk(context: IchorContext, node: NodeProposal): void {
  for (const note of diskNotes(node)) say(context, note);
  if (!lacksDisk(node)) return;

  const best = proposedDisk(node.machine, 'best-disk');
  const flagHint = best === undefined ? '' : ` Or add --used-disks to install on ${best.disk.devPath}.`;
  throw new IchorError('refused', noDiskMessage([node.machine]), {
    hint: `Nothing was written. Specify the disk with --disk. \`ichor discover\` shows the selectors.${flagHint}`,
  });
}

type Scan = Pick<FoundMachines, 'machines' | 'skipped'>;

/** Finds the machines that answer in the cluster's subnets and are not in the file. */
async function findNewMachines(context: IchorContext, cluster: Cluster, flags: AddFlags): Promise<Scan> {
  const subnets = flags.subnet === undefined ? nearRanges(cluster) : [flags.subnet];
  const machines: Survey[] = [];
  const skipped: Scan['skipped'][number][] = [];

  for (const subnet of subnets) {
    say(context, `Looking for machines in maintenance mode in ${subnet} …`);
    const found = await findMachines(context, openEnvironment(context, flags), subnet);
    machines.push(...found.machines);
    const strangers = found.skipped.filter(({ address }) => !knownAddresses(cluster).includes(address));
    for (const { address, why } of strangers) say(context, `${address} was skipped: ${why}.`);
    skipped.push(...strangers);
  }

  const unlisted = machines.filter(({ address, identity }) =>
    cluster.nodes.every((node) => {
      const { kind } = compareIdentity(node, identity);
      return kind !== 'same' && !(kind === 'unknown' && wantedIp(node) === address);
    }),
  );

  return { machines: unlisted, skipped };
}

async function chooseMachine({ machines, skipped }: Scan, prompts: Prompts | undefined): Promise<Survey> {
  const [first, second] = machines;
  if (first === undefined)
    throw new IchorError('invalid-input', 'no machine is waiting to be added', {
      hint: `Boot the machine from a Talos image, and check --subnet and --mac. To add a machine without contacting it, pass only --mac and --disk.\n${startOverHint(skipped)}`,
    });

  if (second === undefined) return first;
  if (prompts === undefined)
    throw new IchorError('invalid-input', `${machines.length} machines are waiting`, {
      hint: 'Choose one with --discover --mac MAC.',
    });

  return prompts.select(
    'Which machine?',
    machines.map((machine) => [`${machine.address} ${machine.link.mac}`, machine]),
  );
}
