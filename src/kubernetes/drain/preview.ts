/** Predicts the effects and problems of draining a node from the current cluster state. Pure. */
import { plural } from '../../base/plural.ts';
import { budgetName, budgetSelectsPod, budgetApplies, type Budget } from './budgets.ts';
import type { LonghornDisk, ReplicaPlace, ReplicatedVolume } from './longhorn.ts';
import { holdsForGood, operatorOf, type BudgetOperator } from './operator-budgets.ts';
import { drainScope, unschedulableElsewhere, type Placement } from './placement.ts';
import { podName, stopsWithNode, type PlacedPod } from './pods.ts';
import { barrierFor, barriersOf, barrierText } from './taints.ts';
import { RECORDS } from '../records.ts';

export interface ClusterLoad extends Placement {
  readonly budgets: readonly Budget[];
  /** Maps `namespace/claim` to the local volume's directory, if known. */
  readonly claimPaths?: ReadonlyMap<string, string>;
  readonly replicated?: readonly ReplicatedVolume[];
  readonly longhornDisks?: readonly LonghornDisk[];
  readonly replicaPlaces?: readonly ReplicaPlace[];
}

/** The claims of this node's local volumes, as `namespace/claim`. */
export function claimsOn(node: string | undefined, { localClaims }: ClusterLoad): readonly string[] {
  return [...localClaims].flatMap(([claim, host]) => (host === node ? claim : []));
}

export interface DrainRemark {
  readonly kind: 'budget' | 'finalizer' | 'no-room' | 'no-replica' | 'local-data' | 'outage' | 'override';
  /** True if the user should act first, because the drain would hang or data is at risk. */
  readonly blocks: boolean;
  /** True if no wait lets the drain succeed. */
  readonly isFinal?: boolean;
  readonly message: string;
  readonly hint?: string;
}

export interface DrainPreviewOptions {
  /** Budgets that are suspended during the drain. */
  readonly without?: ReadonlySet<string>;
  /** True if the node is being removed permanently. */
  readonly isForGood?: boolean;
  /** The name with which the node returns, if that is another. */
  readonly renamedTo?: string;
  /** The workloads of Ichor's own add-ons, as `namespace/name`. A single replica and scratch data are their design, and get no remark. */
  readonly addonWorkloads?: ReadonlySet<string>;
}

export function previewDrain(
  node: string,
  load: ClusterLoad,
  { without = new Set(), isForGood = false, renamedTo, addonWorkloads = new Set() }: DrainPreviewOptions = {},
): readonly DrainRemark[] {
  const { kind, leaving } = drainScope(node, load);
  const unplaceable = unschedulableElsewhere(node, leaving, load);
  const stranded = strandedByRename(node, renamedTo, load);
  const returning = (pods: readonly PlacedPod[]) => pods.filter((pod) => !stranded.includes(pod));
  const isOfAddon = ({ namespace, controller }: PlacedPod): boolean =>
    addonWorkloads.has(`${namespace}/${controller?.name}`);
  const isSingleByDesign = (pod: PlacedPod): boolean =>
    isOfAddon(pod) &&
    !load.pods.some((other) => other !== pod && other.controller?.uid === pod.controller?.uid && stopsWithNode(other));
  const budgets = load.budgets.filter((budget) => !without.has(budgetName(budget)));
  const staying = load.pods.filter(
    (pod) => pod.node === node && stopsWithNode(pod) && !leaving.includes(pod) && !(RECORDS.probe.name in pod.labels),
  );

  return [
    ...overlappingBudgetRemarks(leaving, budgets),
    ...budgets.flatMap((budget) => budgetRemark(budget, leaving, { node, unplaceable, load }) ?? []),
    ...suspendedOperatorBudgetRemarks(leaving, load.budgets, without),
    ...finalizerRemarks(leaving),
    ...strandedRemarks(node, stranded),
    ...placementRemarks(returning(leaving), returning(unplaceable), load, isForGood),
    ...(isForGood ? [] : barrierRemarks(node, unplaceable, load)),
    ...replicaRemarks(
      node,
      returning(leaving).filter((pod) => !isSingleByDesign(pod)),
      load.pods,
    ),
    ...(kind === 'whole'
      ? unmanagedRemarks(staying)
      : outageRemarks(returning(staying), load.budgets, kind === 'partial')),
    ...(kind === 'whole' ? [] : budgets.flatMap((budget) => overrideRemark(budget, staying) ?? [])),
    ...dataRemarks(leaving.filter((pod) => !isOfAddon(pod))),
    ...hostPathRemarks(leaving),
  ];
}

