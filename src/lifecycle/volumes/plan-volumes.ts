/**
 * Plans a node's volume steps: documents to apply live, volumes to recreate because Talos never shrinks or encrypts one in place, and a wait
 * for each declared volume that is not ready yet.
 */
import { decimalAndBinarySize } from '../../base/byte-size.ts';
import { shellWord } from '../../base/shell-word.ts';
import { isContainer } from '../../catalog/platforms.ts';
import {
  declaredVolumes,
  isVolumeDocument,
  volumeIdOf,
  type DeclaredVolume,
} from '../../images/disks/volume-documents.ts';
import { whyChangeMustWait } from '../../observe/facts/holds.ts';
import { isConfigured } from '../../observe/facts/node-state.ts';
import { nodeIn, valueOf, type NodeObservation, type ObservedVolume } from '../../observe/facts/observation.ts';
import { pendingType } from '../../observe/facts/pending-volumes.ts';
import { directoryVolumes, isLocked } from '../../observe/facts/volumes.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { defaultsKeptOff } from '../config/index.ts';
import { factDigests, plannedStepIds, wasPlanned, type Draft } from '../core/step/draft.ts';
import { ESTIMATES_MS } from '../core/step/estimates.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import {
  formatFindings,
  keyFinding,
  keyRisks,
  lockedFinding,
  nodeIdFindings,
  unencryptedFinding,
  unencryptedSystemVolumes,
} from './encryption-keys.ts';
import { formatArguments } from './formatted-disk.ts';
import { growingToSize, growthFindings, waitingFinding, waitingForGrowth } from './growth.ts';
import { keptFinding, oldVolumes, replacementArguments, type OldVolume } from './old-volumes.ts';
import { ownerOf, planVolumeRecreation } from './recreate-volume.ts';
import { applyVolumes } from './steps/apply-volumes.ts';
import { volumeReady } from './steps/volume-ready.ts';
import { undeclaredVolumes, volumeArguments, volumeNeeds, volumeText, type VolumeNeed } from './volume-needs.ts';
import {
  ambiguousDiskFinding,
  newMounts,
  noDiskFinding,
  noRoomFinding,
  placeVolumes,
  planErasures,
  withoutDisk,
} from './new-volumes.ts';
import { shrinkFindings } from './shrink.ts';
import { freeingSteps, volumeWork, type VolumeWork } from './volume-work.ts';
import { isWholeDocument } from '../../talos/settings/setting.ts';

/** Adds the volume steps, and returns findings for anything that gets no step. */
export function planVolumes(draft: Draft): readonly Finding[] {
  const { cluster, observation, rendered } = draft.input;
  return cluster.nodes.flatMap((node) => {
    const observed = nodeIn(observation, node.name);
    if (observed === undefined || draft.barred.has(node.name)) return [];
    const declared = declaredVolumes(rendered.get(node.name)?.config ?? '');
    const work = volumeWork(draft, node, observed);
    if (!isConfigured(observed) || observed.facts.volumes.kind !== 'read') return planNewNodeVolumes(work, declared);
    // A node that must wait still gets its findings, but its steps are discarded.
    const isHeld = whyChangeMustWait(cluster, observation, node.name) !== undefined;
    const plan = isContainer(node) ? planContainerVolumes : planRunningNodeVolumes;
    return plan(isHeld ? { ...work, draft: { ...draft, steps: [] } } : work, declared);
  });
}

/** A new node's config already declares its volumes, so only wait for them. */
function planNewNodeVolumes(work: VolumeWork, declared: readonly DeclaredVolume[]): readonly Finding[] {
  for (const volume of declared)
    if (!isContainer(work.node) || volume.type === 'directory') planReady(work, { volume });
  return [];
}

/** A container has no disks, so only directories are added and removed. */
function planContainerVolumes(work: VolumeWork, declared: readonly DeclaredVolume[]): readonly Finding[] {
  const { node, observed } = work;
  const differences = valueOf(observed.facts.config)?.differences ?? [];
  const withheld = [
    ...foreignDocuments(differences),
    ...differences.flatMap(({ document, awaitsUpgrade }) => (awaitsUpgrade ? document : [])),
  ];
  const wanted = declared.filter(({ type, document }) => type === 'directory' && !withheld.includes(document));
  const ids = [...wanted.map(({ id }) => id), ...directoryVolumes(undeclaredVolumes(observed, declared))];
  const differing = [...new Set(differences.map(({ document }) => document))];
  const sent = except(differing, withheld).filter((document) => ids.includes(volumeIdOf(document) ?? ''));
  planDocuments(work, sent);
  return planWaits(work, volumeNeeds(node, observed, wanted), sent);
}

