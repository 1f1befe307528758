/** Reports settings that a node has accepted but that are not in effect. No step can help, since its config is already right. */
import { isContainer } from '../../catalog/platforms.ts';
import { isCustomInstaller } from '../../images/same-installer.ts';
import { metaHash } from '../../observe/facts/ineffective.ts';
import { addressesOf } from '../../observe/facts/node-moves.ts';
import { nodeIn, valueOf, type FactName, type NodeObservation } from '../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { describeIneffective, type IneffectiveSetting } from '../../observe/read-back/compare.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { NETWORK_KEY } from '../../spec/first-boot-network.ts';
import type { NodeSpec } from '../../spec/model.ts';
import type { Draft, NodeDifference } from '../core/step/draft.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';

/** The facts that `notInEffectOn` uses. */
export const EFFECT_FACTS: readonly FactName[] = ['ineffective', 'notInEffect', 'kubernetesNode', 'nodeDrift'];

/** Reports settings that are not in effect. Nodes that are booting, or that this plan changes, are checked in the next round. */
export function planReadBacks({ input, steps, differences }: Draft): readonly Finding[] {
  const changing = new Set(steps.flatMap(({ node, impact }) => (impact === 'none' ? [] : node)));
  return input.cluster.nodes.flatMap((node) => {
    const seen = nodeIn(input.observation, node.name);
    if (seen === undefined || changing.has(node.name) || valueOf(seen.facts.stage)?.stage !== 'running') return [];

    differences.push(...notInEffectOn(seen));
    return [
      ...unreadFindings(node, seen),
      ...reservationFindings(node, seen),
      ...vmFindings(node, seen),
      ...bootMediumFindings(node, seen),
    ];
  });
}

/** Warns if a node lacks something for Firecracker. Warning before the reboot that installs Kata saves a second reboot to switch installers. */
export function firecrackerFindings({
  input: { cluster, rendered, images, observation },
  steps,
}: Draft): readonly Finding[] {
  const names = cluster.features.find(({ name }) => name === 'kata-firecracker')?.nodes ?? [];
  return cluster.nodes
    .filter(({ name }) => names.includes(name))
    .flatMap((node) => {
      const seen = nodeIn(observation, node.name);
      const config = seen && valueOf(seen.facts.config);
      if (rendered.get(node.name)?.released === undefined || config?.hasHeldParts === true) return [];
      if (node.image.factory !== undefined || isCustomInstaller(images?.get(node.name)?.installer ?? '')) {
        // A step of this plan may bring what is missing.
        if (steps.length > 0 || config?.heldBackBy === undefined) return [];
        return findingAboutNode(node, {
          ...byRule('not-in-effect'),
          message: `${node.name}: kata-fc is not in effect, because ${config.heldBackBy}`,
        });
      }

      return findingAboutNode(node, {
        ...byRule('not-in-effect'),
        message: `${node.name}: kata-fc is not in effect until the node's installer includes Firecracker, and no official extension provides it`,
        hint: 'Set an installer that includes Firecracker with `image: {installer: …}`.',
      });
    });
}

export function notInEffectOn(seen: NodeObservation): readonly NodeDifference[] {
  const all = [...(valueOf(seen.facts.ineffective) ?? []), ...refusedSettings(seen), ...unwrittenNodeKeys(seen)];
  return [...new Set(all.map(({ until }) => until))].map((until) => ({
    node: seen.node,
    differences: all
      .filter((one) => one.until === until)
      .map(({ setting, wanted, running }) => ({
        document: 'running',
        path: setting,
        change: running === undefined ? 'added' : 'changed',
        ...(running !== undefined && { from: running }),
        ...(wanted !== undefined && { to: wanted }),
      })),
    why: `its config has the setting, which is not in effect until ${until}`,
    isNotInEffect: true,
  }));
}

/** Describes a setting that the node has stored but that is not in effect, with its desired and running values. */
export function notInEffectText({ path, from, to }: ConfigDifference): string {
  return describeIneffective({ setting: path, wanted: to, running: from });
}

