/**
 * Plans a rotation from the stages that the nodes report. All nodes finish a phase before any begins the next, so they are at most one stage
 * apart and trust each other. Resuming simply omits the completed steps.
 */
import { isAtLeastMinor } from '../../catalog/version.ts';
import { SECRET_TITLES, type SecretChange } from '../../talos/secrets-bundle.ts';
import { STATIC_POD_COMPONENTS } from '../../observe/facts/kubernetes-components.ts';
import { valueOf, type HeldSecret } from '../../observe/facts/observation.ts';
import type { Binding } from '../../observe/inventory/binding.ts';
import { isAtLeast, type Stage } from '../../observe/machine-config/secret-stages.ts';
import type { TaskStep } from '../core/step/cluster-task.ts';
import { saveEtcd } from '../core/precautions/save-etcd.ts';
import type { Draft } from '../core/step/draft.ts';
import { ESTIMATES_MS, rebootMs } from '../core/step/estimates.ts';
import { recoveryArguments } from '../core/step/node-back.ts';
import {
  awaitKubelets,
  awaitToken,
  awaitTokensRead,
  dropExtensionTrust,
  removeOldToken,
  restartWorkloads,
  rewriteSecrets,
} from './steps/rotation-objects.ts';
import { rebootForEtcdCa, rebootForToken, renewTokens } from './steps/rotation-restarts.ts';
import { awaitControlPlanes, finishSecrets, storeSecrets, tryOldSecrets } from './steps/rotation-tasks.ts';
import { sendSecrets } from './steps/send-secrets.ts';
import type { StepKind } from '../core/step/step-kind.ts';
import type { Texts } from '../core/step/step.ts';
import { uncordon } from '../core/precautions/uncordon.ts';
import { planLeftovers } from '../core/precautions/leftovers.ts';

export interface RotationDraft {
  readonly draft: Draft;
  /** The nodes that have a config, or may have one. */
  readonly nodes: readonly Binding[];
  /** The steps that the next one waits for. */
  last: Texts;
}

const BECAUSE = 'you requested the rotation';
const PHASES = ['accept', 'swap', 'drop'] as const;
type Phase = (typeof PHASES)[number];

/** Secrets whose rotation restarts the control plane. They share their phases, so all five need only three restarts. */
const KUBERNETES_SECRETS = new Set([
  'bootstrap-token',
  'aggregator-ca',
  'service-account-key',
  'secrets-key',
  'kubernetes-ca',
]);
const WORKER_SECRETS = new Set(['talos-ca', 'trustd-token', 'bootstrap-token', 'kubernetes-ca', 'cluster-secret']);
const KUBELET_SECRETS = new Set(['bootstrap-token', 'kubernetes-ca']);

/** Plans the rotation steps. The Talos CA is rotated first, since anyone who holds it can read every new secret from the nodes. */
export function planRotation(plan: RotationDraft, changes: readonly SecretChange[], isStored: boolean): void {
  planLeftovers(plan.draft);
  waitForAdded(plan, 0);
  if (!isStored) addTask(plan, storeSecrets, changes);
  const only = (name: string): readonly SecretChange[] => changes.filter((change) => change.name === name);
  const groups = [
    [only('talos-ca'), planPhases],
    [only('trustd-token'), planTrustdToken],
    [only('etcd-ca'), planEtcdCa],
    [changes.filter(({ name }) => KUBERNETES_SECRETS.has(name)), planPhases],
    [only('cluster-secret'), planPhases],
  ] as const;

  for (const [group, planGroup] of groups) {
    if (group.length === 0) continue;
    planGroup(plan, group);
    const tried = group.filter(({ name }) => name !== 'secrets-key');
    if (tried.length > 0) addTask(plan, tryOldSecrets, tried);
    addTask(plan, finishSecrets, group);
  }

  // Take a final backup, since no earlier one has the new secrets. That is unnecessary if only retired keys are dropped.
  if (changes.some(({ id, name }) => id === name)) addBackup(plan, true);
}

export function secretStateOn({ seen }: Binding, id: string): HeldSecret | undefined {
  return valueOf(seen.facts.rotation)?.secrets[id];
}

export function controlPlanesIn({ nodes }: Pick<RotationDraft, 'nodes'>): readonly Binding[] {
  return nodes.filter(({ spec }) => spec.role === 'controlplane');
}

