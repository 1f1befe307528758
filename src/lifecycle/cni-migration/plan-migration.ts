/**
 * Plans the move from flannel, with an outage: backup and images, the configs, flannel's objects, the new CNI, a reboot of each node, a test.
 * Pods keep flannel's network until the new agent starts, so the earlier steps can fail without harm.
 */
import { whyClusterNotReady } from '../../observe/facts/holds.ts';
import { nodesInRolloutOrder, rolloutGroupsOf } from '../../observe/facts/node-turns.ts';
import { valueOf } from '../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { replacesCni } from '../../observe/machine-config/kubernetes-images.ts';
import type { Finding } from '../../spec/finding.ts';
import { ADD_ONS_STEPS } from '../add-ons/index.ts';
import { changeConfig, configChangeSketch } from '../config/index.ts';
import { orderDisruptions } from '../core/plan/disruption-order.ts';
import { isDisruption } from '../core/plan/invariants.ts';
import { requestConsent, type Draft } from '../core/step/draft.ts';
import { criticalPathMs, ESTIMATES_MS, rebootMs } from '../core/step/estimates.ts';
import { recoveryArguments } from '../core/step/node-back.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';
import { migrationFindings, waitFinding, whyMigrationWaits } from './migration-findings.ts';
import { cniChangeOf, type Migration } from './migration.ts';
import { beginMigration } from './steps/begin-migration.ts';
import { endMigration } from './steps/end-migration.ts';
import { rebootForCni } from './steps/reboot-for-cni.ts';
import { disableFlannel, removeFlannel } from './steps/remove-flannel.ts';
import { isLegacyField } from '../../talos/settings/setting.ts';
import { CNI_FIELD, KUBE_PROXY, KUBE_PROXY_DISABLED, KUBE_PROXY_ENABLED } from '../../talos/settings/rows/manifests.ts';

/** Plans the changes of the CNI setting that disturb no pod. */
export function planCniSettings(draft: Draft): void {
  const { cluster, observation } = draft.input;
  const kind = cniChangeOf(draft)?.kind;
  if (kind === undefined || kind === 'migration' || whyClusterNotReady(cluster, observation) !== undefined) return;

  const isCancelled = kind === 'cancellation';
  const steps = settingSketches(draft, isCancelled).map((sketch) =>
    changeConfig.make(draft, { ...sketch, item: 'cni' }),
  );
  draft.steps.push(...inSequence([steps, isCancelled ? [endStep(draft, false)] : []]));
}

/** Call it after the passes that order steps: it puts the migration between them. */
export function planCniMigration(draft: Draft): readonly Finding[] {
  const migration = cniChangeOf(draft);
  if (migration?.kind !== 'migration') return [];

  const later = stepsAfter(draft, migration);
  const earlier = draft.steps.filter((step) => !later.includes(step));
  const installs = later.filter(({ id }) => id === 'install-addon/cni' || id === 'restart-addon/cni');
  const hasSuccessor = migration.agent !== undefined || installs.length > 0;
  const why = whyMigrationWaits(draft, migration) ?? (hasSuccessor ? undefined : 'the plan does not install it');
  if (why !== undefined) {
    draft.steps.splice(0, Infinity, ...earlier);
    return [waitFinding(migration, why, earlier.length > 0)];
  }

  const tests = later.filter((step) => traitsOf(step).cni === 'test');
  const own = inSequence([
    ...removalSteps(draft, migration).map((step) => [step]),
    // The CNI's other pods may need the cluster's DNS, which works only after the reboots.
    installs.map((step) => ({ ...step, args: { ...step.args, awaitsOnlyAgent: true } })),
    rebootSteps(draft, migration),
    tests,
    [endStep(draft, isResumed(migration))],
  ]);
  const rest = later.filter((step) => !installs.includes(step) && !tests.includes(step));
  draft.steps.splice(0, Infinity, ...inSequence([earlier, beginSteps(draft, migration, own), own, rest]));
  requestOutageConsent(draft, migration);

  return migrationFindings(migration);
}

/** Add-ons need a pod network, and so do drains: they go first while flannel runs, and last once it is gone. */
function stepsAfter({ steps, input }: Draft, { flannel }: Migration): readonly Step[] {
  const ids = new Set<string>();
  for (const step of steps) {
    const { drains, repairs } = traitsOf(step);
    const isAddon = step.kind !== 'remove-addon' && ADD_ONS_STEPS.some(({ kind }) => kind === step.kind);
    const isDrain = drains === true && repairs !== true && isDisruption(step, input.observation);
    if (isAddon || (isDrain && !flannel.hasAgent) || step.waitsFor.some((id) => ids.has(id))) ids.add(step.id);
  }

  return steps.filter(({ id }) => ids.has(id));
}

/** Makes the steps of each group wait for the group before it. */
function inSequence(groups: readonly (readonly Step[])[]): readonly Step[] {
  const filled = groups.filter((group) => group.length > 0);
  return filled.flatMap((group, index) => {
    const before = (filled[index - 1] ?? []).map(({ id }) => id);
    return group.map((step) => ({ ...step, waitsFor: [...new Set([...step.waitsFor, ...before])] }));
  });
}

