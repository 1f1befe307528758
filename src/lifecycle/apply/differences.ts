/** Lists the differences on running nodes that the plan leaves unresolved. */
import { tagOf } from '../../catalog/version.ts';
import { whyChangeMustWait, whyDisruptionMustWait } from '../../observe/facts/holds.ts';
import { missingEndpoint, type MissingEndpoint } from '../../observe/facts/new-endpoint.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { dropsSecureBoot, isInlineManifestChange } from '../../observe/machine-config/inert-differences.ts';
import {
  disablesFlannel,
  isKubernetesImage,
  replacesCni,
  affectsTalosManifests,
} from '../../observe/machine-config/kubernetes-images.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { undecidedFeatures } from '../add-ons/index.ts';
import {
  isImageRelated,
  isRegistrationOnlyTaint,
  addsOnlyExistingKernelArgs,
  changesWithReboot,
  removedFeatureOf,
  unknownChangeConsent,
  upgradeAwaitedBy,
  waitsForUpgradeReboot,
} from '../config/index.ts';
import { consentToken, SYNC_MANIFESTS } from '../core/consent/consent.ts';
import { isOnlyControlPlane } from '../core/step/admissions.ts';
import { configOf, type Draft, type NodeDifference, untilAccepted, type PendingReason } from '../core/step/draft.ts';
import { settlesDifference } from '../core/step/step-kind.ts';
import { resolveInstallDisk } from '../volumes/index.ts';
import { waitingReason } from '../../observe/facts/waiting-reason.ts';
import { groupBy } from '../../base/node-names.ts';
import { patchesMention } from '../../spec/patched.ts';
import { INSTALL_DISK, SYSTEM_DISK_ENCRYPTION } from '../../talos/settings/rows/storage.ts';
import { HOSTNAME } from '../../talos/settings/rows/network.ts';
import { isSentAsRepair } from '../core/step/repairs.ts';
import { WHY_HELD } from '../core/plan/held-edits.ts';
import { confirmFlag, consentReason, offerText } from '../core/consent/offer.ts';
import { reinstallText } from '../../catalog/reinstall.ts';

interface LaterStages {
  /** The same run upgrades Kubernetes after this plan's steps. */
  readonly isKubernetesNext?: boolean;
  /** The nodes whose Talos version the run changes. */
  readonly lastTalos?: ReadonlyMap<string, string>;
}

export function differencesOf(
  draft: Draft,
  { isKubernetesNext = false, lastTalos }: LaterStages = {},
): readonly NodeDifference[] {
  const endpoint = missingEndpoint(draft.input.cluster, draft.input.observation);
  const all = draft.input.observation.nodes.flatMap((observed) => {
    const node = draft.input.cluster.nodes.find(({ name }) => name === observed.node);
    // The `role-changed` error is enough: most of the config differs between roles.
    if (draft.inventory.bindings.find(({ seen }) => seen === observed)?.conflict?.rule === 'role-changed') return [];

    return unappliedDifferences(draft, node, observed, {
      isLater: isKubernetesNext ? isKubernetesImage : () => false,
      whyCarried: (difference) => whyCarriedLater(draft, observed, difference, lastTalos),
      endpoint,
    });
  });

  return mergeConfirmFlags([...draft.differences, ...all]);
}

/** Returns the reason of a change that an upgrade or a removal makes, although no step of this plan does. */
function whyCarriedLater(
  draft: Draft,
  observed: NodeObservation,
  difference: ConfigDifference,
  lastTalos: LaterStages['lastTalos'],
): string | PendingReason | undefined {
  const feature = difference.mayGo === true ? removedFeatureOf(draft, difference) : undefined;
  if (feature !== undefined)
    return (
      whyNothingChanges(draft, observed.node) ??
      untilAccepted([`remove:addon/${feature}`], `the change removes ${feature}`)
    );

  const component = upgradeAwaitedBy(draft, observed, difference);
  if (component !== undefined)
    return `the change is applied when ${component} is upgraded to ${tagOf(draft.input.cluster.kubernetes)}`;

  return changesWithReboot(observed).includes(difference) && waitsForUpgradeReboot(draft, observed, lastTalos)
    ? 'the change is applied by the reboot of the Talos upgrade'
    : undefined;
}

/** Merges the `--confirm` values of nodes that wait for the same reason, so that one command covers them all. */
function mergeConfirmFlags(differences: readonly NodeDifference[]): readonly NodeDifference[] {
  const wordsOf = ({ offer }: NodeDifference): string => JSON.stringify({ ...offer, tokens: [] });
  const alike = groupBy(differences, wordsOf);

  return differences.map((difference) => {
    if (difference.offer === undefined || offerText(difference.offer) !== difference.why) return difference;

    const confirm = [...new Set(alike.get(wordsOf(difference))?.flatMap((other) => other.confirm ?? []))];
    const offer = { ...difference.offer, tokens: confirm };

    return { ...difference, why: offerText(offer), offer, confirm };
  });
}

