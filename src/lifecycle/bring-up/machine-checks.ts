/** Turns an observation into findings for the user: machines that differ from the spec, missing disks, and facts that could not be read. */
import { comparableVersion } from '../../catalog/builds.ts';
import { MEMORY_HINT, memoryShortage } from '../../catalog/memory.ts';
import { isContainer } from '../../catalog/platforms.ts';
import { describeDrift } from '../../health/node-drift-text.ts';
import { describeChoices } from '../../images/disks/identity.ts';
import { BALANCER_HINT, balancerProblems } from '../../kubernetes/inspect-balancer.ts';
import {
  nodeIn,
  valueOf,
  type ConfigObservation,
  type NodeObservation,
  type Observation,
} from '../../observe/facts/observation.ts';
import { describePort, portHint } from '../../observe/facts/port-state.ts';
import type { WantedConfig } from '../../observe/machine-config/wanted-config.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { configOf } from '../../render/configured.ts';
import type { Finding } from '../../spec/finding.ts';
import { patchThatSets } from '../../spec/lint/overridden-keys.ts';
import { PRIMARY_LINK_DELETED_HINT } from '../../spec/lint/overridden-network.ts';
import { INSTALL_DISK_VALUE } from '../../spec/lint/patchable-keys.ts';
import { type Cluster, type NodeSpec, hasIdentity } from '../../spec/model.ts';
import { eitherCardKeys, isSelectedByOwnMac } from '../../spec/network/card-swap.ts';
import { SYNC_MANIFESTS } from '../core/consent/consent.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import { wrongMachineMessage } from '../core/step/wrong-machine.ts';
import {
  checkLinks,
  metaLinkFindings,
  outdatedSubnetFindings,
  rangeFindings,
  renumberingFindings,
  usedAddressFindings,
} from '../network/index.ts';
import { isOff, machineFindings, unseenMachines } from '../vms/index.ts';
import {
  contentLinkOf,
  diskSlotFindings,
  nodeIdFindings,
  resolveInstallDisk,
  sharedDiskFindings,
  volumeFindings,
  willInstall,
  type InstallingNode,
} from '../volumes/index.ts';
import { etcdFindings } from './etcd-checks.ts';
import { installerIn, secureBootFindings } from './secure-boot.ts';
import { confirmFlag, consentHint } from '../core/consent/offer.ts';
import { resolveDiskSelector } from '../../images/disks/selector.ts';

export function observationFindings(
  cluster: Cluster,
  observation: Observation,
  rendered: ReadonlyMap<string, WantedConfig>,
  confirmed?: ReadonlySet<string>,
): readonly Finding[] {
  const ofNodes = cluster.nodes.flatMap((node) => {
    const observed = nodeIn(observation, node.name);
    return observed === undefined
      ? []
      : [
          ...machineFindings(node, observed),
          ...diskSlotFindings(node, observed),
          ...reachFindings(node, observed),
          ...identityFindings(node, observed),
          ...containerFindings(node, observed),
          ...diskFindings(cluster, { node, observed, config: rendered.get(node.name)?.config ?? '' }),
          ...memoryFindings(node, observed),
          ...installerFindings(node, observed, rendered.get(node.name)?.config ?? ''),
          ...linkFindings(cluster, node, observed),
          ...absentCardFindings(node, observed),
          ...outdatedSubnetFindings(node, observed, rendered.get(node.name)?.config ?? ''),
          ...usedAddressFindings(cluster, node, observed),
          ...configFindings(node, observed),
          ...pressureFindings(node, observed),
          ...driftFindings(cluster, node, observed),
        ];
  });
  return [
    ...ofNodes,
    ...unseenMachines(cluster, observation),
    ...etcdFindings(cluster, observation),
    ...renumberingFindings(cluster, observation, confirmed),
    ...rangeFindings(cluster, observation),
    ...(confirmed?.has(SYNC_MANIFESTS) === true ? [] : proxyFindings(observation)),
    ...vipFindings(cluster, observation),
    ...balancerFindings(cluster, observation),
  ];
}