/** The node's pods that cannot return to it under its new name: by a local volume, or by a pin that their workload has not moved yet. */
function strandedByRename(from: string, to: string | undefined, load: ClusterLoad): readonly PlacedPod[] {
  if (to === undefined) return [];

  const claims = claimsOn(from, load);
  const remaining = new Set([to, ...load.nodes.flatMap(({ name }) => (name === from ? [] : name))]);
  const workloadOf = ({ namespace, name, controller }: PlacedPod): string => `${namespace}/${controller?.name ?? name}`;
  const repinned = new Set(load.pods.filter(({ pinnedTo }) => pinnedTo?.includes(to)).map(workloadOf));
  const isPinned = (pod: PlacedPod): boolean =>
    pod.pinnedTo?.some((name) => remaining.has(name)) === false && !repinned.has(workloadOf(pod));

  return load.pods.filter(
    (pod) =>
      pod.node === from &&
      stopsWithNode(pod) &&
      (isPinned(pod) || pod.claims.some((claim) => claims.includes(`${pod.namespace}/${claim}`))),
  );
}

function strandedRemarks(from: string, pods: readonly PlacedPod[]): readonly DrainRemark[] {
  if (pods.length === 0) return [];
  const is = plural(pods.length, 'is', 'are');
  const stays = plural(pods.length, 'stays', 'stay');
  return [remark('no-room', `${namesOf(pods)} ${is} bound to the name ${from}, and ${stays} down after the rename`)];
}

function overlappingBudgetRemarks(leaving: readonly PlacedPod[], budgets: readonly Budget[]): readonly DrainRemark[] {
  return leaving.flatMap((pod) => {
    const own = budgets.filter((budget) => budgetSelectsPod(budget, pod));
    if (own.length < 2 || !own.some((budget) => budgetApplies(budget, pod))) return [];

    return {
      kind: 'budget',
      blocks: true,
      isFinal: own.every((budget) => holdsForGood(budget, pod)),
      message: `${podName(pod)} has ${own.length} PodDisruptionBudgets (${own.map(({ name }) => name).join(', ')}), and Kubernetes does not evict a pod with more than one`,
      hint: 'Change the selectors so that only one PodDisruptionBudget matches the pod.',
    };
  });
}

interface Evictions {
  readonly node: string;
  readonly unplaceable: readonly PlacedPod[];
  readonly load: ClusterLoad;
}

function budgetRemark(budget: Budget, leaving: readonly PlacedPod[], scope: Evictions): DrainRemark | undefined {
  const { unplaceable, load } = scope;
  const covered = leaving.filter((pod) => budgetSelectsPod(budget, pod) && budgetApplies(budget, pod));
  if (covered.length === 0) return undefined;

  const name = budgetName(budget);
  const operator = operatorOf(budget.selector?.matchLabels);
  if (operator !== undefined)
    return covered.length <= budget.allowed ? undefined : operatorRemark(name, operator, covered, scope);

  const blocking = (message: string, hint: string): DrainRemark => ({ kind: 'budget', blocks: true, message, hint });
  const suspend = `\`--confirm suspend:budget/${name}\` suspends the PodDisruptionBudget while the node is down`;
  if (budget.unknown !== undefined)
    return blocking(
      `the PodDisruptionBudget ${name} allows no eviction: ${budget.unknown}`,
      `Fix the PodDisruptionBudget. ${suspend}.`,
    );

  if (budget.allowed === 0 && budget.desired >= budget.expected)
    return {
      ...blocking(
        `the PodDisruptionBudget ${name} never allows evicting ${namesOf(covered)}: it requires ${allPodsText(budget.expected)} to stay available`,
        `Add a replica or change the PodDisruptionBudget. ${suspend}.`,
      ),
      isFinal: covered.some((pod) => holdsForGood(budget, pod)),
    };

  if (budget.allowed === 0) {
    const unready = load.pods.filter((pod) => budgetSelectsPod(budget, pod) && !pod.isReady);
    return blocking(
      `the PodDisruptionBudget ${name} allows no eviction now: ${budget.healthy} of ${budget.expected} are healthy, and it needs ${budget.desired}${unready.length === 0 ? '' : `; not ready: ${namesOf(unready)}`}`,
      `The drain waits up to ten minutes for the pods to become ready. ${suspend}.`,
    );
  }

  const stranded = covered.filter((pod) => unplaceable.includes(pod));
  return covered.length <= budget.allowed || stranded.length === 0
    ? undefined
    : blocking(
        `the PodDisruptionBudget ${name} allows evicting only ${budget.allowed} of ${namesOf(covered)}, and no other node can run a replacement`,
        `Make room on another node. ${suspend}.`,
      );
}

