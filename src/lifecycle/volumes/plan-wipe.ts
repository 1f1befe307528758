/**
 * Plans the wipe of one volume by recreating it, or finishes an interrupted wipe. An empty volume needs no step, and nothing else on the node
 * changes.
 */
import { IchorError } from '../../base/errors.ts';
import { wipeProcedure } from '../../images/disks/volume-changes.ts';
import { declaredVolumes, defaultEphemeral, type DeclaredVolume } from '../../images/disks/volume-documents.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { draftOf, type PlanInput } from '../core/step/draft.ts';
import { valueOf, type NodeObservation, type ObservedVolume } from '../../observe/facts/observation.ts';
import { storedType } from '../../observe/facts/volumes.ts';
import type { Plan } from '../core/plan/plan.ts';
import { makeRoom, ownerOf, planVolumeRecreation } from './recreate-volume.ts';
import { volumeWork, type VolumeWork } from './volume-work.ts';
import { planDocuments, planReady } from './plan-volumes.ts';
import { formerTypeOf, volumeNeeds, volumeText } from './volume-needs.ts';
import { planOf } from '../core/plan/finish-plan.ts';
import { identify } from '../../observe/inventory/inventory.ts';
import { isProvisioned } from '../../talos/volume-ids.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

/** The volume that the user named, resolved on its node. */
export interface WipeTarget {
  readonly node: NodeSpec;
  readonly observed: NodeObservation;
  /** The Talos volume id, such as `u-data` or `EPHEMERAL`. */
  readonly id: string;
  /** Absent if the spec no longer declares the volume. */
  readonly declared?: DeclaredVolume;
  /** Absent if the volume does not exist on the node. */
  readonly present?: ObservedVolume;
}

/** `name` may omit the `u-` prefix. Throws if the volume does not exist or cannot be wiped on its own. */
export function findWipeTarget(input: PlanInput, node: NodeSpec, name: string): WipeTarget {
  const observed = identify(input.cluster, input.observation).target(node.name).seen;
  const { volumes } = observed.facts;
  if (volumes.kind === 'unread')
    throw new IchorError('failed', `the volumes of ${node.name} could not be read: ${volumes.why}`);

  const declared = declaredVolumes(input.rendered.get(node.name)?.config ?? '');
  const ids = [...declared, ...volumes.value]
    .map(({ id }) => id)
    .filter((id) => id === 'EPHEMERAL' || isProvisioned(id));
  const id = [name, `u-${name}`, `r-${name}`, `s-${name}`].find((candidate) => ids.includes(candidate));
  if (id === undefined)
    throw new IchorError('not-found', `${node.name} has no volume ${name} that could be wiped`, {
      hint: ids.length === 0 ? 'It has none.' : `It has ${[...new Set(ids)].join(', ')}.`,
    });

  const present = volumes.value.find((volume) => volume.id === id);
  const own =
    declared.find((volume) => volume.id === id) ??
    (id === 'EPHEMERAL' ? defaultEphemeral(present?.isEncrypted === true) : undefined);

  return {
    node,
    observed,
    id,
    declared: own,
    present,
  };
}

export function planWipe(input: PlanInput, target: WipeTarget, isEmpty: boolean): Plan {
  const draft = draftOf(input);
  const [need] = volumeNeeds(target.node, target.observed, target.declared === undefined ? [] : [target.declared]);
  // Recreate even an empty volume if it has the wrong disk or type.
  if (!isEmpty || need?.isOnOtherDisk === true || (need && formerTypeOf(need)) !== undefined)
    addSteps(volumeWork(draft, target.node, target.observed), target);
  return planOf(draft);
}

function addSteps(work: VolumeWork, { id, declared, present, observed, node }: WipeTarget): void {
  const talos = valueOf(observed.facts.talos) ?? node.talos;
  const volume = declared ?? undeclaredVolume(id);
  const differing = (valueOf(observed.facts.config)?.differences ?? []).map(({ document }) => document);
  const [need = { volume }] = volumeNeeds(ownerOf(work, talos), observed, [volume]);
  const isRetyped = declared !== undefined && formerTypeOf(need) !== undefined;
  if (present !== undefined && storedType(present) === 'directory' && !isRetyped)
    throw new IchorError('refused', `${id} on ${node.name} is a directory, which Talos cannot wipe`, {
      hint: `${NOTHING_CHANGED} Delete its PVCs, or delete its files from a pod that mounts it.`,
    });

  if (present === undefined || (present.partition === undefined && !isRetyped)) {
    // The volume was never created, or an interrupted run has already dropped the partition.
    const why = present?.location === undefined ? makeRoom(work, need) : undefined;
    if (why !== undefined)
      throw new IchorError('refused', `${id} cannot be created on ${node.name}: ${why}`, {
        hint: `${NOTHING_CHANGED} Correct its size or its \`disk\` in the cluster file.`,
      });

    if (differing.includes(volume.document)) planDocuments(work, [volume.document]);
    planReady(work, { volume, present });
    return;
  }

  const reasons = [
    `${volumeText(present)} is to be wiped`,
    ...(need.change?.kind === 'destroys' ? need.change.reasons : []),
  ];
  const procedure = wipeProcedure(id, ownerOf(work, talos));
  const change = { kind: 'destroys', id, text: `destroys ${id}`, reasons, procedure } as const;
  const wipes = declared === undefined ? 'left' : 'declared';
  planVolumeRecreation(work, { ...need, volume, present, change }, { talos, wipes });
}

const KINDS = {
  r: ['RawVolumeConfig', 'raw'],
  s: ['SwapVolumeConfig', 'swap'],
  u: ['UserVolumeConfig', 'user'],
} as const;

/** A placeholder declaration for a volume that is no longer declared. Its former settings do not matter, because its partition is removed. */
function undeclaredVolume(id: string): DeclaredVolume {
  const [kind, own] = id.startsWith('r-') ? KINDS.r : id.startsWith('s-') ? KINDS.s : KINDS.u;
  return { id, document: `${kind}/${id.slice(2)}`, kind: own, type: 'partition', grow: false, isEncrypted: false };
}