function reachFindings(node: NodeSpec, observed: NodeObservation): readonly Finding[] {
  if (observed.reached.kind !== 'unreachable' || isOff(observed)) return [];

  const { ports = [], why, hint } = observed.reached;
  const [first] = ports;
  if (node.address.kind === 'dhcp' && first === undefined && node.dnsName === undefined && !hasIdentity(node))
    return [
      findingAboutNode(node, {
        severity: 'error',
        rule: 'no-identity',
        message: `${node.name} cannot be found: its address comes from DHCP, and nothing in the file identifies it`,
        hint: `Set its \`mac\`, \`uuid\` or \`serial\` (\`ichor discover\` lists the machines). To reach a running node, pass \`--at ${node.name}=ADDRESS\`.`,
      }),
    ];

  const isSilent = first !== undefined && hint === undefined;
  return [
    findingAboutNode(node, {
      ...byRule('node-unreachable'),
      message: `${node.name} is unreachable: ${isSilent ? ports.map(describePort).join('; ') : why}`,
      ...(isSilent ? { hint: portHint(first.state) } : hint === undefined ? {} : { hint }),
    }),
  ];
}

/** True if nothing identifies the machine, so waiting is useless. A VM id counts, since the VM gets a MAC when it is created. */
function identityFindings(node: NodeSpec, { reached }: NodeObservation): readonly Finding[] {
  if (reached.kind !== 'foreign' && reached.kind !== 'mistaken') return [];
  return [findingAboutNode(node, { severity: 'error', ...wrongMachineMessage(node.name, reached) })];
}

/** A container with the wrong Talos version is an error, so that it is not sent a config in another version's format. */
function containerFindings(node: NodeSpec, observed: NodeObservation): readonly Finding[] {
  const runs = valueOf(observed.facts.talos);
  if (!isContainer(node) || runs === undefined || runs === comparableVersion(node.talos)) return [];

  return [
    findingAboutNode(node, {
      ...byRule('container-upgrade'),
      message: `${node.name} runs Talos ${runs} and the file specifies ${node.talos}, but Talos cannot upgrade a container`,
      hint: `Recreate the container from ghcr.io/siderolabs/talos:${node.talos} with the same volumes, one node at a time, and run this again. Or set \`talos: ${runs}\`.`,
    }),
  ];
}

function memoryFindings(node: NodeSpec, { facts }: NodeObservation): readonly Finding[] {
  const shortage = memoryShortage(node.role, valueOf(facts.memoryBytes));
  // Ichor gives a VM that it manages the memory of the file, which `vm-memory` judges.
  const isSizedByFile = node.proxmox?.api !== undefined && node.proxmox.memoryBytes !== undefined;
  if (shortage === undefined || isSizedByFile) return [];

  return [
    findingAboutNode(node, { ...byRule('memory-small'), message: `${node.name} has ${shortage}`, hint: MEMORY_HINT }),
  ];
}

function installerFindings(node: NodeSpec, observed: NodeObservation, config: string): readonly Finding[] {
  const isInstalledNext = observed.reached.kind === 'maintenance' && willInstall(node, observed);
  return isInstalledNext ? secureBootFindings(node, observed, installerIn(config)) : [];
}

/** Checks a machine's disks before its config is sent. */
export function diskFindings(cluster: Cluster, installing: InstallingNode): readonly Finding[] {
  return [
    ...installDiskFindings(cluster, installing),
    ...(installing.observed.reached.kind === 'maintenance'
      ? nodeIdFindings(installing.node, installing.observed, installing.config)
      : []),
    ...volumeFindings(cluster, installing).map((remark) => findingAboutNode(installing.node, remark)),
  ];
}

