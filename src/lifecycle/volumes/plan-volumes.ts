/**
 * Plans a node's volume steps: documents to apply live, volumes to recreate because Talos never shrinks or encrypts one in place, and a wait
 * for each declared volume that is not ready yet.
 */
import { decimalAndBinarySize } from '../../base/byte-size.ts';
import { shellWord } from '../../base/shell-word.ts';
import {
  declaredVolumes,
  isVolumeDocument,
  volumeIdOf,
  type DeclaredVolume,
} from '../../images/disks/volume-documents.ts';
import { whyChangeMustWait } from '../../observe/facts/holds.ts';
import { isConfigured } from '../../observe/facts/node-state.ts';
import { nodeIn, valueOf, type NodeObservation, type ObservedVolume } from '../../observe/facts/observation.ts';
import { isLocked } from '../../observe/facts/volumes.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { defaultsKeptOff } from '../config/index.ts';
import { factDigests, plannedStepIds, type Draft } from '../core/step/draft.ts';
import { ESTIMATES_MS } from '../core/step/estimates.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import {
  formatFindings,
  keyFinding,
  keyRisks,
  lockedFinding,
  unencryptedFinding,
  unencryptedSystemVolumes,
} from './encryption-keys.ts';
import { ownerOf, planVolumeRecreation, type VolumeWork } from './recreate-volume.ts';
import { applyVolumes } from './steps/apply-volumes.ts';
import { volumeReady } from './steps/volume-ready.ts';
import { undeclaredVolumes, volumeArguments, volumeNeeds, volumeText, type VolumeNeed } from './volume-needs.ts';
import { whyNoRoom } from './volume-room.ts';

/** Adds the volume steps, and returns findings for anything that gets no step. */
export function planVolumes(draft: Draft): readonly Finding[] {
  const { cluster, observation, rendered } = draft.input;
  return cluster.nodes.flatMap((node) => {
    const observed = nodeIn(observation, node.name);
    if (observed === undefined || draft.barred.has(node.name) || node.platform === 'container') return [];
    const declared = declaredVolumes(rendered.get(node.name)?.config ?? '');
    const work: VolumeWork = { draft, node, observed };
    if (!isConfigured(observed) || observed.facts.volumes.kind !== 'read') return planNewNodeVolumes(work, declared);
    // A node that must wait still gets its findings, but its steps are discarded.
    const isHeld = whyChangeMustWait(cluster, observation, node.name) !== undefined;
    return planRunningNodeVolumes(isHeld ? { ...work, draft: { ...draft, steps: [] } } : work, declared);
  });
}

/** A new node's config already declares its volumes, so only wait for them. */
function planNewNodeVolumes(work: VolumeWork, declared: readonly DeclaredVolume[]): readonly Finding[] {
  for (const volume of declared) planReady(work, { volume });
  return [];
}

function planRunningNodeVolumes(work: VolumeWork, declared: readonly DeclaredVolume[]): readonly Finding[] {
  const { observed, node } = work;
  const talos = valueOf(observed.facts.talos) ?? node.talos;
  const config = valueOf(observed.facts.config);
  const later = (config?.differences ?? []).flatMap(({ document, awaitsUpgrade }) => (awaitsUpgrade ? document : []));
  const due = declared.filter(({ document }) => !later.includes(document));
  const needs = volumeNeeds(ownerOf(work, talos), observed, due);
  const recreated = needs.filter(({ change }) => change?.kind === 'destroys');
  const lackingSpace = needs.flatMap((need) => findSpaceShortage(need, observed));
  const volumes = (config?.differences ?? []).filter(({ document }) => isVolumeDocument(document));
  const foreign = foreignDocuments(volumes);
  const withheldDocuments = [
    ...foreign,
    ...[...recreated, ...lackingSpace.map(({ need }) => need)].map(({ volume }) => volume.document),
  ];
  const isNotCreated = (document: string): boolean =>
    needs.some(({ volume, present }) => volume.document === document && present?.location === undefined);
  const wanted = work.draft.input.rendered.get(node.name)?.config ?? '';
  const keys = keyRisks(observed, wanted).filter(
    ({ document }) => !withheldDocuments.includes(document) && !isNotCreated(document),
  );
  const unencrypted = unencryptedSystemVolumes(observed, wanted);
  const keeps = [
    ...withheldDocuments,
    ...later,
    ...keys.map(({ document }) => document),
    // Talos may refuse an unencrypted volume at the next boot once its config asks for encryption.
    ...unencrypted.map((id) => `VolumeConfig/${id}`),
    // Withhold a changed selector for a whole-disk volume. Such a volume has no label, so Talos would format the newly matched disk.
    ...needs.flatMap(({ volume, isOnOtherDisk }) => (isOnOtherDisk && volume.type === 'disk' ? volume.document : [])),
  ];
  const safe = [...new Set(volumes.map(({ document }) => document))].filter((document) => !keeps.includes(document));
  if (safe.length > 0) planDocuments(work, safe);
  for (const need of recreated) planVolumeRecreation(work, need, { talos });
  const locked: Finding[] = [];
  for (const need of needs) {
    const { volume, present } = need;
    if (recreated.includes(need) || lackingSpace.some((one) => one.need === need) || isReadyAsDeclared(need)) continue;
    // Report a locked volume only if its document is not being sent, since the new document may supply the key.
    if (present !== undefined && isLocked(present) && !safe.includes(volume.document))
      locked.push(lockedFinding(node, present));
    else planReady(work, need);
  }
  return [
    ...locked,
    ...lackingSpace.map(({ need, why }) =>
      findingAboutNode(node, {
        ...byRule('volume-without-room'),
        message: `${node.name}: ${need.volume.id} cannot be created: ${why}`,
        hint: 'Make the volume smaller, or use another disk.',
      }),
    ),
    ...keys.map((risk) => keyFinding(node, risk)),
    ...unencrypted.map((id) => unencryptedFinding(node, id)),
    ...needs.flatMap((need) => (recreated.includes(need) ? [] : otherDiskFindings(work, need))),
    ...formatFindings(node, observed),
    ...growingVolumeFindings(work, needs),
    ...undeclaredVolumeFindings(work, declared, foreign),
  ];
}

