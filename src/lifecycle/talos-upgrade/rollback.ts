/** Checks what a rollback may break. Unless the boot loader shows the version of the other image, the checks assume the previous minor. */
import { isAtLeastMinor, minorOf, parseVersion } from '../../catalog/version.ts';
import { supportsKubernetes } from '../../catalog/versions.ts';
import { nodeIn, valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { controlPlanes } from '../../spec/model.ts';
import { unknownKinds } from '../bring-up/index.ts';
import { requestConsent, type Draft, type PlanInput } from '../core/step/draft.ts';
import { bootEntriesOf, versionOfEntry } from '../../observe/facts/boot-entries.ts';

/** Requires consent if the node or its etcd may fail to start after the rollback. */
export function rollbackFindings(draft: Draft, name: string): readonly Finding[] {
  const seen = nodeIn(draft.input.observation, name);
  if (seen !== undefined && keepsMinor(seen)) return [];
  return [
    ...olderEtcdFindings(draft, name),
    ...newerDocumentFindings(draft, name),
    ...unsupportedKubernetes(draft.input, name),
  ];
}

/** The image that a rollback boots, in words, as far as the node shows it. */
export function rollbackTarget(seen: NodeObservation): string | undefined {
  const entries = bootEntriesOf(seen);
  if (entries === undefined) return undefined;
  const { booted, next, menu } = entries;
  if (next !== booted) return `the running image, which replaces ${next} as the default`;
  const other = menu.includes(booted) ? menu.find((entry) => entry !== booted) : undefined;
  if (other !== undefined) return `the previous image (${other})`;
  return keepsMinor(seen) ? `the previous image of Talos ${minorOf(versionOfEntry(booted))}` : undefined;
}

function keepsMinor(seen: NodeObservation): boolean {
  // A rollback drops an image that is installed but not booted, and keeps the running one.
  if (valueOf(seen.facts.unbootedImage) != null) return true;
  const entries = bootEntriesOf(seen);
  if (entries === undefined) return false;
  const { booted, next, menu } = entries;
  if (next !== booted) return true;
  const isAsNew = (version: string): boolean => isAtLeastMinor(version, minorOf(versionOfEntry(booted)));
  // Any image that the menu lacks came by a later upgrade.
  if (menu.length > 0) return menu.map(versionOfEntry).every(isAsNew);
  // The installer numbers an image whose version is on the disk already.
  return booted.includes('~') && hasRunMinorBefore(seen);
}

/**
 * True if the node has had an earlier image of its present minor. The record of the last upgrade names one, or else an installer that an upgrade
 * has left in the config. Neither proves anything while it names the running image.
 */
function hasRunMinorBefore({ facts }: NodeObservation): boolean {
  const [talos, config] = [valueOf(facts.talos), valueOf(facts.configKinds)];
  const inConfig = { talos: config?.installedWith, schematic: config?.installerSchematic };
  const earlier = valueOf(facts.kubernetesNode)?.upgradedFrom ?? inConfig;
  if (talos === undefined || earlier.talos === undefined || minorOf(earlier.talos) !== minorOf(talos)) return false;
  return earlier.talos !== talos || earlier.schematic !== (valueOf(facts.schematic) ?? earlier.schematic);
}

/** etcd 3.6 cannot start once all members have moved to 3.7, which ships with Talos 1.14. */
function olderEtcdFindings(draft: Draft, name: string): readonly Finding[] {
  const { cluster, observation } = draft.input;
  const planes = controlPlanes(cluster).map((node) => node.name);
  const runsNewer = (plane: string): boolean => {
    const talos = nodeIn(observation, plane)?.facts.talos;
    // Assume that an unreachable control plane runs 1.14.
    return talos?.kind !== 'read' || isAtLeastMinor(talos.value, '1.14');
  };
  if (!planes.includes(name) || !planes.every(runsNewer)) return [];
  const message = `etcd is at 3.7 once all control planes run Talos 1.14: if ${name} ran 1.13 or older before, its etcd will not start after the rollback`;
  const hint =
    'The rollback is safe if the previous image is also Talos 1.14, or if `talosctl etcd downgrade enable 3.6` was run.';
  requestConsent(draft, {
    action: 'downgrade',
    subject: `${name}/etcd`,
    node: name,
    loss: message,
    need: 'required',
    hint,
  });
  return [{ ...byRule('etcd-no-way-back'), message, node: name }];
}

/**
 * Checks for config documents that the previous Talos does not know. That version would reject the config and start no API
 * (controllers/config/acquire.go).
 */
function newerDocumentFindings(draft: Draft, name: string): readonly Finding[] {
  const seen = nodeIn(draft.input.observation, name);
  if (seen === undefined || hasRunMinorBefore(seen)) return [];
  const [talos, config] = [valueOf(seen.facts.talos), valueOf(seen.facts.configKinds)];
  if (talos === undefined || config === undefined) return [];
  const { major, minor } = parseVersion(talos);
  const before = `${major}.${minor - 1}`;
  const unknown = unknownKinds(config.kinds, `v${before}.0`);
  if (unknown.length === 0) return [];
  const named = `${unknown.slice(0, 3).join(', ')}${unknown.length > 3 ? ` and ${unknown.length - 3} more` : ''}`;
  const message = `the config of ${name} has documents that Talos ${before} does not know (${named}): if it ran ${before} before, it will not boot after the rollback`;
  const hint = `Unless the previous image is also ${minorOf(talos)}, reinstall the node: \`ichor reset\`, then \`ichor apply\` with the older \`talos:\`.`;
  requestConsent(draft, {
    action: 'downgrade',
    subject: `${name}/config`,
    node: name,
    loss: message,
    need: 'required',
    hint,
  });
  return [{ ...byRule('config-no-way-back'), message, node: name }];
}

function unsupportedKubernetes({ observation }: PlanInput, name: string): readonly Finding[] {
  const facts = nodeIn(observation, name)?.facts;
  const [talos, kubelet] = [facts && valueOf(facts.talos), facts && valueOf(facts.kubernetesNode)?.kubelet];
  if (talos === undefined || kubelet === undefined) return [];
  const { major, minor } = parseVersion(talos);
  const before = `${major}.${minor - 1}`;
  if (supportsKubernetes(before, kubelet)) return [];
  return [
    {
      severity: 'warning',
      rule: 'kubernetes-outside-range',
      message: `if ${name} ran Talos ${before} before, it goes back to a Talos that does not support its Kubernetes ${kubelet}`,
      hint: 'The rollback does not downgrade Kubernetes. Upgrade the node again soon.',
      node: name,
    },
  ];
}