interface LaterWork {
  readonly isLater: (difference: ConfigDifference) => boolean;
  readonly whyCarried: (difference: ConfigDifference) => string | PendingReason | undefined;
  readonly endpoint: MissingEndpoint | undefined;
}

/** Groups the node's config differences that no step settles by the reason for which they stay. */
function unappliedDifferences(
  draft: Draft,
  node: NodeSpec | undefined,
  observed: NodeObservation,
  later: LaterWork,
): readonly NodeDifference[] {
  const config = valueOf(observed.facts.config);
  if (config === undefined) return [];

  const steps = draft.steps.filter((step) => step.node === observed.node);
  const unsettled = config.differences.filter(
    (difference) =>
      !later.isLater(difference) &&
      !(config.isStored === true && isImageRelated(config, difference)) &&
      !steps.some((step) => settlesDifference(step, difference, config)),
  );

  const inert = unsettled.filter(inertTest(draft, node, observed));
  const effective = unsettled.filter((difference) => !inert.includes(difference));
  const found = effective.filter(({ wasFound }) => wasFound === true);
  const pending = effective.filter(({ wasFound }) => wasFound !== true);

  const groups = groupByReason(observed.node, pending, reasonFinder(draft, node, observed, later));
  if (inert.length > 0) {
    const why = whyInert(inert, (difference) => isRegistrationOnlyTaint(node?.role, difference), node);
    groups.push({ node: observed.node, differences: inert, why, isInert: true });
  }

  if (found.length > 0) groups.push({ node: observed.node, differences: found, why: WHY_PREEXISTING, wasFound: true });

  return groups;
}

/** Returns the test of whether a difference has no effect, because the node is already as the file wants it. */
function inertTest(
  draft: Draft,
  node: NodeSpec | undefined,
  observed: NodeObservation,
): (difference: ConfigDifference) => boolean {
  const isOnItsDisk = node !== undefined && hasWantedDisk(configOf(draft, node.name), observed);
  const hasItsTaints = valueOf(observed.facts.nodeDrift)?.every(
    ({ kind, what }) => kind !== 'not-brought' || what !== 'taint',
  );

  return (difference) =>
    difference.isInert === true ||
    (isOnItsDisk && INSTALL_DISK.has(difference)) ||
    addsOnlyExistingKernelArgs(draft, observed, difference) ||
    (hasItsTaints === true && isRegistrationOnlyTaint(node?.role, difference));
}

type ReasonFinder = (difference: ConfigDifference) => string | PendingReason;

function reasonFinder(
  draft: Draft,
  node: NodeSpec | undefined,
  observed: NodeObservation,
  { whyCarried, endpoint }: LaterWork,
): ReasonFinder {
  const blockers = { ...changeBlockers(draft, node, observed.node), endpoint };

  return (difference) => {
    if (isRegistrationOnlyTaint(node?.role, difference)) return WHY_TAINTS_UNCHANGED;

    const whyBlocked = waitsOnlyForItsGuard(draft, observed, difference) ? blockers.whyWithheld : blockers.whyBlocked;
    return whyCarried(difference) ?? whyNotApplied(observed.node, difference, { ...blockers, whyBlocked });
  };
}

function changeBlockers(draft: Draft, node: NodeSpec | undefined, name: string): Omit<ChangeBlockers, 'endpoint'> {
  const { cluster, observation, confirmed } = draft.input;
  const isChangingNetwork = draft.steps.some(
    (step) => step.node === name && (step.kind === 'move-node' || step.kind === 'change-network'),
  );
  const isAlone = node !== undefined && isOnlyControlPlane(cluster, node);

  return {
    whyBlocked: draft.barred.has(name) ? NODE_HAS_ERROR : whyNothingChanges(draft, name),
    whyWithheld: whyChangeMustWait(cluster, observation, name),
    whyNotReady: isChangingNetwork
      ? `an earlier run began to change the network of ${name}, and that change must finish first`
      : waitingReason('until the node runs'),
    needsConsent: isAlone && confirmed?.has(`interrupt:${name}`) !== true,
    isAlone,
  };
}

function groupByReason(node: string, pending: readonly ConfigDifference[], findReason: ReasonFinder): NodeDifference[] {
  const groups = new Map<string, NodeDifference>();

  for (const difference of pending) {
    const found = findReason(difference);
    const reason = typeof found === 'string' ? { why: found } : found;
    const differences = [...(groups.get(reason.why)?.differences ?? []), difference];
    groups.set(reason.why, { node, differences, ...reason });
  }

  return [...groups.values()];
}

