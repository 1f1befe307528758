import { hasBundle, openBundle, throwawayBundle } from '../../app/credentials/secrets.ts';
import { selectNodes } from '../../app/project/cluster-file.ts';
import { openLifecycle } from '../../app/runs/session.ts';
import { hasUnseenChanges } from '../../app/views/plan-outcomes.ts';
import { imageDifferences } from '../../app/views/images.ts';
import { ERROR_CODES, IchorError } from '../../base/errors.ts';
import { barringFindings, isEmpty, isStopped, kindOf, type Plan, type Step } from '../../lifecycle/core/index.ts';
import { powerOnStep } from '../../lifecycle/power/index.ts';
import { isOff } from '../../lifecycle/vms/index.ts';
import type { NodeObservation, Observation } from '../../observe/facts/observation.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { savedPlan } from '../plan-file.ts';
import { withDeferredWarnings, exitOnErrors, requireClusterAndWarn } from '../cluster-file.ts';
import { firstCauseLines } from '../cluster/first-cause.ts';
import { concurrentRunLines } from '../cluster/other-run.ts';
import { renderAllConsents } from '../terminal/plan.ts';
import { withWorldNamed } from '../../app/views/cluster-commands.ts';
import { printPreview, withWarningsAsNotes } from '../cluster/show-plan.ts';
import type { IchorContext } from '../context.ts';
import { Exit } from '../failure.ts';
import { stdoutColours, print, printJson, say, stderrColours, writeJsonFile } from '../output.ts';
import { renderDisks } from '../terminal/disks.ts';
import { renderShortFindings } from '../terminal/findings.ts';
import { renderFirstBoot } from '../terminal/first-boot.ts';
import { renderPlanMarkdown } from '../terminal/plan-markdown.ts';
import { openEnvironment } from '../world.ts';
import type { PlanFlags } from './plan.ts';
import { Silences } from '../../observe/discovery/silences.ts';
import { EarlyNodes } from '../terminal/early-nodes.ts';
import { reworded, wordingsOf } from '../../app/views/short-settings.ts';

export async function runPlan(this: IchorContext, flags: PlanFlags): Promise<void> {
  const context = withDeferredWarnings(this, flags, { appliesFile: true });

  return withWarningsAsNotes(context, (host) => makePlan(host, flags));
}

async function makePlan(context: IchorContext, flags: PlanFlags): Promise<void> {
  if (flags.offline) return (await import('./plan-offline.run.ts')).runPlanOffline(context, flags);
  if ((flags.observation ?? flags.since ?? flags.until) !== undefined)
    throw new IchorError('invalid-input', '--observation, --since and --until require --offline', {
      hint: 'Add --offline, or omit these flags to plan against the running machines.',
    });

  const cluster = await requireClusterAndWarn(context, flags.file);
  const selected = selectNodes(cluster, flags.node);
  const nodes = new Set(selected.map((node) => node.name));
  const environment = openEnvironment(context, flags);
  const isThrowaway = !hasBundle(context, cluster);
  if (isThrowaway && flags.out !== undefined) throw planWithoutSecrets(cluster);

  const bundle = await (isThrowaway ? throwawayBundle(context, cluster.talos) : openBundle(context, cluster));
  const early = new EarlyNodes(context, cluster, environment.clock);
  await using lifecycle = await openLifecycle(early.context, {
    cluster,
    bundle,
    isThrowaway,
    environment,
    command: 'ichor plan',
    configs: 'checked',
    onFindings: (findings) => exitOnErrors(context, cluster, findings),
    at: flags.at,
    confirmed: flags.confirm,
    prunes: flags.prune,
    onNode: (seen) => early.add(seen),
    silences: new Silences(environment.clock),
  });

  const { observation, plan } = await lifecycle
    .plan(flags.node === undefined ? {} : { nodes }, context.signal)
    .finally(() => early.end());
  if (flags.out !== undefined) await writeJsonFile(context, flags.out, savedPlan(plan));

  const remarks = isThrowaway ? [temporarySecretsText(cluster)] : [];
  remarks.push(...(await concurrentRunLines(context, lifecycle)));
  remarks.push(...(await firstCauseLines(context, lifecycle, { observation, plan })));
  const secrets = isThrowaway ? 'throwaway' : 'bundle';
  printPlan(context, flags, { cluster, selected, observation, plan, secrets, remarks });
}

