/** Lets a person confirm or change what Ichor proposes for a new cluster. Each answer is checked before the next question. */
import { isIP } from 'node:net';
import {
  addressProblem,
  addressSpace,
  gatewayDoubt,
  ipProblem,
  nodesToNumber,
  numberedFrom,
  numberingProblem,
  subnetProblem,
  type IsInUse,
} from '../../app/onboarding/addresses.ts';
import { ephemeralSize, secondDisk } from '../../app/onboarding/data-volume.ts';
import {
  controlPlaneCount,
  vipCandidates,
  type ClusterProposal,
  type DataVolumePlace,
  type NodeProposal,
} from '../../app/onboarding/proposal.ts';
import { decimalSize } from '../../base/byte-size.ts';
import { IchorError } from '../../base/errors.ts';
import { groupBy, nodeNames } from '../../base/node-names.ts';
import { missingTimeText } from '../../observe/facts/missing-time.ts';
import { DNS_NAME } from '../../spec/ip.ts';
import type { CniName } from '../../spec/template.ts';
import { ask, askList, NONE, type Prompts } from './prompts.ts';
import { nameProblem, reviewNode, withRole } from './review-node.ts';
import { DEFAULT_TIME_SERVER } from '../../catalog/time.ts';
import { askBucket } from './bucket-questions.ts';

export interface Interview {
  readonly prompts: Prompts;
  readonly isInUse: IsInUse;
  /** The proposed answer for the first static address. */
  readonly firstAddress?: string;
}

/** The settings that a question has decided. */
type Answer = Promise<Partial<ClusterProposal>>;

export async function reviewCluster(interview: Interview, proposed: ClusterProposal): Promise<ClusterProposal> {
  let proposal = proposed;
  const ofNetwork = [askGateway, askNameservers, askTimeservers, askAddresses, askVip, askCni];
  for (const question of [askName, askNodes, ...ofNetwork, askDataVolumes, askBackups])
    proposal = { ...proposal, ...(await question(interview, proposal)) };
  return proposal;
}

async function askName({ prompts }: Interview, { name }: ClusterProposal): Answer {
  return { name: await ask(prompts, 'Cluster name', name, nameProblem) };
}

/** The next machine takes the place of a control plane that was skipped or made a worker. */
async function askNodes({ prompts, isInUse }: Interview, proposal: ClusterProposal): Answer {
  const nodes: NodeProposal[] = [];
  for (const [index, node] of proposal.nodes.entries()) {
    const left = proposal.nodes.length - index;
    const planes = planesAmong(nodes).length;
    const wanted = controlPlaneCount(planes + left, planesAmong(proposal.nodes).length);
    const proposed = withRole(node, planes < wanted ? 'controlplane' : 'worker', nodes);
    const space = addressSpace({ ...proposal, nodes }, isInUse);
    const reviewed = await reviewNode({ ...space, prompts, talos: proposal.talos, others: nodes }, proposed);
    if (reviewed !== undefined) nodes.push(reviewed);
  }

  if (nodes.length === 0) throw new IchorError('refused', 'every machine was skipped, so nothing was written');

  const workers = nodes.filter(({ role }) => role === 'worker');
  if (workers.length < nodes.length) return { nodes: [...planesAmong(nodes), ...workers] };

  const options = workers.map((node) => [`${node.name}, ${node.address}`, node] as const);
  const plane = await prompts.select('A cluster needs a control plane. Which machine?', options);
  const others = workers.filter((node) => node !== plane);
  return { nodes: [withRole(plane, 'controlplane', others), ...others] };
}

async function askGateway(interview: Interview, proposal: ClusterProposal): Answer {
  const { prompts, isInUse } = interview;
  const { gateway = NONE, subnet, nodes } = proposal;
  const answer = await ask(prompts, 'Gateway', gateway, (ip) => {
    const owner = nodes.find(({ address, machine }) => address === ip || machine.address === ip);
    if (owner !== undefined) return `${ip} is the address of ${owner.name}.`;
    return ip === NONE ? undefined : subnetProblem(ip, subnet);
  });
  if (answer === NONE) return { gateway: undefined };

  const doubt = await gatewayDoubt({ ...proposal, gateway: answer }, isInUse);
  if (doubt === undefined) return { gateway: answer };

  const insists = await prompts.select(`This may be a mistake: ${doubt}`, [
    ['Change the gateway', false],
    [`Use ${answer} anyway`, true],
  ]);

  return insists ? { gateway: answer } : askGateway(interview, { ...proposal, gateway: nodes[0]?.machine.gateway });
}

async function askNameservers({ prompts }: Interview, { nameservers }: ClusterProposal): Answer {
  return { nameservers: await askList(prompts, 'Name servers', nameservers, ipProblem) };
}

/** Asks only if a machine has no time. Naming the default server turns NTS off, which is often enough. */
async function askTimeservers({ prompts }: Interview, { nodes, timeservers }: ClusterProposal): Answer {
  const node = nodes.find(({ machine }) => machine.missingTime?.isOverdue === true);
  if (node?.machine.missingTime === undefined) return {};

  const question = `Time servers, for plain NTP. ${node.name} ${missingTimeText(node.machine.missingTime)}`;
  const proposed = timeservers.length > 0 ? timeservers : [DEFAULT_TIME_SERVER];
  const problemOf = (server: string): string | undefined =>
    isIP(server) !== 0 || DNS_NAME.test(server) ? undefined : `${server} is neither an address nor a host name.`;

  return { timeservers: await askList(prompts, question, proposed, problemOf) };
}