/** A repair does not wait for the Kubernetes API, so its own guard is the reason. */
function waitsOnlyForItsGuard(
  { input, barred }: Draft,
  observed: NodeObservation,
  difference: ConfigDifference,
): boolean {
  const isGuarded = difference.effect?.kind === 'reboot' || difference.effect?.kind === 'network';

  return isGuarded && !barred.has(observed.node) && isSentAsRepair(input, observed, difference);
}

function whyNothingChanges({ input }: Draft, node: string): string | PendingReason | undefined {
  const [undecided] = undecidedFeatures(input);
  return (
    whyDisruptionMustWait(input.cluster, input.observation, node) ??
    (undecided === undefined ? undefined : `the cluster still has ${undecided}, which is not in the file`)
  );
}

const WHY_PREEXISTING =
  'the nodes already had these settings, which the file does not mention. They are kept, but a reinstalled node gets only the settings in the file and the Talos defaults. `ichor apply --prune` makes the nodes match the file';

function whySetOnNode(flags: string): string {
  return `it was set on the node and was never in the cluster file, so it stays unless you run \`ichor apply ${flags}\``;
}

export const NODE_HAS_ERROR = 'Ichor does not change this node until its error is fixed';
export const VOLUME_NOT_READY = 'the volume cannot be changed yet';

export const INSTALL_ONLY = 'the install settings differ from the file, but Talos reads them only when it is installed';

const WHY_TAINTS_UNCHANGED =
  'a kubelet sets its taints only when it registers, so its config is updated when the node is reinstalled. Use `taints:` in the file to taint a running Node';

export const TAINTS_IN_EFFECT =
  "the taints in its config differ, but a kubelet reads them only when it registers. The Node already has the file's taints";

const SENDABLE_EFFECTS: readonly string[] = ['live', 'restart', 'network', 'reboot', 'volumes', 'unknown'];

interface ChangeBlockers {
  /** This says why the cluster cannot be changed now. */
  readonly whyBlocked: string | PendingReason | undefined;
  /** This says why even changes that restart nothing are withheld from this node. */
  readonly whyWithheld: PendingReason | undefined;
  /** This says why this node is not ready for a change. */
  readonly whyNotReady: string | PendingReason;
  /** A network change on this node still needs the user's consent. */
  readonly needsConsent: boolean;
  /** The node is the only control plane. */
  readonly isAlone: boolean;
  readonly endpoint: MissingEndpoint | undefined;
}

function whyNotApplied(node: string, difference: ConfigDifference, blockers: ChangeBlockers): string | PendingReason {
  const { whyBlocked, endpoint } = blockers;
  if (isKubernetesImage(difference))
    return whyBlocked ?? 'the Kubernetes version changes once nothing blocks its upgrade';
  if (difference.wasTakenBack === true) return WHY_HELD;
  if (difference.awaitsUpgrade === true)
    return 'the change is applied once the node runs the Talos version in the cluster file';

  const whyKept = whyKeptWithoutPrune(difference);
  if (whyKept !== undefined) return whyKept;
  if (endpoint?.holds(difference) === true) return endpoint.why;

  return whyEffectWaits(node, difference, blockers);
}

/** Explains a setting that the node keeps because it is not known to have come from the file. */
function whyKeptWithoutPrune(difference: ConfigDifference): string | undefined {
  const { change, effect, mayGo, isUndecided } = difference;
  const isSetOnNode = change === 'removed' && mayGo !== true;

  if (effect?.kind === 'kubernetes' && isSetOnNode && !replacesCni(difference))
    return whySetOnNode('--prune --confirm sync:manifests');
  if (effect === undefined || !SENDABLE_EFFECTS.includes(effect.kind)) return undefined;
  if (isUndecided === true)
    return 'Ichor needs the Kubernetes API to tell whether this setting came from the file, so it stays until the API answers. `ichor apply --prune` removes it anyway';

  return isSetOnNode ? whySetOnNode('--prune') : undefined;
}