export interface PlanReport {
  readonly cluster: Cluster;
  readonly selected: readonly NodeSpec[];
  readonly observation: Observation;
  readonly plan: Plan;
  readonly secrets: 'bundle' | 'throwaway' | 'not compared';
  /** Paths of secret fields that were not compared. */
  readonly notCompared?: readonly string[];
  /** Those of them that come from the secrets bundle. No edit of the file changes them, so only JSON lists them. */
  readonly ofBundle?: readonly string[];
  /** Lines that follow the plan's notes. */
  readonly remarks?: readonly string[];
}

/** Prints the plan, and exits with the matching code. */
export function printPlan(context: IchorContext, flags: PlanFlags, made: PlanReport): void {
  const { output, verbose } = flags;
  const { cluster, selected, observation, plan, secrets, notCompared, remarks = [] } = made;

  if (output !== 'text') {
    for (const line of remarks) say(context, line);
    if (plan.findings.length > 0) say(context, renderShortFindings(plan.findings, stderrColours(context)));
  }

  const images = imageDifferences(cluster, selected, observation);
  const describe = (step: Step): string => {
    const seen = observation.nodes.find(({ node }) => node === step.node);
    return reworded(kindOf(step).describe(step), seen && wordingsOf(cluster, seen));
  };
  const ofFile = (notCompared ?? []).filter((place) => made.ofBundle?.includes(place) !== true);
  const left = ofFile.length === 0 ? [] : [notComparedText(ofFile)];

  if (output === 'json')
    printJson(context, { plan, images, secrets, ...(notCompared === undefined ? {} : { notCompared }) });
  else if (output === 'markdown')
    print(context, [renderPlanMarkdown(context.redactor.redactJson(plan), describe), ...left].join('\n\n'));
  else {
    const colours = stdoutColours(context);
    const more = [
      renderDisks(selected, { observation, plan, isBrief: !verbose }, colours) ?? [],
      renderFirstBoot(selected, nodesAwaitingManualBoot(plan, observation), colours) ?? [],
      ...left,
    ].flat();
    printPreview(context, flags, { ...made, isPartial: selected.length < cluster.nodes.length }, { more, remarks });

    const consents = renderAllConsents(made);
    if (consents !== undefined) print(context, withWorldNamed(`\n${consents}`, context.world));
  }

  const code = planExitCode(plan, observation, images.length > 0);
  if (code !== 0) throw new Exit(code);
}

function notComparedText(places: readonly string[]): string {
  return `Not compared, because they may be secret: ${places.map((place) => `\`${place}\``).join(', ')}.`;
}

/** Chooses the exit code. A plan with an error or a certain failure is no ordinary change, because `apply` would not finish it. */
function planExitCode(plan: Plan, { nodes }: Observation, runsOtherImages: boolean): number {
  const isStarted = ({ node }: NodeObservation): boolean =>
    powerOnStep.among(plan.steps).some((step) => step.node === node);
  const isSilent = (node: NodeObservation): boolean =>
    node.reached.kind === 'unreachable' && !isOff(node) && !isStarted(node);
  if (isStopped(plan)) return ERROR_CODES.refused.exit;
  if (nodes.every(isSilent)) return ERROR_CODES.unreachable.exit;
  if (barringFindings(plan).length > 0) return ERROR_CODES.refused.exit;

  return !isEmpty(plan) || runsOtherImages || hasUnseenChanges(plan) ? ERROR_CODES['changes-pending'].exit : 0;
}

function planWithoutSecrets(cluster: Cluster): IchorError {
  return new IchorError(
    'refused',
    `there is no secrets bundle ${cluster.secrets}: a plan that uses temporary secrets cannot be saved`,
    { hint: 'Create the bundle with `ichor secrets generate`, or plan without --out.' },
  );
}

function temporarySecretsText(cluster: Cluster): string {
  return `${cluster.secrets} does not exist yet, so this plan uses temporary secrets. If the cluster is already running, get that file from Git or a backup. Without it, the nodes look like members of another cluster.`;
}

/** Machines that a person must boot. Excludes the VMs that Ichor creates, since it starts those itself. */
function nodesAwaitingManualBoot({ steps }: Plan, { kubernetes }: Observation): ReadonlySet<string> {
  const awaited = steps.flatMap(({ kind, node, waitsFor }) =>
    kind === 'reach-node' && waitsFor.length === 0 ? (node ?? []) : [],
  );

  // A machine that has a Node is installed, and needs no boot image.
  const installed = kubernetes.kind === 'read' ? kubernetes.value.nodes.map(({ name }) => name) : [];

  return new Set(awaited.filter((node) => !installed.includes(node)));
}