function allPodsText(count: number): string {
  if (count === 1) return 'its only pod';
  return count === 2 ? 'both of its pods' : `all ${count} of its pods`;
}

function operatorRemark(
  name: string,
  operator: BudgetOperator,
  leaving: readonly PlacedPod[],
  { node, load: { pods, nodes, replicated = [] } }: Evictions,
): DrainRemark {
  const open = new Set(nodes.flatMap((other) => (other.isOpen && other.name !== node ? other.name : [])));
  const elsewhere = pods.filter((pod) => pod.isReady && open.has(pod.node ?? ''));
  const why = operator.whyNever?.({ node, leaving, elsewhere, replicated });
  if (why === undefined)
    return remark(
      'budget',
      `the drain waits for the PodDisruptionBudget ${name}: ${operator.name} ${operator.howItLifts}`,
    );

  return {
    kind: 'budget',
    blocks: true,
    message: `${operator.name} keeps the PodDisruptionBudget ${name}: ${why}`,
    hint: operator.hint,
  };
}

/** Warns about suspending an operator's budget. The consent is valid, but may come from a script that ignores the budget's purpose. */
function suspendedOperatorBudgetRemarks(
  leaving: readonly PlacedPod[],
  budgets: readonly Budget[],
  without: ReadonlySet<string>,
): readonly DrainRemark[] {
  return budgets.flatMap((budget) => {
    const name = budgetName(budget);
    const operator = operatorOf(budget.selector?.matchLabels);
    if (operator === undefined || !without.has(name) || !leaving.some((pod) => budgetSelectsPod(budget, pod)))
      return [];

    return {
      kind: 'budget',
      blocks: true,
      message: `--confirm suspends the PodDisruptionBudget ${name}, which ${operator.name} uses to protect data`,
      hint: `Omit that confirmation: ${operator.name} ${operator.howItLifts}.`,
    };
  });
}

/** Warns about evicted pods that cannot return, because the node was cordoned or tainted after they were scheduled. */
function barrierRemarks(
  name: string,
  unplaceable: readonly PlacedPod[],
  { nodes }: ClusterLoad,
): readonly DrainRemark[] {
  const { isCordoned = false, taints = [] } = nodes.find((node) => node.name === name) ?? {};
  const barriers = barriersOf({ unschedulable: isCordoned, taints });
  const barred = unplaceable.filter((pod) => barrierFor(pod, barriers) !== undefined);
  const barrier = barred[0] && barrierFor(barred[0], barriers);

  return barrier === undefined
    ? []
    : [remark('no-room', `${barrierText(barrier)} stays, and keeps ${namesOf(barred)} Pending after the node is back`)];
}

function finalizerRemarks(leaving: readonly PlacedPod[]): readonly DrainRemark[] {
  return leaving.flatMap((pod) =>
    pod.finalizers.length === 0
      ? []
      : {
          kind: 'finalizer',
          blocks: true,
          message: `${podName(pod)} cannot be deleted until somebody removes its finalizer ${pod.finalizers.join(', ')}`,
        },
  );
}

function placementRemarks(
  leaving: readonly PlacedPod[],
  unplaceable: readonly PlacedPod[],
  { localClaims }: ClusterLoad,
  isForGood: boolean,
): readonly DrainRemark[] {
  const isPinned = (pod: PlacedPod): boolean =>
    pod.claims.some((claim) => localClaims.has(`${pod.namespace}/${claim}`));
  const pinned = leaving.filter(isPinned);
  const others = unplaceable.filter((pod) => !isPinned(pod));
  const waits = `${plural(pinned.length, 'waits', 'wait')} until the node is back`;

  return [
    ...(pinned.length === 0
      ? []
      : [
          remark(
            'local-data',
            `${namesOf(pinned)} ${haveText(pinned)} a volume on this node, and ${isForGood ? 'cannot start on another' : waits}`,
          ),
        ]),
    ...(others.length === 0
      ? []
      : [
          remark(
            'no-room',
            `no other node can take ${namesOf(others)} (requests, taints, node selector), so there is an outage until ${isForGood ? 'another node can' : 'this node is back'}`,
          ),
        ]),
  ];
}

