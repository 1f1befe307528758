/** Renders a proposal as a cluster file, and a proposed node as an entry under `nodes`. */
import type { Fields } from '../../base/record.ts';
import { stallsWithIsolation } from '../../catalog/versions.ts';
import type { Survey } from '../../observe/discovery/survey.ts';
import { fieldLines, nodeBlock, type NewNode } from '../../spec/edit-nodes.ts';
import { isInside, parseCidr } from '../../spec/ip.ts';
import { SCHEMA_LINE } from '../../spec/schema-url.ts';
import { tagOf } from '../../catalog/version.ts';
import { kubernetesFor, LOAD_BALANCER_LINE, podNetworkLines } from '../../spec/template.ts';
import { bootExtensions, bootSchematic } from './boot-image.ts';
import { dataVolumeFields, localPathLines, volumeClasses, volumeClassOf } from './data-volume.ts';
import { schedulesOnControlPlanes, type ClusterProposal, type NodeProposal } from './proposal.ts';
import { versionLines } from '../../spec/renovate.ts';
import { optionalProfiles } from './profiles.ts';
import { ownFields, sharedFields, withValues } from './shared-fields.ts';
import { shownArgument } from '../../talos/settings/shown.ts';
import { bucketLines } from './backup-bucket.ts';

export const NEW_SECRETS_FILE = 'secrets.sops.yaml';

export function proposalText(proposal: ClusterProposal): string {
  const { name, talos, subnet, gateway, nameservers, timeservers, vip, cni, nodes } = proposal;
  const kubernetes = proposal.kubernetes ?? tagOf(kubernetesFor(talos, cni));
  const otherSubnets = nodes.flatMap(({ address, machine }) => (isInside(address, subnet) ? [] : machine.subnet));
  const planes = nodes.filter(({ role }) => role === 'controlplane');
  const workers = nodes.filter(({ role }) => role === 'worker');
  const endpointNote =
    vip === undefined && planes.length > 1
      ? ' # the first control plane; set `network.vip` and use it here, so that the API stays reachable if that node fails'
      : '';
  const isDefectFixed = !stallsWithIsolation(talos) || nodes.some(({ machine }) => machine.platform !== 'container');
  const classes = classesOf(proposal);

  return [
    SCHEMA_LINE,
    ...linesOf({ ichor: 1, name }),
    `endpoint: https://${vip ?? planes[0]?.address ?? nodes[0]?.address}:6443${endpointNote}`,
    ...versionLines(talos, kubernetes),
    ...linesOf({ secrets: NEW_SECRETS_FILE }),
    '',
    'network:',
    ...linesOf({ subnet, gateway, nameservers, timeservers, vip }, '  '),
    ...podNetworkLines(cni, subnet, kubernetes, otherSubnets),
    '',
    ...(schedulesOnControlPlanes(proposal)
      ? ['scheduling: true # control planes run workloads too', LOAD_BALANCER_LINE, '']
      : []),
    ...bucketLines(proposal.bucket),
    ...localPathLines(proposal),
    ...(classes.length === 0
      ? []
      : [
          'classes: # settings that nodes share. A key that ends in `+` extends the top-level list',
          ...classes.flatMap(nodeBlock).map((line) => `  ${line}`),
          '',
        ]),
    'nodes:',
    ...[...planes, ...workers]
      .flatMap((node) =>
        nodeBlock({ name: node.name, fields: entryFields(node, proposal), comments: nodeComments(node, talos) }),
      )
      .map((line) => `  ${line}`),
    ...(isDefectFixed
      ? []
      : ['', 'accept: [{ rule: talos-known-bad, reason: the containers were started with this release }]']),
    '',
  ].join('\n');
}

const SHARED_CLASS = 'common';

interface SharedClass {
  readonly fields: Fields;
  readonly members: readonly NodeProposal[];
  /** The class of their data volume. */
  readonly base: string | undefined;
}

/**
 * What the machines share, if there are several. It is a class, not the top of the file: a machine that is added later may have another
 * processor, and a top-level `image` or `hardware` stays free for the user. A node has one class, so the members are the largest group with the
 * same class of data volume, or with none.
 */
function sharedClass(proposal: ClusterProposal): SharedClass | undefined {
  const machines = proposal.nodes.filter(({ machine }) => machine.platform !== 'container');
  const groups = [...Map.groupBy(machines, (node) => volumeClassOf(node, proposal))];
  const [base, members = []] = groups.toSorted(([, left], [, right]) => right.length - left.length)[0] ?? [];
  if (members.length < 2) return undefined;

  const { platform, 'hardware+': hardware, image } = sharedFields(members.map((node) => nodeFields(node, proposal)));
  if ((hardware ?? image) === undefined) return undefined;

  return { fields: withValues({ platform, 'hardware+': hardware, image }), members, base };
}