function whyEffectWaits(node: string, difference: ConfigDifference, blockers: ChangeBlockers): string | PendingReason {
  const { whyBlocked, whyWithheld, whyNotReady, needsConsent } = blockers;
  const { effect } = difference;

  switch (effect?.kind) {
    case 'live':
    case 'restart':
      return whyBlocked ?? whyNotReady;
    case 'reboot':
      return whyBlocked ?? untilAccepted([`reboot:${node}`], 'the change requires a reboot');
    case 'network':
      return whyBlocked ?? (needsConsent ? interruptReason(node) : whyNotReady);
    case 'kubernetes':
      return whyManifestsStay(difference, whyBlocked);
    case 'installer':
      return 'only the Talos installer reads this setting, so it takes effect when the node is reinstalled';
    case 'reset':
      return dropsSecureBoot(difference)
        ? (whyBlocked ?? WHY_SECURE_BOOT_STAYS)
        : whyReinstallOnly(node, difference, blockers);
    case 'never':
      if (HOSTNAME.is(difference) && difference.from !== undefined)
        return whyBlocked ?? renameReason(node, difference.from);
      return effect.why ?? 'it cannot change on a running node';
    case 'unknown':
      return whyBlocked ?? unknownEffectReason(node, difference, needsConsent);
    case 'volumes':
      return whyWithheld ?? VOLUME_NOT_READY;
    case undefined:
      return 'Ichor leaves this setting as it is';
  }
}

const WHY_SECURE_BOOT_STAYS =
  'the node was installed for Secure Boot. Write `image: { secureboot: true }`, or turn Secure Boot off in its firmware and reinstall it';

function whyReinstallOnly(node: string, difference: ConfigDifference, { isAlone }: ChangeBlockers): string {
  const wholeDisk = !SYSTEM_DISK_ENCRYPTION.has(difference);

  return `the change needs a reinstall. Run ${reinstallText(node, { wholeDisk, isAlone })}`;
}

function whyManifestsStay(
  difference: ConfigDifference,
  whyBlocked: string | PendingReason | undefined,
): string | PendingReason {
  if (disablesFlannel(difference)) return whyBlocked ?? WHY_FLANNEL_STAYS;
  if (replacesCni(difference)) return 'Ichor cannot replace a CNI other than flannel. Set the running CNI in the file';
  if (!affectsTalosManifests(difference))
    return 'this document cannot be added or deleted on a running node. Keep it, and toggle it with `enabled`';

  return untilSynced(difference);
}

function unknownEffectReason(node: string, difference: ConfigDifference, mayInterrupt: boolean): PendingReason {
  return consentReason`Ichor does not know what this setting does on a running node, so it needs your consent: ${confirmFlag([consentToken(unknownChangeConsent(difference)), ...(mayInterrupt ? [`interrupt:${node}` as const] : [])])}`;
}

function untilSynced(difference: ConfigDifference): PendingReason {
  const flag = confirmFlag([SYNC_MANIFESTS], 'ichor apply');

  return isInlineManifestChange(difference) && difference.change === 'removed'
    ? consentReason`Talos leaves the objects of a removed manifest in the cluster. ${flag} removes the manifest from the config`
    : consentReason`the change affects objects that Talos created. ${flag} updates them, except those owned by GitOps, Helm or a person`;
}

function interruptReason(node: string): PendingReason {
  return untilAccepted(
    [`interrupt:${node}`],
    'a mistake in this change would leave the only control plane unreachable for 3 minutes',
  );
}

function renameReason(node: string, before: string): PendingReason {
  return consentReason`Kubernetes knows this node as ${before}. ${confirmFlag([`rename:${node}`])} renames the node, which reboots it and replaces its Node object`;
}

function whyInert(
  differences: readonly ConfigDifference[],
  isOfTaints: (difference: ConfigDifference) => boolean,
  node: NodeSpec | undefined,
): string {
  // A run writes only the file's `taints` to the Node, and not those of a patch.
  const isPatched = node === undefined || patchesMention(node, /taints/i);
  const isManifest = differences.some(isInlineManifestChange);
  const isInstall = differences.some((difference) => !isInlineManifestChange(difference) && !isOfTaints(difference));

  return [
    ...(differences.some(isOfTaints) ? [isPatched ? WHY_TAINTS_UNCHANGED : TAINTS_IN_EFFECT] : []),
    ...(isInstall ? [INSTALL_ONLY] : []),
    ...(isManifest
      ? [
          'its inline manifests already contain every object in the file; they differ only in formatting or by extra objects',
        ]
      : []),
  ].join('; ');
}

/** Returns true if the config's install disk resolves to the node's current system disk. */
function hasWantedDisk(config: string, { facts }: NodeObservation): boolean {
  const disks = valueOf(facts.disks);
  const system = valueOf(facts.systemDisk);
  if (disks === undefined || system === undefined || system === null) return false;
  const chosen = resolveInstallDisk(config, disks);
  return chosen.kind === 'found' && chosen.disk.devPath === system.devPath;
}

const WHY_FLANNEL_STAYS =
  'Ichor switches flannel off only when Cilium replaces it (`cni: cilium`), or when another CNI carries all pods of a node. Reboot one node once that CNI is ready';
