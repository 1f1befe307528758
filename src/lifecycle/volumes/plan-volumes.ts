/**
 * Plans a node's volume steps: documents to apply live, volumes to recreate because Talos never shrinks or encrypts one in place, and a wait
 * for each declared volume that is not ready yet.
 */
import { gigabytes } from '../../base/byte-size.ts';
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
  documentsWithChangedKeys,
} from './encryption-keys.ts';
import { formatArguments } from './formatted-disk.ts';
import { growingToSize, growthFindings } from './growth.ts';
import { keptFinding, oldVolumes, replacementArguments, type OldVolume } from './old-volumes.ts';
import { planRecreations } from './rearrange-volumes.ts';
import { ownerOf } from './recreate-volume.ts';
import { applyVolumes } from './steps/apply-volumes.ts';
import { volumeReady } from './steps/volume-ready.ts';
import { undeclaredVolumes, volumeArguments, volumeNeeds, volumeText, type VolumeNeed } from './volume-needs.ts';
import { newMounts } from './new-volumes.ts';
import { REFUSALS, VolumeDecisions } from './volume-decisions.ts';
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

/** Only waits for the volumes, since a new node's config already declares them. */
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

/** Plans in this order: the documents that are safe now, the recreations, the volumes in the freed space, the waits, and the removals. */
function planRunningNodeVolumes(work: VolumeWork, declared: readonly DeclaredVolume[]): readonly Finding[] {
  const { observed, node } = work;
  const talos = valueOf(observed.facts.talos) ?? node.talos;
  const later = documentsForLaterRun(observed, declared);
  const due = declared.filter(({ document }) => !later.includes(document));
  const decisions = new VolumeDecisions(work, volumeNeeds(ownerOf(work, talos), observed, due));
  const documents = sortDocuments(work, decisions, later);

  const oldInUse = planSafeDocuments(work, decisions, documents);
  planRecreations(work, decisions.with('recreate'), talos);
  const replaced = planVolumesInFreedSpace(work, decisions, documents, oldInUse);
  const lockedFindings = planWaits(work, decisions.with('provide'), documents.safe);
  const isIncomplete = decisions.with(...REFUSALS, 'await-growth').length > 0;
  const kept = planRemovals(work, except(oldInUse, replaced), isIncomplete);

  return [
    ...lockedFindings,
    ...decisions.with('recreate').flatMap((need) => shrinkFindings(node, need)),
    ...decisions.findings(...REFUSALS),
    ...kept.map((volume) => keptFinding(work, volume)),
    ...documents.riskFindings,
    ...decisions.without('recreate', 'await-growth').flatMap((need) => otherDiskFindings(work, need)),
    ...formatFindings(node, observed),
    ...growthFindings(work, decisions.without('await-growth')),
    ...decisions.findings('await-growth'),
    ...undeclaredVolumeFindings(work, declared, [...documents.foreign, ...kept.map(({ document }) => document)]),
  ];
}

/** Sorts a node's volume documents by what the plan may do with them. */
interface VolumeDocuments {
  /** These documents differ between the node and the file. */
  readonly differing: readonly string[];
  /** These differing documents can be sent before any volume is recreated. */
  readonly safe: readonly string[];
  /** These documents need `grow`, so that their volumes reach their exact size. */
  readonly grows: readonly string[];
  /** These documents differ only in settings that were never in the file. */
  readonly foreign: readonly string[];
  /** The ready volumes that the safe documents remove or replace. */
  readonly old: readonly OldVolume[];
  readonly riskFindings: readonly Finding[];
}

function sortDocuments(work: VolumeWork, decisions: VolumeDecisions, later: readonly string[]): VolumeDocuments {
  const config = valueOf(work.observed.facts.config);
  const differences = (config?.differences ?? []).filter(({ document }) => isVolumeDocument(document));
  const grows = documentsOf(growingToSize(decisions.all));
  const differing = [
    ...new Set([...differences.map(({ document }) => document), ...except(grows, config?.growing ?? [])]),
  ];

  const needs = decisions.without('await-growth');
  const foreign = foreignDocuments(differences);
  const withheld = [...foreign, ...documentsOf(decisions.without('provide', 'await-growth'))];
  const risks = riskyDocuments(work, needs, withheld);
  const awaitingGrowth = documentsOf(decisions.with('await-growth'));
  const safe = except(differing, [...withheld, ...later, ...awaitingGrowth, ...risks.documents]);

  return { differing, safe, grows, foreign, old: oldVolumes(work, safe, needs), riskFindings: risks.findings };
}