function replicaRemarks(
  node: string,
  leaving: readonly PlacedPod[],
  pods: readonly PlacedPod[],
): readonly DrainRemark[] {
  const alone = leaving.filter(
    ({ controller, isReady }) =>
      controller !== undefined &&
      isReady &&
      !pods.some((pod) => pod.controller?.uid === controller.uid && pod.isReady && pod.node !== node),
  );
  const names = [...new Set(alone.map(({ namespace, controller }) => `${namespace}/${controller?.name ?? ''}`))];

  return names.length === 0
    ? []
    : [
        remark(
          'no-replica',
          `${listText(names)} ${plural(names.length, 'has', 'have')} no other ready replica, so there is an outage until a new pod has started`,
        ),
      ];
}

/** Reports the pods that stop with their node. Without an eviction, their budgets are not enforced. */
function outageRemarks(
  staying: readonly PlacedPod[],
  budgets: readonly Budget[],
  doOthersMove: boolean,
): readonly DrainRemark[] {
  if (staying.length === 0) return [];

  const returning = staying.filter(({ controller }) => controller !== undefined);
  const lost = staying.filter(({ controller }) => controller === undefined);
  const fates = [
    ...(returning.length === 0 ? [] : [`they are down until it is back: ${namesOf(returning)}`]),
    ...(lost.length === 0 ? [] : [`those without a controller are lost: ${namesOf(lost)}`]),
  ];

  const broken = budgets.filter((budget) => staying.some((pod) => budgetSelectsPod(budget, pod))).map(budgetName);
  const unenforced = broken.length === 0 ? '' : `. These PodDisruptionBudgets are not enforced: ${broken.join(', ')}`;
  const cause = doOthersMove ? 'some of its pods cannot move to another node' : 'no other node can take its pods';

  return [remark('outage', `${cause}, so ${fates.join('; ')}${unenforced}`)];
}

/** Pods that cannot move stop with their node, although an eviction would be refused. */
function overrideRemark(budget: Budget, staying: readonly PlacedPod[]): DrainRemark | undefined {
  const covered = staying.filter((pod) => budgetSelectsPod(budget, pod) && budgetApplies(budget, pod));
  if (covered.length <= budget.allowed) return undefined;

  return remark(
    'override',
    `the PodDisruptionBudget ${budgetName(budget)} forbids evicting ${namesOf(covered)}. Ichor overrides it, but the drain of another tool would hang`,
  );
}

function unmanagedRemarks(unmanaged: readonly PlacedPod[]): readonly DrainRemark[] {
  if (unmanaged.length === 0) return [];

  const verb = plural(unmanaged.length, 'is', 'are');
  return [
    remark(
      'no-replica',
      `${namesOf(unmanaged)} ${verb} lost with the node: without a controller nothing starts a copy elsewhere`,
    ),
  ];
}

function dataRemarks(leaving: readonly PlacedPod[]): readonly DrainRemark[] {
  const scratch = leaving.filter(({ hasScratchData }) => hasScratchData);
  return scratch.length === 0 ? [] : [remark('local-data', `the emptyDir data of ${namesOf(scratch)} is deleted`)];
}

function hostPathRemarks(leaving: readonly PlacedPod[]): readonly DrainRemark[] {
  const users = leaving.filter(({ hostPaths }) => hostPaths.length > 0);
  if (users.length === 0) return [];

  const paths = listText([...new Set(users.flatMap(({ hostPaths }) => hostPaths))]);
  return [
    remark(
      'local-data',
      `${namesOf(users)} ${haveText(users)} ${paths} of this node (hostPath): on another node that data is missing`,
    ),
  ];
}

function remark(kind: DrainRemark['kind'], message: string): DrainRemark {
  return { kind, blocks: false, message };
}

function haveText(pods: readonly PlacedPod[]): string {
  return plural(pods.length, 'has', 'have');
}

function namesOf(pods: readonly PlacedPod[]): string {
  return listText(pods.map(podName));
}

const MAX_LISTED = 5;

function listText(names: readonly string[]): string {
  const more = names.length - MAX_LISTED;
  return more > 0 ? `${names.slice(0, MAX_LISTED).join(', ')} and ${more} more` : names.join(', ');
}
