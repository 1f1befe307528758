/** The etcd steps of a restore: the old members are wiped, one control plane starts from the backup, and the others join. */
import { etcdText, hasEtcd } from '../../observe/facts/node-state.ts';
import type { NodeObservation } from '../../observe/facts/observation.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { etcdVolumes, joinEtcd, resetEtcd } from '../bring-up/index.ts';
import { requestConsent, factDigests, plannedStepIds, type Draft } from '../core/step/draft.ts';
import { ESTIMATES_MS, rebootMs } from '../core/step/estimates.ts';
import { recoverEtcd } from './steps/recover-etcd.ts';

export interface ObservedNode {
  readonly node: NodeSpec;
  readonly seen: NodeObservation;
}

/** The control planes, plus any worker in the file that has etcd data. */
export function controlPlanesOf({ input, inventory }: Draft): readonly ObservedNode[] {
  return input.cluster.nodes.flatMap((node) => {
    const isPlane =
      node.role === 'controlplane' || inventory.bindings.some((one) => one.spec === node && hasEtcd(one.seen));
    return isPlane ? [{ node, seen: inventory.binding(node.name).seen }] : [];
  });
}

/** Asks for consent to abandon a control plane. If two abandoned nodes later returned with the old data, they would form their own quorum. */
export function askToForget(draft: Draft, node: string, subject: string = node): void {
  const loss = `Ichor cannot tell whether the old etcd is still on ${node}, which must never start from an old disk again`;
  const hint = 'Bring back every control plane that still exists, since etcd may then recover automatically.';
  requestConsent(draft, { action: 'forget', subject, node, loss, need: 'required', hint });
}

/**
 * Adds the step that wipes a node's etcd. Without the `overwrite:etcd` consent, the quorum check still applies, since etcd may recover while
 * the user reads the plan.
 */
export function addReset(draft: Draft, node: NodeSpec, seen: NodeObservation, after: readonly string[]): void {
  resetEtcd.add(draft, {
    node: node.name,
    args: {
      volumes: etcdVolumes(seen),
      destroys: [`the etcd data on ${node.name}, and all pod data on its EPHEMERAL volume`],
      confirm: [node.name],
      endsEtcd: draft.inventory.etcd.liveEvidence !== undefined || undefined,
    },
    waitsFor: after,
    because: etcdText(seen),
    impact: 'destroys',
    preconditions: ['the database is saved'],
    facts: factDigests(draft, seen, ['etcd']),
    waitingFor: `${node.name} to come back without etcd data`,
    estimateMs: rebootMs(node),
  });
}

interface Recovery {
  readonly first: NodeSpec;
  readonly planes: readonly string[];
  /** The control planes that the user has declared lost. */
  readonly gone: readonly string[];
  /** Control planes run now. They all reboot before etcd is restored, and start no pod until then. */
  readonly stopsPods: boolean;
  readonly snapshot: string;
  readonly revision: number | undefined;
  readonly because: string;
  /** The ids of additional dependencies. Ids that are not in the plan are ignored. */
  readonly after: readonly string[];
}

export function addRecovery(draft: Draft, recovery: Recovery): void {
  const { first, planes, gone, stopsPods, snapshot, revision, because, after } = recovery;
  recoverEtcd.add(draft, {
    node: first.name,
    args: { snapshot, revision, controlPlanes: planes, confirmed: gone, stopsPods: stopsPods || undefined },
    because,
    preconditions: ['no control plane has etcd data or membership'],
    waitsFor: plannedStepIds(draft, [
      ...planes.map((name) => `reset-etcd/${name}`),
      `wait-configured/${first.name}`,
      ...after,
    ]),
    waitingFor: `etcd on ${first.name} to become a healthy member`,
    estimateMs: ESTIMATES_MS.bootstrap,
  });
}

export function addJoin(draft: Draft, node: NodeSpec, first: NodeSpec, seen: NodeObservation): void {
  joinEtcd.add(draft, {
    node: node.name,
    because: etcdText(seen),
    facts: factDigests(draft, seen, ['etcd']),
    waitsFor: [`recover-etcd/${first.name}`],
    waitingFor: `etcd on ${node.name} to become a voter`,
    estimateMs: ESTIMATES_MS.joinEtcd,
  });
}