/** Lists the settings that the node rejected. Stopped or restarting services are left to the health checks. */
function refusedSettings({ facts }: NodeObservation): readonly IneffectiveSetting[] {
  return (valueOf(facts.notInEffect) ?? [])
    .filter(({ isRefused }) => isRefused)
    .map(({ part, why }) => ({
      readBack: 'notInEffect',
      setting: `${part}: ${why}`,
      until: 'its name or value is corrected',
    }));
}

/** Lists labels, annotations and taints that Talos could not write. The `node-edited` finding has the details. */
function unwrittenNodeKeys({ facts }: NodeObservation): readonly IneffectiveSetting[] {
  return (valueOf(facts.nodeDrift) ?? [])
    .filter(({ kind }) => kind === 'unwritten')
    .map(({ what, key, wanted, present }) => ({
      readBack: 'nodeDrift',
      setting: `${what} ${key}`,
      wanted,
      running: present,
      until: 'Kubernetes lets the node write it to its Node',
    }));
}

function unreadFindings(node: NodeSpec, { facts }: NodeObservation): readonly Finding[] {
  const failed = [facts.ineffective, facts.notInEffect].find((fact) => fact.kind === 'unread');
  if (failed === undefined || facts.config.kind === 'unread') return [];
  const message = `${node.name}: Ichor cannot tell whether its settings are in effect: ${failed.why}`;
  return [findingAboutNode(node, { ...byRule('effect-unread'), message })];
}

function vmFindings(node: NodeSpec, { facts }: NodeObservation): readonly Finding[] {
  const vm = valueOf(facts.virtualMachine);
  const texts =
    vm?.kind === 'absent'
      ? [`its \`proxmox\` keys are not in effect until \`vmid\` specifies its VM: there is no VM ${vm.vmid}`]
      : [
          ...(vm?.unapplied ?? []).map((setting) => `${setting} is not in effect until it is changed in Proxmox VE`),
          ...(vm?.largerDisks ?? []).map(
            ({ key, from, to }) =>
              `the ${to} of \`proxmox.${key}\` are not in effect until the VM is created again: the disk has ${from}, and Proxmox VE cannot shrink it`,
          ),
        ];

  return texts.map((text) => findingAboutNode(node, { ...byRule('not-in-effect'), message: `${node.name}: ${text}` }));
}

/** Reports a reserved address that the node does not have. Ichor's config does not assign such addresses. */
function reservationFindings(node: NodeSpec, seen: NodeObservation): readonly Finding[] {
  const { address } = node;
  const assignedAddresses = addressesOf(seen);
  if (address.kind !== 'reserved' || assignedAddresses === undefined) return [];

  // Behind NAT a node answers at an address that it does not have.
  if (assignedAddresses.includes(address.ip) || (seen.reached.kind === 'secure' && seen.reached.address === address.ip))
    return [];

  const addressSource = node.hasUnmanagedLinks === true ? 'its platform or a patch' : 'the DHCP server';
  const message = `${node.name}: the address ${address.ip} is not in effect until ${addressSource} assigns it: the node has ${assignedAddresses.join(', ')}`;
  return [findingAboutNode(node, { ...byRule('not-in-effect'), message })];
}

/** Reports settings that differ from the node's boot medium. Skips META key 10, which has its own step. */
function bootMediumFindings(node: NodeSpec, { facts }: NodeObservation): readonly Finding[] {
  const medium = valueOf(facts.bootMedium);
  if (medium === undefined || isContainer(node)) return [];

  const missing = (node.meta ?? []).filter(
    (entry) => entry.key !== NETWORK_KEY && !medium.meta.includes(metaHash(entry)),
  );

  return [
    ...(medium.arch === node.image.arch
      ? []
      : [`\`image.arch: ${node.image.arch}\` is not in effect until the machine is replaced: it is ${medium.arch}`]),
    ...(medium.platform === node.platform
      ? []
      : [
          `\`platform: ${node.platform}\` is not in effect until the node is installed again: it runs as ${medium.platform}`,
        ]),
    ...(node.image.secureboot && medium.isSecureBoot === false
      ? ['`image.secureboot` is not in effect until the firmware enforces Secure Boot']
      : []),
    ...missing.map(({ key }) => `META key ${key} is not in effect until the node is installed from its new boot media`),
  ].map((text) => findingAboutNode(node, { ...byRule('not-in-effect'), message: `${node.name}: ${text}` }));
}