function workersOf({ nodes }: RotationDraft): readonly Binding[] {
  return nodes.filter(({ spec }) => spec.role !== 'controlplane');
}

/** Whether every control plane can hold the old and the new secret at once. */
export function canHoldOldAndNew(plan: Pick<RotationDraft, 'nodes'>, { id }: SecretChange): boolean {
  return controlPlanesIn(plan).every((node) => secretStateOn(node, id)?.hasOverlap !== false);
}

/** True if the node needs a reboot to apply a new trustd token, as it does before Talos 1.14. */
export function rebootsForToken(node: Binding): boolean {
  return !isAtLeastMinor(valueOf(node.seen.facts.talos) ?? 'v1.13.0', '1.14');
}

function stageAfter(plan: RotationDraft, change: SecretChange, phase: Phase): Stage {
  // Replace the token before swapping the Kubernetes CA, or the old token could obtain certificates from the new CA.
  if (change.name === 'bootstrap-token') return 'new';
  if (change.name === 'secrets-key' && change.id !== change.name) return phase === 'drop' ? 'new' : 'old';
  if (!canHoldOldAndNew(plan, change)) return phase === 'accept' ? 'old' : 'new';
  if (phase === 'accept') return 'accepted';

  // Backups still need the old Secrets key.
  return phase === 'swap' || change.name === 'secrets-key' ? 'swapped' : 'new';
}

function planPhases(plan: RotationDraft, group: readonly SecretChange[]): void {
  const changesWithIds = (...ids: Texts): readonly SecretChange[] => group.filter(({ id }) => ids.includes(id));
  for (const [index, phase] of PHASES.entries()) {
    const isPast = group.some((change) =>
      plan.nodes.some((node) => {
        const stage = secretStateOn(node, change.id)?.running;
        const target = stageAfter(plan, change, phase);
        return stage !== undefined && stage !== target && isAtLeast(stage, target) && change.id === change.name;
      }),
    );
    const earlier = PHASES[index - 1];
    const moves = group.flatMap((change) => {
      const stage = stageAfter(plan, change, phase);
      return stage === (earlier === undefined ? 'old' : stageAfter(plan, change, earlier)) ? [] : { change, stage };
    });
    const joining = changesWithIds(
      phase === 'accept' ? 'bootstrap-token' : '',
      phase === 'swap' ? '' : 'kubernetes-ca',
    );
    if (phase === 'drop') addTask(plan, awaitToken, joining);
    addSends(plan, controlPlanesIn(plan), { moves, item: phase });
    if (phase === 'accept' && !isPast) addTask(plan, awaitToken, joining);
    addSends(plan, workersOf(plan), { moves, item: phase });
    if (phase === 'accept') addTask(plan, removeOldToken, changesWithIds('bootstrap-token'));
    if (phase === 'swap' && !isPast) planAfterSwap(plan, group);
  }

  addTask(plan, awaitKubelets, changesWithIds('kubernetes-ca'), 15_000);
  addTask(plan, dropExtensionTrust, changesWithIds('kubernetes-ca', 'aggregator-ca'));
}

/** Reissues everything signed or encrypted with an old secret while that secret is still accepted. */
function planAfterSwap(plan: RotationDraft, group: readonly SecretChange[]): void {
  const signing = group.filter(({ id }) => id === 'service-account-key');
  addTask(
    plan,
    rewriteSecrets,
    group.filter(({ id }) => id === 'secrets-key'),
    ESTIMATES_MS.restart,
  );

  // A Kubernetes CA swap has already restarted every kubelet, but a control plane's kubelet may have restarted before its API server.
  const restarted = group.some(({ id }) => id === 'kubernetes-ca')
    ? [controlPlanesIn(plan)]
    : [controlPlanesIn(plan), workersOf(plan)];

  for (const nodes of signing.length === 0 ? [] : restarted)
    addOnEach(plan, nodes, (node, waitsFor) =>
      renewTokens.add(plan.draft, {
        node: node.spec.name,
        because: BECAUSE,
        impact: 'restart',
        waitsFor,
        waitingFor: `the kubelet of ${node.spec.name} to restart`,
        estimateMs: ESTIMATES_MS.apply,
      }),
    );

  const breaking = group.filter(
    (one) => one.id === 'kubernetes-ca' || (signing.includes(one) && !canHoldOldAndNew(plan, one)),
  );
  addTask(plan, restartWorkloads, breaking, 3 * 60_000);
  addTask(
    plan,
    awaitTokensRead,
    signing.filter((one) => canHoldOldAndNew(plan, one)),
    90_000,
  );
}

