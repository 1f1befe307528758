/** Lets a person confirm or change each setting that Ichor proposes for discovered machines. */
import { isIPv4 } from 'node:net';
import { diskOptions, whyNoDisk } from '../../app/onboarding/install-disks.ts';
import {
  freeName,
  lacksDisk,
  vipCandidates,
  type ClusterProposal,
  type NodeProposal,
} from '../../app/onboarding/proposal.ts';
import { IchorError } from '../../base/errors.ts';
import { hostname } from '../../spec/schema/scalars.ts';
import { diskSummary, ROLE_NAMES } from './machines.ts';
import type { Prompts } from './prompts.ts';

export interface Interview {
  readonly prompts: Prompts;
  readonly isInUse: (ip: string) => Promise<boolean>;
}

export async function reviewCluster(interview: Interview, proposal: ClusterProposal): Promise<ClusterProposal> {
  const { prompts } = interview;
  const name = await prompts.text('Name of the cluster', proposal.name, nameProblem);
  const nodes: NodeProposal[] = [];
  for (const node of proposal.nodes) {
    const isTaken = nodes.some((other) => other.name === node.name);
    const reviewed = await reviewNode(interview, isTaken ? { ...node, name: freeName(node.role, nodes) } : node, nodes);
    if (reviewed !== undefined) nodes.push(reviewed);
  }
  if (nodes.length === 0) throw new IchorError('refused', 'every machine was skipped, so nothing was written');
  const gateway = await prompts.text('Gateway', proposal.gateway ?? '', (text) =>
    text === '' ? undefined : ipProblem(text),
  );
  const nameservers = await prompts.text('Name servers', proposal.nameservers.join(', '), (text) =>
    splitList(text).map(ipProblem).find(Boolean),
  );
  const reviewed = { ...proposal, name, nodes, gateway: gateway || undefined, nameservers: splitList(nameservers) };
  const question = 'VIP for the Kubernetes API. It must lie outside your DHCP pool; leave it empty for none';
  const vip = await askAddress(interview, question, {
    proposed: proposal.vip ?? (await findUnusedVip(interview, reviewed)),
    exempt: '',
  });
  return { ...reviewed, vip: vip || undefined };
}

const SKIP = 'Skip this machine';

/** Lets the user accept or change a proposed node. Returns undefined if the user skips the machine. */
export async function reviewNode(
  interview: Interview,
  node: NodeProposal,
  others: readonly { readonly name: string }[],
): Promise<NodeProposal | undefined> {
  const { machine, name, role, address, disk, hardware } = node;
  if (lacksDisk(node)) {
    const chosen = await interview.prompts.select(`Choose the disk to overwrite: ${whyNoDisk(machine)}`, [
      [SKIP, undefined],
      ...diskOptions(machine).map((one) => [diskSummary(one.disk), one] as const),
    ]);
    return chosen && reviewNode(interview, { ...node, disk: chosen }, others);
  }
  const parts = [
    `${name}, ${ROLE_NAMES[role]}, ${address}`,
    ...(disk ? [`install on ${diskSummary(disk.disk)}`] : []),
    ...(disk && machine.systemDisk === undefined ? ['it will be overwritten'] : []),
    ...(hardware.length > 0 ? [`hardware ${hardware.join(', ')}`] : []),
  ];
  const choice = await interview.prompts.select(parts.join('; '), [
    ['Take it', 'take'],
    ['Change it', 'change'],
    [SKIP, 'leave'],
  ]);
  if (choice === 'leave') return undefined;
  return choice === 'take' ? node : reviewNode(interview, await changeNode(interview, node, others), others);
}

async function changeNode(
  interview: Interview,
  node: NodeProposal,
  others: readonly { readonly name: string }[],
): Promise<NodeProposal> {
  const { prompts } = interview;
  const { machine } = node;
  const roles = [node.role, node.role === 'worker' ? 'controlplane' : 'worker'] as const;
  const role = await prompts.select(
    'Role',
    roles.map((one) => [ROLE_NAMES[one], one]),
  );
  const isRenamed = role !== node.role && /^(cp|worker)-\d+$/.test(node.name);
  const name = await prompts.text('Name', isRenamed ? freeName(role, others) : node.name, (text) =>
    others.some((other) => other.name === text) ? 'Another node has this name.' : nameProblem(text),
  );
  if (machine.platform === 'container') return { ...node, role, name };
  const address = await askAddress(interview, 'Static address', { proposed: node.address, exempt: machine.address });
  const disks = diskOptions(machine).filter(({ disk }) => disk !== node.disk?.disk);
  const disk = await prompts.select(
    'Install disk. The install erases it',
    [...(node.disk ? [node.disk] : []), ...disks].map((one) => [diskSummary(one.disk), one]),
  );
  const hardware = splitList(await prompts.text('Hardware profiles', node.hardware.join(', '), () => undefined));
  return { machine, role, name, address, disk, hardware };
}

/** Prompts until the user enters an unused IP. The `exempt` answer is accepted without checks. */
async function askAddress(
  interview: Interview,
  question: string,
  { proposed, exempt }: Readonly<Record<'proposed' | 'exempt', string>>,
): Promise<string> {
  for (let preface = ''; ;) {
    const ip = await interview.prompts.text(preface + question, preface === '' ? proposed : exempt, (text) =>
      text === exempt ? undefined : ipProblem(text),
    );
    if (ip === exempt || !(await interview.isInUse(ip))) return ip;
    preface = `A host answers at ${ip}. `;
  }
}

/** Proposes an unused address as the VIP. Empty if there is only one control plane or no free candidate. */
async function findUnusedVip({ isInUse }: Interview, proposal: ClusterProposal): Promise<string> {
  if (proposal.nodes.filter(({ role }) => role === 'controlplane').length < 2) return '';
  for (const ip of vipCandidates(proposal)) if (!(await isInUse(ip))) return ip;
  return '';
}

function nameProblem(text: string): string | undefined {
  return hostname.safeParse(text).success ? undefined : 'Use lower-case letters, digits, hyphens and dots.';
}

function ipProblem(text: string): string | undefined {
  return isIPv4(text) ? undefined : 'Write an IPv4 address, such as 192.168.1.10.';
}

function splitList(text: string): readonly string[] {
  return text.split(/[\s,]+/).filter(Boolean);
}