export function installDiskFindings(cluster: Cluster, { node, observed, config }: InstallingNode): readonly Finding[] {
  if (observed.reached.kind !== 'maintenance' || observed.facts.disks.kind === 'unread' || isContainer(node)) return [];

  const chosen = resolveInstallDisk(config, observed.facts.disks.value);
  const patch = patchThatSets(node, configOf(cluster, node), INSTALL_DISK_VALUE);
  const about = (remark: Parameters<typeof findingAboutNode>[1]): Finding => ({
    ...findingAboutNode(node, remark),
    ...(patch !== undefined && { where: patch }),
  });

  switch (chosen.kind) {
    case 'missing':
      // The install has removed that link, and a machine that keeps its Talos needs no install disk.
      if (!willInstall(node, observed) && contentLinkOf(config) !== undefined) return [];
      return [
        about({
          ...byRule('install-disk-missing'),
          message: `${node.name} has no disk to install to: ${(patch === undefined && whyNoWrittenDisk(node, observed)) || chosen.why}`,
          hint: `If no disk matches, the node accepts its config but stays in maintenance mode. ${patch === undefined ? 'Correct `install.disk`.' : 'A patch chooses this disk. Correct it, or remove the disk from it so that `install.disk` applies.'}`,
        }),
      ];
    case 'ambiguous':
      return [
        about({
          // A warning instead of an error if Talos is already installed, since the machine then boots from its existing disk.
          severity: valueOf(observed.facts.systemDisk) == null ? 'error' : 'warning',
          rule: 'install-disk-ambiguous',
          message: `${node.name}: ${patch === undefined ? '`install.disk`' : 'the install disk of a patch'} matches ${chosen.disks.length} disks, and Talos would overwrite the first one that it finds: ${describeChoices(chosen.disks, observed.facts.disks.value)}`,
          hint: 'Use the selector that `ichor discover` shows for the disk.',
        }),
      ];
    case 'found':
      return sharedDiskFindings({ node, observed, config }).map(about);
    case 'unread':
    case 'unjudged':
    case 'none':
      return [];
  }
}

/** A second MAC that the machine lacks is most likely meant to prepare a swap, which it does not. */
function absentCardFindings(node: NodeSpec, { reached, facts }: NodeObservation): readonly Finding[] {
  const { macs } = node.identity;
  const present = valueOf(facts.identity)?.macs ?? [];
  const [own, ...others] = macs.filter((mac) => present.includes(mac));
  const absent = macs.filter((mac) => !present.includes(mac));
  if (reached.kind !== 'secure' || own === undefined || others.length > 0 || absent.length === 0) return [];
  if (!isSelectedByOwnMac(node)) return [];

  const keys = eitherCardKeys(node, [own, ...absent])?.map((line) => `\`${line}\``);
  return [
    findingAboutNode(node, {
      ...byRule('mac-selects-no-link'),
      message: `${node.name}: only the first \`mac\` selects the link, so the list does not prepare the node for the card ${absent.join(', ')}`,
      hint:
        keys === undefined
          ? `\`ichor runbook ${node.name}\` describes a swap.`
          : `To prepare a swap, write ${keys.join(' and ')}.`,
    }),
  ];
}

function linkFindings(cluster: Cluster, node: NodeSpec, observed: NodeObservation): readonly Finding[] {
  const links = valueOf(observed.facts.links);
  if (links === undefined) return [];
  if (observed.reached.kind === 'maintenance')
    return checkLinks(cluster, node, links).map((remark) => findingAboutNode(node, remark));

  const config = valueOf(observed.facts.config);
  if (config === undefined) return [];

  // Talos silently accepts settings for a missing link. A missing MAC is an error only when the network is about to change.
  const isChanging = config.differences.some(
    ({ effect, change }) => effect?.kind === 'network' && change !== 'removed',
  );

  // Skip the check if possible, because it renders the node's config again.
  if (!isChanging && node.links.length === 0) return [];

  const ofMeta = isChanging ? metaLinkFindings(cluster, node, observed) : [];
  const missing = checkLinks(cluster, node, links)
    .filter(({ rule, severity }) => rule === 'link-missing' && severity === 'error')
    .map((remark) =>
      findingAboutNode(node, {
        ...remark,
        severity: isChanging ? 'error' : 'warning',
        hint:
          remark.hint === PRIMARY_LINK_DELETED_HINT
            ? PRIMARY_LINK_DELETED_HINT
            : 'These settings have no effect. Correct the MAC or the name.',
      }),
    );

  return [...missing, ...ofMeta.map((remark) => findingAboutNode(node, remark))];
}

function configFindings(node: NodeSpec, observed: NodeObservation): readonly Finding[] {
  if (observed.reached.kind !== 'secure') return [];
  if (observed.facts.config.kind === 'read') return rewriteFindings(node, observed.facts.config.value);

  return [
    findingAboutNode(node, {
      ...byRule('config-unread'),
      message: `${node.name}: its config cannot be compared with the file: ${observed.facts.config.why}`,
    }),
  ];
}

