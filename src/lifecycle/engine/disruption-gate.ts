/**
 * Checks right before a node is disrupted: no other run disrupts nodes at present (a Lease in the cluster, which two computers cannot both
 * hold), and the other nodes of its role are well enough at this moment, also when something else than this run disrupts them.
 */
import { BusyError } from '../../base/errors.ts';
import type { LeaseAttempt } from '../../kubernetes/lease-lock.ts';
import { visibleText } from '../../base/visible-text.ts';
import type { FactName, Observation } from '../facts/observation.ts';
import type { Observer } from '../observer/observer.ts';
import { isRepair } from '../steps/repairs.ts';
import type { Step } from '../steps/step.ts';
import type { Fleet } from '../facts/machine-spec.ts';

export interface DisruptionLease {
  /** Name of this run for people. */
  readonly holder: string;
  take(signal: AbortSignal): Promise<LeaseAttempt>;
}

export interface GateParts {
  readonly cluster: Fleet;
  readonly observer: Observer;
  /** Absent where no other program can change the cluster. */
  readonly lease?: DisruptionLease | undefined;
}

export type Clearance =
  | { readonly kind: 'seen'; readonly observation: Observation }
  | { readonly kind: 'wait'; readonly waitingFor: string };

/** After a rename only the boot id tells which of two Nodes is the machine's. */
const FACTS: Readonly<Record<'controlplane' | 'worker', readonly FactName[]>> = {
  controlplane: ['stage', 'services', 'etcd', 'bootId', 'kubernetesNode', 'notInEffect', 'apiServer'],
  worker: ['stage', 'services', 'bootId', 'kubernetesNode'],
};

/** Refuses when another run is at work. `known` is the earlier observation; the new one replaces it. */
export async function lookBeforeDisruption(
  { cluster, observer, lease }: GateParts,
  known: Observation,
  step: Step,
  signal: AbortSignal,
): Promise<Clearance> {
  const attempt = await lease?.take(signal);
  // A repair may be what lets the Lease be written again.
  const isSpared = attempt === undefined || (attempt.kind === 'unread' && isRepair(step));
  const waitingFor = isSpared ? undefined : whyNotOurs(cluster, attempt);
  if (waitingFor !== undefined) return { kind: 'wait', waitingFor };
  const role = cluster.nodes.find(({ name }) => name === step.node)?.role ?? 'controlplane';
  const peers = cluster.nodes.filter((other) => other.role === role).map(({ name }) => name);
  const now = await observer.observe({ nodes: peers, facts: FACTS[role], kubernetes: true }, signal);
  const others = known.nodes.filter((seen) => !now.nodes.some((other) => other.node === seen.node));
  return { kind: 'seen', observation: { ...now, nodes: [...now.nodes, ...others] } };
}

function whyNotOurs(cluster: Fleet, attempt: LeaseAttempt): string | undefined {
  switch (attempt.kind) {
    case 'held':
      return undefined;
    case 'unread':
      return `the Kubernetes API, to check that no other run takes nodes down (${attempt.why})`;
    case 'taken': {
      // Any program may have written it.
      const holder = visibleText(attempt.holder);
      if (attempt.isAlive)
        throw new BusyError(`${cluster.name} is being changed by ${holder}`, {
          hint: 'Wait for it or stop it there. Then run this again. `kubectl -n kube-system get lease ichor` shows who changes the cluster.',
        });
      return `${holder} to answer, or its Lease to expire`;
    }
  }
}
