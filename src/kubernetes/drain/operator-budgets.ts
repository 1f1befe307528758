/**
 * Budgets that an operator uses to protect data, and lifts once the node is cordoned and the data is safe. They look like budgets that never
 * allow an eviction. Suspending one removes the protection, so Ichor never suggests that.
 */
import type { PlacedPod } from './pods.ts';
import type { ReplicatedVolume } from './longhorn.ts';
import type { Budget } from './budgets.ts';

export interface DrainSubject {
  readonly node: string;
  /** The budget's pods that must be evicted. */
  readonly leaving: readonly PlacedPod[];
  /** Ready pods on the other Ready, uncordoned nodes. */
  readonly elsewhere: readonly PlacedPod[];
  readonly replicated: readonly ReplicatedVolume[];
}

export interface BudgetOperator {
  readonly name: string;
  /** Whether these labels, of a pod or of a budget's selector, are the operator's. */
  owns(labels: Readonly<Record<string, unknown>>): boolean;
  /** Describes how the operator lifts the budget after the cordon. */
  readonly howItLifts: string;
  /** The fix if the operator does not lift the budget. */
  readonly hint: string;
  /** Why the operator will never lift the budget, if a reason is known. */
  whyNever?(data: DrainSubject): string | undefined;
}

const POSTGRES_CLUSTER = 'cnpg.io/cluster';

const OPERATORS: readonly BudgetOperator[] = [
  // longhorn/longhorn-manager v1.12.0 controller/instance_manager_controller.go
  {
    name: 'Longhorn',
    owns: (labels) => labels['longhorn.io/component'] === 'instance-manager',
    howItLifts: 'removes it when the volumes are detached and each has a healthy replica elsewhere',
    hint: "Give each volume a healthy replica on another node, or change Longhorn's setting `node-drain-policy`.",
    whyNever({ node, replicated }) {
      const [last, ...more] = replicated.filter(
        ({ replicas }) => replicas.length > 0 && replicas.every((replica) => replica.node === node),
      );
      const others = more.length === 0 ? '' : ` and of ${more.length} more`;
      return last && `the last healthy replica of the volume ${last.name}${others} is on this node`;
    },
  },
  // cloudnative-pg/cloudnative-pg v1.30.0 pkg/specs/poddisruptionbudget.go, internal/controller/replicas.go. Older releases write `role`.
  {
    name: 'CloudNativePG',
    owns: (labels) => POSTGRES_CLUSTER in labels && (labels['cnpg.io/instanceRole'] ?? labels['role']) === 'primary',
    howItLifts: 'promotes a standby on another node to primary',
    hint: 'Add an instance on another node. Or set `enablePDB: false` in the Cluster resource, and accept that the database is down while the node is down.',
    whyNever({ leaving, elsewhere }) {
      const hasStandby = ({ namespace, labels }: PlacedPod): boolean =>
        elsewhere.some(
          (pod) =>
            pod.namespace === namespace &&
            pod.labels[POSTGRES_CLUSTER] === labels[POSTGRES_CLUSTER] &&
            (pod.labels['cnpg.io/instanceRole'] ?? pod.labels['role']) === 'replica',
        );
      return leaving.every(hasStandby) ? undefined : 'no ready standby is on another schedulable node';
    },
  },
  // rook/rook design/ceph/ceph-managed-disruptionbudgets.md
  {
    name: 'Rook',
    owns: (labels) => labels['app'] === 'rook-ceph-osd',
    howItLifts: 'allows evicting all OSDs of one failure domain while the placement groups are clean',
    hint: '`ceph status` shows what Ceph is waiting for.',
  },
];

export function operatorOf(labels: Readonly<Record<string, unknown>> = {}): BudgetOperator | undefined {
  return OPERATORS.find((operator) => operator.owns(labels));
}

/** False if the pod may end by itself, as that of a Job does, or if an operator may free it after the cordon. */
export function holdsForGood({ isOwned, selector }: Budget, { controller }: PlacedPod): boolean {
  const labels = selector?.matchLabels ?? {};
  // Assumed: Zalando's Postgres operator moves a primary off a cordoned node, and sets no owner on its budget.
  const hasOperator = isOwned === true || operatorOf(labels) !== undefined || 'spilo-role' in labels;
  return !hasOperator && ['Deployment', 'ReplicaSet', 'StatefulSet'].includes(controller?.kind ?? '');
}