/** The documents whose only differences are settings that were never in the file. They are kept unless `--prune` is given. */
function foreignDocuments(differences: readonly ConfigDifference[]): readonly string[] {
  const isForeign = ({ change, mayGo, wasFound, isUndecided }: ConfigDifference): boolean =>
    (change === 'removed' || wasFound === true || isUndecided === true) && mayGo !== true;
  const asked = new Set(differences.flatMap((difference) => (isForeign(difference) ? [] : difference.document)));
  return [...new Set(differences.map(({ document }) => document))].filter((document) => !asked.has(document));
}

/** Detects a new volume that does not fit, so that its document is not sent. */
function findSpaceShortage(
  need: VolumeNeed,
  observed: NodeObservation,
): readonly { readonly need: VolumeNeed; readonly why: string }[] {
  const why = need.present?.location === undefined ? whyNoRoom(need, observed) : undefined;
  return why === undefined ? [] : [{ need, why }];
}

/** True if the volume is ready and matches its declaration, or will grow to match at the next boot. */
function isReadyAsDeclared({ volume, present, change }: VolumeNeed): boolean {
  if (present?.phase !== 'ready' || change?.kind === 'destroys') return false;
  return present.mountedAt !== undefined || volume.kind !== 'user' || volume.type === 'directory';
}

export function planDocuments({ draft, node, observed }: VolumeWork, documents: readonly string[]): void {
  const removed = (valueOf(observed.facts.config)?.differences ?? []).flatMap(({ document, path, change }) =>
    change === 'removed' && path === '' && documents.includes(document) ? document : [],
  );
  applyVolumes.add(draft, {
    node: node.name,
    args: { volumes: documents, ...(removed.length > 0 && { removed }), ...defaultsKeptOff(draft.input, observed) },
    because: `the running config differs in ${documents.join(', ')}`,
    impact: 'live',
    preconditions: ['the node accepts the config in a dry run'],
    facts: factDigests(draft, observed, ['config', 'volumes']),
    waitingFor: `the config of ${node.name} to declare ${documents.join(', ')}`,
    estimateMs: ESTIMATES_MS.apply,
  });
}

export function planReady({ draft, node, observed }: VolumeWork, need: VolumeNeed): void {
  const { volume, present } = need;
  volumeReady.add(draft, {
    node: node.name,
    item: volume.id,
    args: volumeArguments(need),
    because: volumeWaitReason(need, observed),
    facts: observed.facts.volumes.kind === 'read' ? factDigests(draft, observed, ['volumes']) : [],
    waitsFor: plannedStepIds(draft, [
      `wait-configured/${node.name}`,
      `apply-volumes/${node.name}`,
      // Wait for the upgrade, since some volumes need the new image. Encrypted volumes are slow to create, so `volumesAroundReboots` orders
      // them instead.
      ...(volume.isEncrypted ? [] : [`upgrade/${node.name}`]),
      ...draft.steps
        .filter(({ kind, node: owner }) => kind === 'remake-volume' && owner === node.name)
        .map(({ id }) => id),
    ]),
    waitingFor: `${volume.id} on ${node.name} to be ready${present === undefined ? '' : ` (${phaseText(present)})`}`,
    estimateMs: ESTIMATES_MS.volumeReady,
  });
}

function volumeWaitReason({ volume, present }: VolumeNeed, { node }: NodeObservation): string {
  const size = volume.maxSizeBytes ?? volume.minSizeBytes;
  const wanted = size === undefined ? '' : ` with ${decimalAndBinarySize(size)}`;
  if (present === undefined) return `${volume.id}${wanted} is declared`;
  return `${volume.id} on ${node} is ${phaseText(present)}${present.error === undefined ? '' : `: ${present.error}`}`;
}

/** For a volume in the file, `undeclared` means only that the node's config lacks it so far. */
function phaseText({ phase }: ObservedVolume): string {
  return phase === 'undeclared' ? 'not yet in its running config' : phase;
}

function otherDiskFindings(
  { node }: VolumeWork,
  { volume, present, disk, isOnOtherDisk }: VolumeNeed,
): readonly Finding[] {
  if (isOnOtherDisk !== true) return [];
  return [
    findingAboutNode(node, {
      ...byRule('volume-on-other-disk'),
      message: `${node.name}: ${volume.id} stays on ${present?.disk}. Its selector ${disk === undefined ? 'does not match that disk' : `matches ${disk}`}, and is not in effect until the volume is recreated`,
      hint: `\`ichor wipe ${shellWord(node.name)} ${shellWord(volume.id)}\` erases the volume and recreates it on the selected disk. To keep the volume, use the selector that \`ichor discover\` shows for its disk.`,
    }),
  ];
}

function growingVolumeFindings({ node }: VolumeWork, needs: readonly VolumeNeed[]): readonly Finding[] {
  return needs.flatMap(({ change }) =>
    change?.kind === 'grow'
      ? [findingAboutNode(node, { ...byRule('volume-grows'), message: `${node.name}: ${change.text}` })]
      : [],
  );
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
        message: `${node.name}: ${volumeText(volume)} is no longer declared; its data and its partition stay`,
        ...(volume.location === undefined
          ? {}
          : {
              hint: `\`ichor wipe ${node.name} ${shellWord(volume.id)}\` frees the space.`,
            }),
      }),
    );
}