const KEEP = 'keep';

async function askAddresses({ prompts, isInUse, firstAddress = KEEP }: Interview, proposal: ClusterProposal): Answer {
  const names = nodesToNumber(proposal).map(({ name }) => name);
  if (names.length === 0) return {};

  const question = `First static address for ${nodeNames(names)}, outside your DHCP pool (or "${KEEP}" to use the current addresses)`;
  const first = await ask(prompts, question, firstAddress, (text) =>
    text === KEEP ? undefined : numberingProblem(text, proposal, isInUse),
  );

  return first === KEEP ? {} : numberedFrom(first, proposal);
}

async function askVip({ prompts, isInUse }: Interview, proposal: ClusterProposal): Answer {
  const space = addressSpace({ ...proposal, vip: undefined }, isInUse);
  let proposed = proposal.vip;
  for (const ip of planesAmong(proposal.nodes).length > 1 ? vipCandidates(proposal.subnet) : [])
    if (proposed === undefined && (await addressProblem(ip, space)) === undefined) proposed = ip;
  const question = `VIP for the Kubernetes API, outside your DHCP pool (or "${NONE}")`;
  const vip = await ask(prompts, question, proposed ?? NONE, (ip) =>
    ip === NONE ? undefined : addressProblem(ip, space),
  );

  return { vip: vip === NONE ? undefined : vip };
}

const CNIS: readonly (readonly [label: string, name: CniName])[] = [
  ['flannel: simple, and built into Talos', 'flannel'],
  ['Cilium: network policies, load balancers and Gateway API', 'cilium'],
  ['Calico: network policies and BGP', 'calico'],
  ['None: you install one yourself', 'none'],
];

async function askCni({ prompts }: Interview, { cni }: ClusterProposal): Answer {
  const options = [...CNIS.filter(([, name]) => name === cni), ...CNIS.filter(([, name]) => name !== cni)];
  return { cni: await prompts.select('Pod network (CNI). This is hard to change later', options) };
}

type VolumeOption = readonly [label: string, place: DataVolumePlace];

/** Enter never takes a second disk, unless the user has chosen it in an earlier round. */
async function askDataVolumes({ prompts }: Interview, proposal: ClusterProposal): Answer {
  const onInstallDisk = installDiskOption(proposal);
  const onSecondDisk = secondDiskOption(proposal);
  if (onInstallDisk === undefined && onSecondDisk === undefined) return { dataVolumes: undefined };

  const none: VolumeOption = [
    'No: store data on another disk, or on the Talos partition (which is erased during a restore)',
    'none',
  ];
  const offered = onInstallDisk === undefined ? [none, onSecondDisk] : [onInstallDisk, onSecondDisk, none];
  const isEarlierAnswer = ([, place]: VolumeOption): number => Number(place === proposal.dataVolumes);
  const options = offered
    .filter((option) => option !== undefined)
    .toSorted((left, right) => isEarlierAnswer(right) - isEarlierAnswer(left));

  const nodes = proposal.nodes.filter(
    (node) => (ephemeralSize(node, proposal) ?? secondDisk(node, proposal)) !== undefined,
  );
  const names = nodeNames(nodes.map(({ name }) => name));
  const question =
    onSecondDisk === undefined
      ? `Create a data volume on the install disk of ${names}? Adding one later requires a wipe`
      : `Create a data volume for ${names}?${onInstallDisk === undefined ? '' : ' Adding one to the install disk later requires a wipe'}`;

  return { dataVolumes: await prompts.select(question, options) };
}

function installDiskOption(proposal: ClusterProposal): VolumeOption | undefined {
  const sizes = [...new Set(proposal.nodes.flatMap((node) => ephemeralSize(node, proposal) ?? []))].join(' or ');
  if (sizes === '') return undefined;

  const hasChoice = proposal.nodes.some((node) => secondDisk(node, proposal) !== undefined);
  const answer = hasChoice ? 'Yes, on the install disk' : 'Yes (recommended)';
  return [`${answer}: Talos keeps ${sizes}, and the rest stores your applications' data`, 'install-disk'];
}

function secondDiskOption(proposal: ClusterProposal): VolumeOption | undefined {
  const disks = proposal.nodes.flatMap((node) => {
    const disk = secondDisk(node, proposal)?.disk;
    return disk === undefined
      ? []
      : { name: node.name, text: `${disk.model || disk.devPath} (${decimalSize(disk.sizeBytes)})` };
  });
  if (disks.length === 0) return undefined;

  const places = [...groupBy(disks, ({ text }) => text)].map(
    ([text, alike]) => `${text} of ${nodeNames(alike.map(({ name }) => name))}`,
  );
  const hasOthers = proposal.nodes.some(
    (node) => secondDisk(node, proposal) === undefined && ephemeralSize(node, proposal) !== undefined,
  );
  if (hasOthers) places.push('other nodes use their install disk');

  return [`Yes, on a second disk, which looks empty and will be overwritten: ${places.join('; ')}`, 'second-disk'];
}

async function askBackups({ prompts }: Interview, proposal: ClusterProposal): Answer {
  return { bucket: await askBucket(prompts, proposal) };
}

function planesAmong(nodes: readonly NodeProposal[]): readonly NodeProposal[] {
  return nodes.filter(({ role }) => role === 'controlplane');
}