function planRunningNodeVolumes(work: VolumeWork, declared: readonly DeclaredVolume[]): readonly Finding[] {
  const { observed, node } = work;
  const talos = valueOf(observed.facts.talos) ?? node.talos;
  const differences = valueOf(observed.facts.config)?.differences ?? [];
  const later = laterDocuments(observed, declared);
  const due = declared.filter(({ document }) => !later.includes(document));
  const all = volumeNeeds(ownerOf(work, talos), observed, due);
  const grows = documentsOf(growingToSize(all));
  const deferred = waitingForGrowth(all);
  const needs = except(all, [...deferred.keys()]);
  const held = documentsOf([...deferred.keys()]);
  const recreated = needs.filter(({ change }) => change?.kind === 'destroys');
  const missing = needs.filter((need) => need.present?.location === undefined && !recreated.includes(need));
  const diskless = withoutDisk(work, missing);
  const ambiguous = planErasures(work, missing);
  const placeable = missing.filter((need) => !ambiguous.has(need));
  const postponed = [...placeVolumes(work, placeable).keys()];
  const volumes = differences.filter(({ document }) => isVolumeDocument(document));
  const foreign = foreignDocuments(volumes);
  const withheld = [...foreign, ...documentsOf([...recreated, ...diskless.keys(), ...ambiguous.keys(), ...postponed])];
  const risks = riskyDocuments(work, needs, withheld);
  const lackGrow = except(grows, valueOf(observed.facts.config)?.growing ?? []);
  const differing = [...new Set([...volumes.map(({ document }) => document), ...lackGrow])];
  const safe = except(differing, [...withheld, ...later, ...held, ...risks.documents]);
  const old = oldVolumes(work, safe, needs);
  const refused = [...diskless.keys(), ...ambiguous.keys()];
  const sent = [...safe, ...documentsOf(recreated)];
  const isAdding = all.some(({ present }) => present?.phase !== 'ready');
  // An old volume goes together with its successor, or else after the node's new volumes are ready.
  const waiting = old.filter(({ successor }) => (successor === undefined ? isAdding : !sent.includes(successor)));
  const unsent = waiting.map(({ document }) => document);
  planDocuments(work, except(safe, unsent), { old, grows });
  for (const need of recreated) planVolumeRecreation(work, need, { talos });
  // The recreated volumes may have left room for those that did not fit before.
  const lackingSpace = placeVolumes(work, postponed);
  refused.push(...lackingSpace.keys());
  const rest = documentsOf(except(postponed, refused)).filter((document) => differing.includes(document));
  const replaced = waiting.filter(({ successor = '' }) => rest.includes(successor));
  planDocuments(work, [...rest, ...replaced.map(({ document }) => document)], { old });
  const locked = planWaits(work, except(needs, [...recreated, ...refused]), safe);
  const kept = planRemovals(work, except(waiting, replaced), refused.length + held.length > 0);
  return [
    ...locked,
    ...recreated.flatMap((need) => shrinkFindings(work.node, need)),
    ...[...diskless].map(([need, why]) => noDiskFinding(work, need, why)),
    ...[...ambiguous].map(([need, why]) => ambiguousDiskFinding(work, need, why)),
    ...[...lackingSpace].map(([need, why]) => noRoomFinding(work, need, why)),
    ...kept.map((one) => keptFinding(work, one)),
    ...risks.findings,
    ...except(needs, recreated).flatMap((need) => otherDiskFindings(work, need)),
    ...formatFindings(node, observed),
    ...growthFindings(work, needs),
    ...[...deferred].map(([need, first]) => waitingFinding(work, need, first)),
    ...undeclaredVolumeFindings(work, declared, [...foreign, ...kept.map(({ document }) => document)]),
  ];
}

function laterDocuments(observed: NodeObservation, declared: readonly DeclaredVolume[]): readonly string[] {
  const differences = valueOf(observed.facts.config)?.differences ?? [];
  return [
    ...differences.flatMap(({ document, awaitsUpgrade }) => (awaitsUpgrade ? document : [])),
    // The node has this type in its config already. `volume-type-pending` leaves the choice to the user.
    ...declared.flatMap((volume) => (pendingType(observed, volume)?.to === volume.type ? volume.document : [])),
  ];
}

function except<T>(all: readonly T[], others: readonly T[]): readonly T[] {
  return all.filter((one) => !others.includes(one));
}

function documentsOf(needs: readonly VolumeNeed[]): readonly string[] {
  return needs.map(({ volume }) => volume.document);
}

/** Returns the volumes that stay. */
function planRemovals(work: VolumeWork, old: readonly OldVolume[], isRefused: boolean): readonly OldVolume[] {
  const removed = isRefused ? [] : old.filter(({ successor }) => successor === undefined);
  planDocuments(
    work,
    removed.map(({ document }) => document),
    { isLast: true },
  );
  return except(old, removed);
}

