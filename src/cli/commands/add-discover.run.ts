/** `ichor add` for a machine in maintenance mode. */
import { findMachines, isAddressInUse } from '../../app/onboarding/find-machines.ts';
import { whyNoDisk } from '../../app/onboarding/install-disks.ts';
import { nodeFields } from '../../app/onboarding/proposal-file.ts';
import { lacksDisk, proposeNode } from '../../app/onboarding/proposal.ts';
import { IchorError } from '../../base/errors.ts';
import { isRecord, optional, type Fields } from '../../base/record.ts';
import { knownAddresses, nearRanges } from '../../observe/discovery/subnet-scan.ts';
import type { Survey } from '../../observe/discovery/survey.ts';
import { compareIdentity } from '../../observe/facts/identity.ts';
import type { NewNode } from '../../spec/edit-nodes.ts';
import { wantedIp, type Cluster } from '../../spec/model.ts';
import { canAsk } from '../cluster/approval.ts';
import type { IchorContext } from '../context.ts';
import { reviewNode } from '../onboarding/interview.ts';
import { DHCP_NOTE, overwriteNote, renderSurveys } from '../onboarding/machines.ts';
import { terminalPrompts, type Prompts } from '../onboarding/prompts.ts';
import { print, printJson, say } from '../output.ts';
import { openEnvironment } from '../world.ts';
import type { AddFlags } from './add.ts';

export async function listNewMachines(context: IchorContext, cluster: Cluster, flags: AddFlags): Promise<void> {
  const machines = await newMachines(context, cluster, flags);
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

export async function nodeFromMachine(
  context: IchorContext,
  cluster: Cluster,
  { flags, name, mac, given }: Request,
): Promise<NewNode> {
  const all = await newMachines(context, cluster, flags);
  const machines = all.filter(({ identity, link }) => mac === undefined || [link.mac, ...identity.macs].includes(mac));
  if (all.length > 0) say(context, `${renderSurveys(machines.length > 0 ? machines : all)}\n`);
  const prompts = !flags.yes && canAsk(context) ? terminalPrompts(context.signal) : undefined;
  const machine = await chooseMachine(machines, prompts);
  const proposed = {
    ...proposeNode(machine, { name, role: flags.role ?? 'worker' }),
    ...optional('address', flags.address),
  };
  const isInUse = (ip: string): Promise<boolean> => isAddressInUse(openEnvironment(context, flags), ip, context.signal);
  // Skip the interactive review with --class or --disk: the proposal ignores these flags, so it would not match what is written.
  const needsReview = prompts !== undefined && flags.disk === undefined && flags.class === undefined;
  const node = needsReview ? await reviewNode({ prompts, isInUse }, proposed, cluster.nodes) : proposed;
  if (node === undefined) throw new IchorError('refused', 'the machine was skipped, so nothing was written');
  if (lacksDisk(node) && flags.disk === undefined)
    throw new IchorError('refused', `you must choose the install disk: ${whyNoDisk(machine)}`, {
      hint: 'Nothing was written. Specify the disk with --disk; `ichor discover` shows the selectors.',
    });
  const { role, ...found } = nodeFields(node, { subnet: cluster.network.subnet, talos: cluster.talos });
  if (node.address === machine.address && machine.platform !== 'container') say(context, DHCP_NOTE);
  const note = needsReview || flags.disk !== undefined ? undefined : overwriteNote(node);
  if (note !== undefined) say(context, note);
  const fields = { ...(flags.class === undefined && { role }), ...markListsForAppend(found) };
  // The MAC only chooses among containers: it is no identity of theirs.
  const { mac: _, ...withoutMac } = given;
  const typed = machine.platform === 'container' ? withoutMac : given;
  return { name: node.name, fields: needsReview ? fields : { ...fields, ...typed } };
}

/** Marks lists with `+`, so that they extend the lists inherited from the file or class. */
function markListsForAppend(fields: Fields): Fields {
  return Object.fromEntries(
    Object.entries(fields).map(([key, value]) => [
      Array.isArray(value) ? `${key}+` : key,
      key === 'image' && isRecord(value) ? markListsForAppend(value) : value,
    ]),
  );
}

async function newMachines(context: IchorContext, cluster: Cluster, flags: AddFlags): Promise<readonly Survey[]> {
  const subnets = flags.subnet === undefined ? nearRanges(cluster) : [flags.subnet];
  const machines: Survey[] = [];
  for (const subnet of subnets) {
    say(context, `Looking for machines in maintenance mode in ${subnet} …`);
    const found = await findMachines(context, openEnvironment(context, flags), subnet);
    machines.push(...found.machines);
    for (const { address, why } of found.skipped)
      if (!knownAddresses(cluster).includes(address)) say(context, `${address} was skipped: ${why}.`);
  }
  return machines.filter(({ address, identity }) =>
    cluster.nodes.every((node) => {
      const { kind } = compareIdentity(node, identity);
      return kind !== 'same' && !(kind === 'unknown' && wantedIp(node) === address);
    }),
  );
}

async function chooseMachine(machines: readonly Survey[], prompts: Prompts | undefined): Promise<Survey> {
  const [first, second] = machines;
  if (first === undefined)
    throw new IchorError('invalid-input', 'no machine is waiting to be added', {
      hint: 'Boot the machine from a Talos image, and check --subnet and --mac. To add a machine without contacting it, pass only --mac and --disk.',
    });
  if (second === undefined) return first;
  if (prompts === undefined)
    throw new IchorError('invalid-input', `${machines.length} machines wait`, {
      hint: 'Choose one with --discover --mac MAC.',
    });
  return prompts.select(
    'Which machine?',
    machines.map((machine) => [`${machine.address} ${machine.link.mac}`, machine]),
  );
}