function rewriteFindings(node: NodeSpec, { isRewritten, differences }: ConfigObservation): readonly Finding[] {
  if (
    isRewritten !== true ||
    differences.every(
      ({ isInert, wasFound, change, mayGo }) => isInert ?? wasFound ?? (change === 'removed' && mayGo !== true),
    )
  )
    return [];
  return [
    findingAboutNode(node, {
      ...byRule('config-rewritten'),
      message: `${node.name}: this change rewrites its whole config as Talos 1.14 documents, which earlier versions cannot read`,
      hint:
        node.role === 'controlplane'
          ? 'As in a new cluster, its API server then answers /livez, /readyz and /healthz without credentials.'
          : undefined,
    }),
  ];
}

/** Reports an outdated kube-proxy manifest after the config rewrite for Talos 1.14. Image changes are left to the Kubernetes upgrade. */
function proxyFindings({ manifests, areManifestsDue }: Observation): readonly Finding[] {
  const proxy = (manifests && valueOf(manifests))?.find(({ object }) => object === 'DaemonSet kube-system/kube-proxy');
  if (proxy?.state !== 'behind' || proxy.image !== proxy.wantedImage || areManifestsDue === true) return [];

  return [
    {
      ...byRule('manifest-behind'),
      message: `${proxy.object} has not been updated, although its Talos manifest has changed`,
      ...consentHint`${confirmFlag(['sync:manifests'], 'ichor apply')} updates it. The next Kubernetes upgrade does too.`,
    },
  ];
}

/** Talos announces the VIP without checking that it is free, so requests could reach either of two machines. */
function vipFindings(cluster: Cluster, { vipTaken }: Observation): readonly Finding[] {
  if (vipTaken === undefined) return [];

  const where = cluster.originOf(['network', 'vip'])?.where;
  return [
    {
      ...byRule('vip-taken'),
      message: `another machine has the address ${vipTaken}, the VIP of the control planes`,
      hint: 'Choose an address that is free and that no DHCP server hands out, as `network.vip` and in `endpoint`.',
      where,
    },
  ];
}

function balancerFindings(cluster: Cluster, { balancer }: Observation): readonly Finding[] {
  const where = cluster.originOf(['endpoint'])?.where;
  const { host, outside = '' } = cluster.endpoint;

  return (balancer === undefined ? [] : balancerProblems(balancer)).map((problem) => ({
    ...byRule('balancer-backends'),
    message: `the load balancer at ${host} (${outside}): ${problem}`,
    hint: BALANCER_HINT,
    where,
  }));
}

/** Under disk pressure, the kubelet may evict any image that a step pulls. */
function pressureFindings(node: NodeSpec, observed: NodeObservation): readonly Finding[] {
  if (valueOf(observed.facts.kubernetesNode)?.hasDiskPressure !== true) return [];
  return [
    findingAboutNode(node, {
      ...byRule('node-disk-pressure'),
      message: `${node.name} has DiskPressure: the kubelet evicts newly pulled images before they are used`,
      hint: '`ichor doctor` shows what fills the disk, and how to free space.',
    }),
  ];
}

/** Reports manual Node edits that will not last or that override the config. */
function driftFindings(cluster: Cluster, node: NodeSpec, observed: NodeObservation): readonly Finding[] {
  return (valueOf(observed.facts.nodeDrift) ?? []).map((drift): Finding => ({
    severity: drift.kind === 'by-hand' ? 'notice' : 'warning',
    rule: 'node-edited',
    node: node.name,
    subject: `${drift.what} ${drift.key}`,
    ...describeDrift(cluster, node, drift),
  }));
}

/** Quotes the selector as the user wrote it. The config has it as an expression, with further conditions. */
function whyNoWrittenDisk({ install }: NodeSpec, { facts }: NodeObservation): string | undefined {
  const resolved =
    install.disk && resolveDiskSelector(install.disk, { disks: valueOf(facts.disks) ?? [], systemDisk: '' });

  return resolved?.kind === 'none' ? resolved.why : undefined;
}