/**
 * trustd accepts only one token, and a worker with a different one loses its Talos API at its next boot. So all nodes first stage the new
 * token, workers before control planes, which makes any later reboot safe.
 */
function planTrustdToken(plan: RotationDraft, group: readonly SecretChange[]): void {
  const moves = group.map((change) => ({ change, stage: 'new' as const }));
  const hasBegun = controlPlanesIn(plan).some((node) => secretStateOn(node, 'trustd-token')?.stored === 'new');

  // When resuming, skip unreachable workers: a worker that rebooted with the new token cannot answer until the control planes have that token
  // too.
  const staging = workersOf(plan).filter(({ seen }) => !hasBegun || seen.reached.kind === 'secure');
  const isWaiting = (node: Binding): boolean => node.seen.reached.kind !== 'secure';
  const hasAll = staging.every((node) => isWaiting(node) || secretStateOn(node, 'trustd-token')?.stored === 'new');
  addSends(plan, hasAll ? [] : staging, { moves, item: 'stage', isStaged: true });
  addSends(plan, controlPlanesIn(plan), { moves, item: 'stage', isStaged: true });

  for (const nodes of [controlPlanesIn(plan), workersOf(plan)]) {
    addSends(
      plan,
      nodes.filter((node) => !rebootsForToken(node)),
      { moves, item: 'swap' },
    );
    const rebooting = nodes.filter(
      (node) => rebootsForToken(node) && secretStateOn(node, 'trustd-token')?.running !== 'new',
    );
    addOnEach(plan, rebooting, ({ spec, seen }, waitsFor) =>
      rebootForToken.add(plan.draft, {
        node: spec.name,
        args: recoveryArguments(plan.draft.input.cluster, spec, seen),
        because: 'before Talos 1.14 only a boot applies the trustd token',
        impact: 'reboot',
        waitsFor,
        waitingFor: `${spec.name} to come back with the new token`,
        estimateMs: rebootMs(spec),
      }),
    );

    if (plan.draft.input.observation.kubernetes.kind === 'unread')
      planUncordons(
        plan,
        nodes.filter((node) => !rebooting.includes(node)),
      );
  }
}

/**
 * Plans uncordons as a precaution. A run killed during the only control plane's reboot leaves a cordon that cannot be observed until the API
 * is back.
 */
function planUncordons(plan: RotationDraft, nodes: readonly Binding[]): void {
  addOnEach(plan, nodes, ({ spec }, waitsFor) =>
    uncordon.add(plan.draft, {
      node: spec.name,
      because: 'an earlier run may have cordoned it',
      impact: 'live',
      waitsFor,
      waitingFor: `Node ${spec.name} to be uncordoned`,
      estimateMs: 1_000,
    }),
  );
}

/** The etcd CA is never applied live: Talos would rewrite the certificates at once, while etcd keeps the CA that it started with. */
function planEtcdCa(plan: RotationDraft, group: readonly SecretChange[]): void {
  const planes = controlPlanesIn(plan);
  if (planes.every((node) => secretStateOn(node, 'etcd-ca')?.stored === 'old')) addBackup(plan);
  addSends(plan, planes, { moves: group.map((change) => ({ change, stage: 'new' })), item: 'stage', isStaged: true });
  const waitsFor = plan.last;
  const from = plan.draft.steps.length;

  for (const { spec } of planes.filter((node) => secretStateOn(node, 'etcd-ca')?.running !== 'new'))
    rebootForEtcdCa.add(plan.draft, {
      node: spec.name,
      because: 'etcd reads its CA only when it starts',
      impact: 'reboot',
      waitsFor,
      waitingFor: `${spec.name} to come back with the new etcd CA`,
      estimateMs: rebootMs(spec),
    });

  waitForAdded(plan, from);
  addTask(plan, awaitControlPlanes, group, ESTIMATES_MS.kubernetesApi);
}

interface StageChange {
  readonly change: SecretChange;
  readonly stage: Stage;
}

