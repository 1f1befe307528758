/** Gives a plan the commands that Longhorn needs from a person: for what the plan wipes or removes, and for what is broken already. */
import { isBroken, type Longhorn, type LonghornDisk } from '../../../kubernetes/drain/longhorn.ts';
import {
  afterLosing,
  goneNodeCure,
  longhornCures,
  registerSteps,
  replicaCountCures,
  stepsText,
  type LonghornCure,
} from '../../../kubernetes/gates/longhorn-cures.ts';
import { LONGHORN_API, readLonghorn } from '../../../kubernetes/gates/longhorn-disks.ts';
import type { ObjectServer } from '../../../kubernetes/port.ts';
import { nodeIn, type Observation } from '../../../observe/facts/observation.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import type { Finding } from '../../../spec/finding.ts';
import type { Plan } from '../plan/plan.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import { wipedReplicaMatcher } from '../step/volume-paths.ts';
import { isWipe, wipeMarksOf } from '../step/wipes.ts';

const PRINTED_LATER =
  'Longhorn uses a wiped disk only after you register it again. The run waits for that, and prints the commands.';

/** For a plan that has not read the cluster's load. The advice is left out if Longhorn cannot be read. */
export async function withCurrentLonghornAdvice(
  plan: Plan,
  objects: ObjectServer,
  observation: Observation,
  signal: AbortSignal,
): Promise<Plan> {
  try {
    if (!(await objects.apiVersions({ signal })).includes(LONGHORN_API)) return plan;
    return withLonghornAdvice(plan, await readLonghorn(objects, { signal }), observation);
  } catch {
    signal.throwIfAborted();
    return plan;
  }
}

export function withLonghornAdvice(plan: Plan, now: Longhorn, observation: Observation): Plan {
  // Longhorn's objects end with the cluster's etcd.
  if (now.disks.length === 0 || plan.steps.some((step) => traitsOf(step).givesUpQuorum)) return plan;
  const wipes = plan.steps.filter(isWipe).map((step) => ({ step, isWiped: wipedReplicaMatcher(step, observation) }));
  const { removed, replaced } = lostNodes(plan.steps, now, observation);
  const isLeft = ({ node }: { readonly node: string }): boolean => removed.includes(node) || replaced.includes(node);
  const after = afterLosing(now, (place) => isLeft(place) || wipes.some(({ isWiped }) => isWiped(place)));
  const register = (disk: LonghornDisk): string =>
    stepsText(registerSteps(disk, after, `Once ${disk.node} is back with an empty ${disk.path}`));
  const hinted = plan.findings.map((finding) => {
    const own = wipes.filter(({ step }) => finding.rule === 'replicas-wiped' && step.node === finding.node);
    if (own.some(({ step }) => wipeMarksOf(step).awaitsReplicas)) return { ...finding, hint: PRINTED_LATER };
    const disks = now.disks.filter((disk) => !isLeft(disk) && own.some(({ isWiped }) => isWiped(disk)));
    return disks.length === 0 ? finding : { ...finding, hint: disks.map(register).join('\n') };
  });
  const untouched = now.disks.filter((disk) => !isLeft(disk) && !wipes.some(({ isWiped }) => isWiped(disk)));
  const standing = longhornCures({ ...now, disks: untouched.filter((disk) => isBroken(disk) || disk.isNodeGone) });
  const added = [
    ...standing.filter(({ kind }) => kind !== 'too-few-nodes').map(findingOf),
    ...removed.map((node) => findingOf(goneNodeCure(node, after, `After the run, unless ${node} comes back`))),
    ...now.disks
      .filter(({ node }) => replaced.includes(node))
      .map((disk) =>
        notice(`Longhorn does not use a new disk at ${disk.path} of ${disk.node} by itself`, register(disk)),
      ),
    ...replicaCountCures(now, removed).map(findingOf),
  ];
  return { ...plan, findings: [...hinted, ...added.filter(({ hint }) => hinted.every((one) => one.hint !== hint))] };
}

/** Longhorn's nodes whose Kubernetes Node the plan deletes for good, and those that it installs on a machine that is blank already. */
function lostNodes(
  steps: readonly Step[],
  { disks }: Longhorn,
  observation: Observation,
): Readonly<Record<'removed' | 'replaced', readonly string[]>> {
  const deleted = steps.flatMap((step) => {
    const { deletesNode: name = '' } = traitsOf(step);
    const own = steps.filter(({ node }) => node === step.node).map((one) => traitsOf(one));
    const isInstalled = own.some(({ enrollsMachine }) => enrollsMachine);
    const returns = isInstalled || own.some(({ resetsNode, leavesCluster }) => resetsNode && !leavesCluster);
    const isBlank = isInstalled && nodeIn(observation, step.node ?? '')?.reached.kind !== 'secure';
    return disks.some(({ node }) => node === name) ? { name, returns, isBlank } : [];
  });
  return {
    removed: deleted.filter(({ returns }) => !returns).map(({ name }) => name),
    replaced: deleted.filter(({ isBlank }) => isBlank).map(({ name }) => name),
  };
}

function findingOf({ why, steps }: LonghornCure): Finding {
  return notice(why, stepsText(steps));
}

function notice(message: string, hint: string): Finding {
  return { ...byRule('longhorn-manual-step'), message, hint };
}