/** The documents that Talos would accept now, and that would break their volume at the next boot. */
function riskyDocuments(
  work: VolumeWork,
  needs: readonly VolumeNeed[],
  withheld: readonly string[],
): { readonly documents: readonly string[]; readonly findings: readonly Finding[] } {
  const { node, observed } = work;
  const notCreated = documentsOf(needs.filter(({ present }) => present?.location === undefined));
  const wanted = work.draft.input.rendered.get(node.name)?.config ?? '';
  const keys = keyRisks(observed, wanted).filter(
    ({ document }) => !withheld.includes(document) && !notCreated.includes(document),
  );
  const unencrypted = unencryptedSystemVolumes(observed, wanted);
  return {
    documents: [
      ...keys.map(({ document }) => document),
      // Talos may refuse an unencrypted volume at the next boot once its config asks for encryption.
      ...unencrypted.map((id) => `VolumeConfig/${id}`),
      // Withhold a changed selector for a whole-disk volume. Such a volume has no label, so Talos would format the newly matched disk.
      ...documentsOf(needs.filter(({ volume, isOnOtherDisk }) => isOnOtherDisk && volume.type === 'disk')),
    ],
    findings: [...keys.map((risk) => keyFinding(node, risk)), ...unencryptedFindings(work, unencrypted, wanted)],
  };
}

/** Advises no wipe while the machine cannot make the key: it could not be installed again. */
function unencryptedFindings(work: VolumeWork, ids: readonly string[], wanted: string): readonly Finding[] {
  const { node, observed } = work;
  return ids.map((id) => {
    const finding = unencryptedFinding(node, id, ownerOf(work, node.talos).isAlone === true);
    const [weakKey] = nodeIdFindings(node, observed, wanted);
    return weakKey === undefined ? finding : { ...finding, hint: `${weakKey.message}. ${weakKey.hint}` };
  });
}

/** The documents whose only differences are settings that were never in the file. They are kept unless `--prune` is given. */
function foreignDocuments(differences: readonly ConfigDifference[]): readonly string[] {
  const isForeign = ({ change, mayGo, wasFound, isUndecided }: ConfigDifference): boolean =>
    (change === 'removed' || wasFound === true || isUndecided === true) && mayGo !== true;
  const asked = new Set(differences.flatMap((difference) => (isForeign(difference) ? [] : difference.document)));
  return [...new Set(differences.map(({ document }) => document))].filter((document) => !asked.has(document));
}

/** A locked volume is reported instead, unless its document is `sent`, which may supply the key. */
function planWaits(work: VolumeWork, needs: readonly VolumeNeed[], sent: readonly string[]): readonly Finding[] {
  const locked: Finding[] = [];
  for (const need of needs.filter(
    (one) => !isReadyAsDeclared(one) || (one.volume.kind === 'existing' && sent.includes(one.volume.document)),
  )) {
    const { volume, present } = need;
    if (present !== undefined && isLocked(present) && !sent.includes(volume.document))
      locked.push(lockedFinding(work.node, present));
    else planReady(work, need);
  }
  return locked;
}

/** True if the volume is ready and matches its declaration, or will grow to match at the next boot. */
function isReadyAsDeclared({ volume, present, change }: VolumeNeed): boolean {
  if (present?.phase !== 'ready' || change?.kind === 'destroys') return false;
  return present.mountedAt !== undefined || volume.kind !== 'user' || volume.type === 'directory';
}

interface DocumentOptions {
  readonly old?: readonly OldVolume[];
  /** The documents that get `grow`, if they are sent. */
  readonly grows?: readonly string[];
  readonly isLast?: true;
}

export function planDocuments(
  work: VolumeWork,
  documents: readonly string[],
  { old = [], grows = [], isLast }: DocumentOptions = {},
): void {
  if (documents.length === 0) return;
  const { draft, node, observed } = work;
  const checks = isLast ? volumeReady.among(draft.steps).filter((step) => step.node === node.name) : [];
  const removed = (valueOf(observed.facts.config)?.differences ?? []).flatMap((one) =>
    one.change === 'removed' && isWholeDocument(one) && documents.includes(one.document) ? one.document : [],
  );
  const adds = newMounts(work, except(documents, removed));
  const growing = grows.filter((document) => documents.includes(document));
  applyVolumes.add(draft, {
    node: node.name,
    ...(wasPlanned(draft, `apply-volumes/${node.name}`) && { item: 'rest' }),
    ...(isLast && { item: 'old' }),
    args: {
      volumes: documents,
      ...(isLast && { isLast }),
      ...replacementArguments(
        work,
        old.filter(({ document }) => documents.includes(document)),
      ),
      ...(removed.length > 0 && { removed }),
      ...(adds.length > 0 && { adds }),
      ...(growing.length > 0 && { grows: growing }),
      ...defaultsKeptOff(draft.input, observed),
    },
    because: `the running config differs in ${documents.join(', ')}`,
    impact: 'live',
    preconditions: ['the node accepts the config in a dry run'],
    facts: factDigests(draft, observed, ['config', 'volumes']),
    waitsFor: [...freeingSteps(work), ...checks.map(({ id }) => id)],
    waitingFor: `the config of ${node.name} to declare ${documents.join(', ')}`,
    estimateMs: ESTIMATES_MS.apply,
  });
}