/** A run that was stopped before it deleted flannel begins again, with a new backup. */
function isResumed({ flannel }: Migration): boolean {
  return flannel.begun !== undefined && !flannel.hasAgent;
}

function beginSteps(draft: Draft, migration: Migration, own: readonly Step[]): readonly Step[] {
  if (isResumed(migration)) return [];

  const { installer, title, reboots } = migration;
  const step = beginMigration.make(draft, {
    args: { title, installer, outageMs: criticalPathMs(own), reboots },
    because: `${title} replaces flannel`,
    impact: 'live',
    preconditions: ['the gates pass', "every node has the new agent's images"],
    waitingFor: `the move to ${title} to be prepared`,
    estimateMs: installer === 'ichor' ? ESTIMATES_MS.pullKubernetes : ESTIMATES_MS.apply,
  });

  return [step];
}

function removalSteps(draft: Draft, { flannel, removesProxy }: Migration): readonly Step[] {
  const settings = settingSketches(draft, removesProxy).map((sketch) => disableFlannel.make(draft, sketch));
  if (settings.length === 0 && !flannel.hasObjects && !(removesProxy && flannel.hasProxy)) return [];

  const removal = removeFlannel.make(draft, {
    args: { removesProxy },
    because: 'Talos does not delete objects that are removed from its config',
    impact: 'live',
    preconditions: ['no control plane would create the objects again'],
    waitingFor: "flannel's pods to end",
    estimateMs: ESTIMATES_MS.removeAddon,
  });

  return [...settings, removal];
}

function settingSketches(draft: Draft, withProxy: boolean): readonly ReturnType<typeof configChangeSketch>[] {
  const { cluster, observation } = draft.input;
  return observation.nodes.flatMap((observed) => {
    const node = cluster.nodes.find(({ name }) => name === observed.node);
    const differences = (valueOf(observed.facts.config)?.differences ?? []).filter(
      (one) => isCniSetting(one) || (withProxy && isProxySwitch(one)),
    );
    if (node === undefined || differences.length === 0 || draft.barred.has(node.name)) return [];

    const sketch = configChangeSketch(draft, { node, observed, differences, after: [] });
    // The user has not consented to a sync of Talos' other manifests. Pods are tested when the objects have followed the setting.
    return [{ ...sketch, args: { ...sketch.args, changesManifests: undefined, affectsPods: undefined } }];
  });
}

/** Includes flannel's options, which Talos refuses without flannel. */
function isCniSetting(difference: ConfigDifference): boolean {
  return replacesCni(difference) || CNI_FIELD.has(difference);
}

function isProxySwitch(difference: ConfigDifference): boolean {
  const isOldSection = isLegacyField(difference) && KUBE_PROXY.is(difference);

  return isOldSection || KUBE_PROXY_DISABLED.is(difference) || KUBE_PROXY_ENABLED.is(difference);
}

function rebootSteps(draft: Draft, { flannel, installer, title, reboots }: Migration): readonly Step[] {
  const { cluster, observation } = draft.input;
  const nodes = nodesInRolloutOrder(cluster, observation);
  const steps = nodes.flatMap((node) => {
    const observed = observation.nodes.find((seen) => seen.node === node.name);
    // Flannel may still start on a node until its DaemonSet is deleted.
    const mayNeedIt = reboots.includes(node.name) || (flannel.hasAgent && installer === 'ichor');
    if (observed === undefined || !mayNeedIt) return [];

    return rebootForCni.make(draft, {
      node: node.name,
      args: { ...recoveryArguments(cluster, node, observed), cni: 'runs', installer, title },
      because: "it uses flannel's links and routes until it reboots",
      impact: 'reboot',
      preconditions: ['every control plane is a healthy etcd member'],
      waitingFor: `${node.name} to come back with ${title}`,
      estimateMs: rebootMs(node),
    });
  });

  return orderDisruptions(steps, cluster, {
    isDisruptive: () => true,
    nodes,
    groupOf: rolloutGroupsOf(cluster, observation),
  });
}

function endStep(draft: Draft, resumes: boolean): Step {
  return endMigration.make(draft, {
    args: { isResumed: resumes },
    because: 'later runs continue a migration until its record is deleted',
    impact: 'live',
    waitingFor: 'the record to be deleted',
    estimateMs: ESTIMATES_MS.apply,
  });
}

function requestOutageConsent(draft: Draft, { flannel, title }: Migration): void {
  const hasOutage = rebootForCni.among(draft.steps).length > 0;
  if (!hasOutage && !flannel.hasAgent) return;
  const loss = hasOutage
    ? `pods, Services and DNS are down until the last node has rebooted with ${title}`
    : `flannel is deleted, and ${title} alone carries the traffic of all pods`;
  requestConsent(draft, { action: 'interrupt', subject: 'pod-network', loss, need: 'required' });
}