function classesOf(proposal: ClusterProposal): readonly NewNode[] {
  const shared = sharedClass(proposal);
  const ofHardware = shared && { name: SHARED_CLASS, fields: withValues({ extends: shared.base, ...shared.fields }) };

  return [...volumeClasses(proposal), ...(ofHardware === undefined ? [] : [ofHardware])];
}

/** The node's entry in a new file: its fields, without those of its class. */
export function entryFields(node: NodeProposal, proposal: ClusterProposal): Fields {
  const fields = { ...nodeFields(node, proposal), ...dataVolumeFields(node, proposal) };
  const shared = sharedClass(proposal);
  if (shared?.members.includes(node))
    return { role: node.role, class: SHARED_CLASS, ...ownFields(fields, shared.fields) };

  const volumeClass = volumeClassOf(node, proposal);
  return volumeClass === undefined ? fields : { role: node.role, class: volumeClass, ...fields };
}

export function nodeComments({ machine, hardware }: NodeProposal, talos: string): readonly string[] {
  const section = (title: string, lines: readonly string[]): readonly string[] =>
    lines.length === 0 ? [] : [title, ...lines.map((line) => `  ${line}`)];
  return [
    ...section(
      'Also found. To use one, add its name to `hardware+`:',
      optionalProfiles(machine, hardware, talos).map(({ text }) => text),
    ),
    ...section(
      'Extensions that were not copied from the boot image:',
      bootExtensions(machine, hardware, talos).omitted,
    ),
  ];
}

/** Cluster-wide settings that every node inherits. */
interface NodeDefaults {
  readonly subnet?: string;
  readonly talos: string;
}

/** Lists are marked with `+`, so that they extend those of the file or a class, and do not replace them. */
export function nodeFields(
  { machine, role, address, disk, hardware }: NodeProposal,
  { subnet, talos }: NodeDefaults,
): Fields {
  const { platform } = machine;
  const isElsewhere = subnet === undefined || (!isInside(address, subnet) && isInside(address, machine.subnet));

  return withValues({
    role,
    platform,
    address: isElsewhere ? `${address}/${parseCidr(machine.subnet)?.prefix}` : address,
    gateway: isElsewhere ? machine.gateway : undefined,
    ...(platform !== 'container' && {
      mac: machine.link.mac,
      links: linkEntries(machine),
      install: disk && { disk: disk.selector },
      'hardware+': hardware,
      image: imageFields(machine, hardware, talos),
    }),
  });
}

const DEFAULT_MTU = 1500;

/**
 * The entry for the machine's link, if `mac` alone would not keep it working. A static address ends the lease that may have set the MTU, and
 * `mac` selects a card by its permanent address.
 */
function linkEntries({ link: { mac, mtu, hasPermanentMac } }: Survey): readonly Fields[] {
  const hasOwnMtu = mtu > 0 && mtu !== DEFAULT_MTU;
  if (hasPermanentMac && !hasOwnMtu) return [];

  return [{ ...(hasPermanentMac ? { mac } : { selector: { hardwareAddr: 'mac' } }), ...(hasOwnMtu && { mtu }) }];
}

/** Kernel arguments that apply only to the boot medium, and must not reach the installed system. */
const BOOT_ONLY_ARGUMENTS = /^(ip=|talos\.(config|halt_if_installed|platform|hostname|experimental\.wipe|environment))/;

/** Builds the node's `image` settings from the booted image, so that the install keeps its board overlay, drivers and kernel arguments. */
function imageFields(machine: Survey, hardware: readonly string[], talos: string): Fields {
  const { arch, isSecureBoot } = machine;
  const schematic = bootSchematic(machine);

  return withValues({
    arch: arch === 'arm64' ? arch : undefined,
    secureboot: isSecureBoot || undefined,
    overlay: schematic?.overlay,
    'extensions+': bootExtensions(machine, hardware, talos).kept,
    'kernelArgs+': schematic?.customization?.extraKernelArgs?.filter(
      (one) => !BOOT_ONLY_ARGUMENTS.test(one) && shownArgument(one) === one,
    ),
  });
}

function linesOf(fields: Fields, indent = ''): readonly string[] {
  return fieldLines(withValues(fields)).map((line) => `${indent}${line}`);
}