export function planReady(work: VolumeWork, need: VolumeNeed): void {
  const { draft, node, observed } = work;
  const { volume, present } = need;
  const freeing = freeingSteps(work);
  const isSent = applyVolumes
    .among(draft.steps)
    .some((step) => step.node === node.name && step.args.volumes.includes(volume.document));
  volumeReady.add(draft, {
    node: node.name,
    item: volume.id,
    args: {
      ...volumeArguments(need),
      ...formatArguments(work, need),
      ...(present !== undefined &&
        (freeing.length > 0 || (isSent && present.phase !== 'undeclared')) && { getsRoom: true }),
    },
    because: volumeWaitReason(need, observed),
    facts: observed.facts.volumes.kind === 'read' ? factDigests(draft, observed, ['volumes']) : [],
    waitsFor: plannedStepIds(draft, [
      `wait-configured/${node.name}`,
      `apply-volumes/${node.name}`,
      `apply-volumes/${node.name}/rest`,
      // Wait for the upgrade, since some volumes need the new image. Encrypted volumes are slow to create, so `volumesAroundReboots` orders
      // them instead.
      ...(volume.isEncrypted ? [] : [`upgrade/${node.name}`]),
      ...freeing,
    ]),
    waitingFor: `${volume.id} on ${node.name} to be ready${present === undefined ? '' : ` (${phaseText(present)})`}`,
    estimateMs: ESTIMATES_MS.volumeReady,
  });
}

function volumeWaitReason({ volume, present }: VolumeNeed, { node }: NodeObservation): string {
  const size = volume.maxSizeBytes ?? volume.minSizeBytes;
  const bound = volume.maxSizeBytes === undefined ? 'at least ' : '';
  const wanted = size === undefined ? '' : ` with ${bound}${decimalAndBinarySize(size)}`;
  if (present === undefined) return `${volume.id}${wanted} is declared`;
  return `${volume.id} on ${node} is ${phaseText(present)}${present.error === undefined ? '' : `: ${present.error}`}`;
}

/** For a volume in the file, `undeclared` means only that the node's config lacks it so far. */
function phaseText({ phase }: ObservedVolume): string {
  return phase === 'undeclared' ? 'not yet in its running config' : phase;
}

function otherDiskFindings(
  { node, observed }: VolumeWork,
  { volume, present, disk, isOnOtherDisk }: VolumeNeed,
): readonly Finding[] {
  if (isOnOtherDisk !== true) return [];
  // Talos locates a volume once per boot, so it keeps reporting a disk that was pulled.
  if (valueOf(observed.facts.disks)?.every(({ devPath }) => devPath !== present?.disk) === true)
    return [
      findingAboutNode(node, {
        ...byRule('volume-on-other-disk'),
        message: `${node.name}: the disk of ${volume.id} (${present?.disk}) is gone, but Talos holds on to the volume until its next boot`,
        hint: `\`ichor reboot ${shellWord(node.name)}\` creates it empty on the selected disk. To keep its data, put the old disk back first.`,
      }),
    ];
  return [
    findingAboutNode(node, {
      ...byRule('volume-on-other-disk'),
      message: `${node.name}: ${volume.id} stays on ${present?.disk}. Its selector ${disk === undefined ? 'does not match that disk' : `matches ${disk}`}, and is not in effect until the volume is recreated`,
      hint: `\`ichor wipe ${shellWord(node.name)} ${shellWord(volume.id)}\` erases the volume and recreates it on the selected disk. To keep the volume, use the selector that \`ichor discover\` shows for its disk.`,
    }),
  ];
}

function undeclaredVolumeFindings(
  { node, observed }: VolumeWork,
  declared: readonly DeclaredVolume[],
  foreign: readonly string[],
): readonly Finding[] {
  const isLeft = ({ id }: ObservedVolume): boolean => !foreign.some((document) => volumeIdOf(document) === id);
  return undeclaredVolumes(observed, declared)
    .filter(isLeft)
    .map((volume) =>
      findingAboutNode(node, {
        ...byRule('volume-left'),
        message: `${node.name}: ${volumeText(volume)} is no longer declared; its data ${volume.type === 'partition' ? 'and its partition stay' : 'stays'}`,
        ...(volume.location === undefined
          ? {}
          : {
              hint: `\`ichor wipe ${node.name} ${shellWord(volume.id)}\` frees the space.`,
            }),
      }),
    );
}
