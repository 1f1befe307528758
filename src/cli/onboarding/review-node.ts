/** Lets a person take, change or skip one proposed node. */
import { addressProblem, type AddressSpace } from '../../app/onboarding/addresses.ts';
import { diskOptions, proposedDisk, whyNoDisk } from '../../app/onboarding/install-disks.ts';
import { optionalProfiles, profileProblem } from '../../app/onboarding/profiles.ts';
import { freeName, lacksDisk, type NodeProposal } from '../../app/onboarding/proposal.ts';
import { hostname } from '../../spec/schema/scalars.ts';
import { diskSummary, installText, ROLE_NAMES } from './machines.ts';
import { ask, askList, type Prompts } from './prompts.ts';

export interface NodeReview extends Omit<AddressSpace, 'subnet'> {
  readonly prompts: Prompts;
  readonly talos: string;
  /** The nodes whose names are taken. */
  readonly others: readonly { readonly name: string }[];
}

type Change = (review: NodeReview, node: NodeProposal) => NodeProposal | Promise<NodeProposal>;
type Choice = readonly [label: string, result: NodeProposal | Change | undefined];

/** Takes one question unless the user changes something. Returns undefined if the user skips the machine. */
export async function reviewNode(review: NodeReview, node: NodeProposal): Promise<NodeProposal | undefined> {
  const { machine, name, role, address, disk, hardware } = node;
  const parts = [
    `${name}, ${ROLE_NAMES[role]}, ${address}`,
    ...(disk === undefined ? [] : [installText(machine, disk.disk)]),
    ...(hardware.length > 0 ? [`hardware ${hardware.join(', ')}`] : []),
    ...(lacksDisk(node) ? [`choose the disk to overwrite: ${whyNoDisk(machine)}`] : []),
  ];
  const chosen = await review.prompts.select(parts.join('; '), choicesFor(node));

  return typeof chosen === 'function' ? reviewNode(review, await chosen(review, node)) : chosen;
}

function choicesFor(node: NodeProposal): readonly Choice[] {
  const skip: Choice = ['Skip this machine', undefined];
  const disks = diskOptions(node.machine);
  const changes: Choice[] = [
    [`Make it a ${ROLE_NAMES[otherRole(node)]}`, changeRole],
    ['Change its name', changeName],
  ];
  if (node.machine.platform !== 'container')
    changes.push(['Change its address', changeAddress], ['Change its hardware profiles', changeHardware]);
  if (node.disk !== undefined && disks.length > 1) changes.push(['Change its install disk', changeDisk]);
  if (!lacksDisk(node)) return [['Accept', node], ...changes, skip];

  const takes = disks.map((disk): Choice => [`Install on ${diskSummary(disk.disk)}`, { ...node, disk }]);
  // Enter never takes a disk that a script could not get either, such as a USB drive.
  return proposedDisk(node.machine, 'best-disk') === undefined
    ? [skip, ...takes, ...changes]
    : [...takes, ...changes, skip];
}

function otherRole({ role }: NodeProposal): NodeProposal['role'] {
  return role === 'worker' ? 'controlplane' : 'worker';
}

function changeRole({ others }: NodeReview, node: NodeProposal): NodeProposal {
  return withRole(node, otherRole(node), others);
}

/** A name that Ichor has proposed follows the role. */
export function withRole(node: NodeProposal, role: NodeProposal['role'], others: NodeReview['others']): NodeProposal {
  const keepsName = !/^(cp|worker)-\d+$/.test(node.name) && !others.some(({ name }) => name === node.name);
  return { ...node, role, name: keepsName ? node.name : freeName(role, others) };
}

async function changeName({ prompts, others }: NodeReview, node: NodeProposal): Promise<NodeProposal> {
  const name = await ask(prompts, 'Name', node.name, (text) =>
    others.some((other) => other.name === text) ? 'Another node has this name.' : nameProblem(text),
  );
  return { ...node, name };
}

async function changeAddress(review: NodeReview, node: NodeProposal): Promise<NodeProposal> {
  const { address: current, subnet } = node.machine;
  const address = await ask(review.prompts, 'Static address', node.address, (ip) =>
    ip === current ? undefined : addressProblem(ip, { ...review, subnet }),
  );
  return { ...node, address };
}

async function changeDisk({ prompts }: NodeReview, node: NodeProposal): Promise<NodeProposal> {
  const others = diskOptions(node.machine).filter(({ disk }) => disk !== node.disk?.disk);
  const options = [node.disk ?? [], others].flat().map((one) => [diskSummary(one.disk), one] as const);
  return { ...node, disk: await prompts.select('Install disk. The install erases it', options) };
}

async function changeHardware({ prompts, talos }: NodeReview, node: NodeProposal): Promise<NodeProposal> {
  const found = optionalProfiles(node.machine, [], talos).map(({ text }) => text);
  const question = [`Hardware profiles. Found on this machine:${found.length === 0 ? ' none' : ''}`, ...found].join(
    '\n   ',
  );
  const hardware = await askList(prompts, question, node.hardware, (name) => profileProblem(name, node.machine, talos));
  return { ...node, hardware };
}

export function nameProblem(text: string): string | undefined {
  return hostname.safeParse(text).success ? undefined : 'Use lower-case letters, digits, hyphens and dots.';
}