/** Returns the old volumes that must stay for now. One goes together with its successor, or else after the node's new volumes are ready. */
function planSafeDocuments(
  work: VolumeWork,
  decisions: VolumeDecisions,
  { safe, old, grows }: VolumeDocuments,
): readonly OldVolume[] {
  const arriving = [...safe, ...documentsOf(decisions.with('recreate'))];
  const isAdding = decisions.all.some(({ present }) => present?.phase !== 'ready');
  const staying = old.filter(({ successor }) => (successor === undefined ? isAdding : !arriving.includes(successor)));

  const unsent = staying.map(({ document }) => document);
  planDocuments(work, except(safe, unsent), { old, grows });

  return staying;
}

/** Sends the volumes for which the recreations have made room, and returns the old volumes that they replace. */
function planVolumesInFreedSpace(
  work: VolumeWork,
  decisions: VolumeDecisions,
  { differing, old }: VolumeDocuments,
  oldInUse: readonly OldVolume[],
): readonly OldVolume[] {
  const placed = documentsOf(decisions.placeInFreedSpace()).filter((document) => differing.includes(document));
  const replaced = oldInUse.filter(({ successor = '' }) => placed.includes(successor));
  planDocuments(work, [...placed, ...replaced.map(({ document }) => document)], { old });

  return replaced;
}

function documentsForLaterRun(observed: NodeObservation, declared: readonly DeclaredVolume[]): readonly string[] {
  const differences = valueOf(observed.facts.config)?.differences ?? [];
  return [
    ...differences.flatMap(({ document, awaitsUpgrade }) => (awaitsUpgrade ? document : [])),
    // The node has this type in its config already. `volume-type-pending` leaves the choice to the user.
    ...declared.flatMap((volume) => (pendingType(observed, volume)?.to === volume.type ? volume.document : [])),
  ];
}

function except<T>(all: readonly T[], others: readonly T[]): readonly T[] {
  return all.filter((item) => !others.includes(item));
}

function documentsOf(needs: readonly VolumeNeed[]): readonly string[] {
  return needs.map(({ volume }) => volume.document);
}

/** Returns the volumes that stay. */
function planRemovals(work: VolumeWork, old: readonly OldVolume[], isIncomplete: boolean): readonly OldVolume[] {
  const removed = isIncomplete ? [] : old.filter(({ successor }) => successor === undefined);
  planDocuments(
    work,
    removed.map(({ document }) => document),
    { isLast: true },
  );

  return except(old, removed);
}

/** Returns the documents that Talos would accept now, and that would break their volume at the next boot. */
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
    findings: [
      ...keys.map((risk) => keyFinding(node, risk, ownerOf(work, node.talos).isAlone === true)),
      ...unencryptedFindings(work, unencrypted, wanted),
    ],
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

/** Returns the documents whose only differences are settings that were never in the file. They are kept unless `--prune` is given. */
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
    (candidate) =>
      !isReadyAsDeclared(candidate) ||
      (candidate.volume.kind === 'existing' && sent.includes(candidate.volume.document)),
  )) {
    const { volume, present } = need;
    if (present !== undefined && isLocked(present) && !sent.includes(volume.document))
      locked.push(lockedFinding(work.node, present));
    else planReady(work, need);
  }

  return locked;
}

/** Returns true if the volume is ready and matches its declaration, or will grow to match at the next boot. */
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
  const removed = (valueOf(observed.facts.config)?.differences ?? []).flatMap((difference) =>
    difference.change === 'removed' && isWholeDocument(difference) && documents.includes(difference.document)
      ? difference.document
      : [],
  );
  const adds = newMounts(work, except(documents, removed));
  const growing = grows.filter((document) => documents.includes(document));
  const rekeys = documentsWithChangedKeys(observed).filter((document) => documents.includes(document));

  applyVolumes.add(draft, {
    node: node.name,
    item: wasPlanned(draft, `apply-volumes/${node.name}`) ? 'rest' : undefined,
    ...(isLast && { item: 'old' }),
    args: {
      volumes: documents,
      isLast,
      ...replacementArguments(
        work,
        old.filter(({ document }) => documents.includes(document)),
      ),
      removed: removed.length > 0 ? removed : undefined,
      adds: adds.length > 0 ? adds : undefined,
      grows: growing.length > 0 ? growing : undefined,
      rekeys: rekeys.length > 0 ? rekeys : undefined,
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
      isNew: isSent && present !== undefined && present.location === undefined ? true : undefined,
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
  const wanted = size === undefined ? '' : ` with ${bound}${gigabytes(size)}`;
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
        message: `${node.name}: the disk of ${volume.id} (${present?.disk}) is gone, but Talos keeps the volume until its next boot`,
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
        message: `${node.name}: ${volumeText(volume)} is no longer declared, but its data ${volume.type === 'partition' ? 'and its partition stay' : 'stays'}`,
        hint:
          volume.location === undefined
            ? undefined
            : `\`ichor wipe ${node.name} ${shellWord(volume.id)}\` frees the space.`,
      }),
    );
}