interface SendOptions {
  readonly moves: readonly StageChange[];
  readonly item: string;
  readonly isStaged?: true;
}

function addSends(plan: RotationDraft, nodes: readonly Binding[], { moves, item, isStaged }: SendOptions): void {
  const dueOn = (node: Binding): readonly StageChange[] =>
    moves.filter(({ change, stage }) => {
      const secretState = secretStateOn(node, change.id);
      if (secretState !== undefined) return !isAtLeast(isStaged ? secretState.stored : secretState.running, stage);
      return (
        node.seen.facts.rotation.kind === 'unread' &&
        (node.spec.role === 'controlplane' || WORKER_SECRETS.has(change.name))
      );
    });
  addOnEach(
    plan,
    nodes.filter((node) => dueOn(node).length > 0),
    (node, waitsFor) => {
      const own = dueOn(node);
      const names = own.map(({ change }) => change.name);
      const restarts = [
        ...(names.some((name) => KUBELET_SECRETS.has(name)) ? ['kubelet'] : []),
        ...(node.spec.role === 'controlplane' && names.some((name) => KUBERNETES_SECRETS.has(name))
          ? STATIC_POD_COMPONENTS
          : []),
      ];
      sendSecrets.add(plan.draft, {
        node: node.spec.name,
        item: `${moves[0]?.change.id}/${item}`,
        args: {
          secrets: own.map(({ change }) => change.id),
          stages: own.map(({ stage }) => stage),
          does: describeMoves(own, item),
          restarts,
          isStaged,
        },
        because: BECAUSE,
        impact: restarts.length === 0 ? 'live' : 'restart',
        waitsFor,
        waitingFor: `${node.spec.name} to apply its new config`,
        estimateMs: restarts.length === 0 ? ESTIMATES_MS.apply : ESTIMATES_MS.restart,
      });
    },
  );
}

function describeMoves(moves: readonly StageChange[], item: string): string {
  const [first] = moves;
  const what = moves.length === 1 && first !== undefined ? SECRET_TITLES[first.change.name] : 'Kubernetes secrets';
  if (item === 'stage') return `stage the new ${what}`;
  if (item === 'drop') return `drop the old ${what}`;
  return moves.some(({ stage }) => stage === 'accepted') ? `accept the new ${what}` : `use the new ${what}`;
}

/** Adds a step per node: sequential for control planes, and parallel for workers up to the engine's limit. */
function addOnEach(
  plan: RotationDraft,
  nodes: readonly Binding[],
  add: (node: Binding, waitsFor: Texts) => void,
): void {
  const from = plan.draft.steps.length;
  for (const node of nodes) {
    add(node, plan.last);
    if (node.spec.role === 'controlplane') waitForAdded(plan, plan.draft.steps.length - 1);
  }
  if (nodes.some(({ spec }) => spec.role !== 'controlplane')) waitForAdded(plan, from);
}

function waitForAdded(plan: RotationDraft, from: number): void {
  if (plan.draft.steps.length > from) plan.last = plan.draft.steps.slice(from).map(({ id }) => id);
}

function addBackup(plan: RotationDraft, isFinal = false): void {
  const { draft } = plan;
  saveEtcd.add(draft, {
    item: isFinal ? 'final' : undefined,
    args: { occasion: 'routine', ...(isFinal && { isLast: true }) },
    because: BECAUSE,
    impact: 'live',
    waitsFor: plan.last,
    waitingFor: 'the backup',
    estimateMs: ESTIMATES_MS.restart,
  });
  waitForAdded(plan, draft.steps.length - 1);
}

/** Skips a task without secrets, except `storeSecrets`: storing an empty list ends a rotation whose remaining secrets were all skipped. */
function addTask(
  plan: RotationDraft,
  kind: StepKind<TaskStep>,
  changes: readonly SecretChange[],
  estimateMs = 1_000,
): void {
  const { draft } = plan;
  if (changes.length === 0 && kind !== storeSecrets) return;

  const earlier = kind.among(draft.steps).length;
  kind.add(draft, {
    item: earlier > 0 ? String(earlier + 1) : undefined,
    args: { secrets: changes.map(({ id }) => id) },
    because: BECAUSE,
    impact: 'live',
    waitsFor: plan.last,
    waitingFor: 'the step to complete',
    estimateMs,
  });
  waitForAdded(plan, draft.steps.length - 1);
}
