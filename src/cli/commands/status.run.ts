import { wallClock } from '../../base/system.ts';
import { workerTaints } from '../../observe/facts/node-keys.ts';
import type { Observation } from '../../observe/facts/observation.ts';
import { announcedGrowth } from '../../app/views/volumes.ts';
import type { Lifecycle } from '../../lifecycle/lifecycle.ts';
import type { Timelines } from '../../netboot/boot/timeline.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import type { IchorContext } from '../context.ts';
import { IchorError } from '../../base/errors.ts';
import { openExaminedCluster } from '../cluster/examined-cluster.ts';
import { openLifecycle } from '../../app/runs/session.ts';
import { Exit } from '../failure.ts';
import { columnsOf, stdoutColours, printProse, printJson, clearScreen, printJsonLine } from '../output.ts';
import { readBootTimelines } from '../../app/netboot/boot-timelines.ts';
import { renderBoots } from '../terminal/boots.ts';
import { writeObservationFile } from '../observation-file.ts';
import { renderPresentDisks } from '../terminal/disks.ts';
import { renderStatusScreen } from '../terminal/status-screen.ts';
import type { StatusFlags } from './status.ts';
import { selectNodes } from '../../app/project/cluster-file.ts';
import type { Cause } from '../../health/diagnose.ts';
import type { Evidence } from '../../health/evidence.ts';

import { withVitals } from '../../app/diagnosis/vitals.ts';
import { volumeUsageOf, type VolumeUsage } from '../../health/vitals/volume-usage.ts';
import { EarlyNodes } from '../terminal/early-nodes.ts';
import { listApplications } from '../../lifecycle/add-ons/index.ts';
import type { UpkeepRequest } from '../../health/gather/basic.ts';
import {
  overallState,
  failedReadsOf,
  idsNotPermitted,
  notPermittedIn,
  type OverallState,
} from '../../health/overall.ts';

export async function runStatus(this: IchorContext, flags: StatusFlags): Promise<void> {
  if (flags.talosconfig !== undefined && flags.out !== undefined)
    throw new IchorError(
      'invalid-input',
      '--out saves the state for a cluster file, so it cannot be combined with --talosconfig',
      {
        hint: 'To save what the nodes report, run `ichor doctor --talosconfig FILE --report FILE`.',
      },
    );

  const { context, cluster, environment, bundle, silences } = await openExaminedCluster(this, flags);
  const nodes = selectNodes(cluster, flags.node);
  const early = new EarlyNodes(context, cluster, environment.clock);
  const lifecycle = await openLifecycle(early.context, {
    cluster,
    bundle,
    environment,
    command: 'ichor status',
    at: flags.at,
    skipsGit: true,
    isJournaled: cluster.running ? false : undefined,
    silences,
    onNode: (seen) => early.add(seen),
  });
  const diagnoseWithPlans = async (evidence: Evidence): Promise<readonly Cause[]> => {
    const { diagnose, planCures } = await import('../../app/diagnosis/doctor.ts');
    return diagnose(await planCures(this, { cluster, environment, bundle, at: flags.at, silences }, evidence));
  };

  // With --watch, the store's credentials are resolved only once.
  const upkeep = { isSummarized: true, cache: { nodes: new Map() } };
  const addEvidence = withVitals({ cluster, environment }, lifecycle, this.signal);

  try {
    const poll = async (): Promise<number> =>
      showStatus(this, flags, {
        cluster,
        lifecycle,
        nodes,
        early,
        upkeep,
        addEvidence,
        diagnoseWithPlans,
        boots: await readBootTimelines(environment.store, cluster.name, (text) => this.say(text)),
      });
    let exit = await poll();

    try {
      while (flags.watch) {
        await lifecycle.rest(flags.interval * 1000, this.signal);
        silences.clear();
        exit = await poll();
      }
    } catch (reason) {
      // An interrupt is the normal way to end --watch, even during a poll.
      if (!this.signal.aborted) throw reason;
    }

    if (exit !== 0) throw new Exit(exit);
  } finally {
    early.end();
    await lifecycle.close();
  }
}

interface StatusSources {
  readonly cluster: Cluster;
  readonly lifecycle: Lifecycle;
  readonly nodes: readonly NodeSpec[];
  readonly early: EarlyNodes;
  readonly upkeep: UpkeepRequest;
  /** The network boot history that the boot servers recorded. */
  readonly boots: Timelines;
  readonly addEvidence: (basics: Evidence) => Promise<Evidence>;
  readonly diagnoseWithPlans: (evidence: Evidence) => Promise<readonly Cause[]>;
}

/** Observes the cluster once, prints its status, and returns the exit code. */
async function showStatus(context: IchorContext, flags: StatusFlags, sources: StatusSources): Promise<number> {
  const report = await readStatusReport(context, flags, sources);
  if (flags.out !== undefined) await saveObservation(context, flags.out, sources, report);

  if (flags.output !== 'json') printStatusScreen(context, flags, sources, report);
  else if (flags.watch) printJsonLine(context, statusJson(sources.cluster, report));
  else printJson(context, statusJson(sources.cluster, report));

  const { nodes } = report.ofSelected;
  if (nodes.length > 0 && nodes.every(({ reached }) => reached.kind === 'unreachable')) return 5;

  return EXIT_CODES[overallState(report.results)];
}

const EXIT_CODES: Readonly<Record<OverallState, number>> = { good: 0, failed: 3, unknown: 5 };

interface StatusReport extends Pick<
  Awaited<ReturnType<Lifecycle['status']>>,
  'observation' | 'plan' | 'conditions' | 'causes' | 'results'
> {
  readonly unreadyWorkloads: NonNullable<NonNullable<Evidence['kubernetes']>['unreadyWorkloads']>;
  readonly applications: Awaited<ReturnType<typeof listApplications>>;
  readonly backups: Evidence['backupSummary'];
  readonly volumes: readonly VolumeUsage[];
  /** The names of the nodes that `--node` selects. */
  readonly selected: ReadonlySet<string>;
  /** The observation with only the selected nodes. */
  readonly ofSelected: Observation;
  /** The network boots of the selected nodes, and of machines that are not in the file. */
  readonly boots: Timelines;
}

async function readStatusReport(
  { signal }: IchorContext,
  flags: StatusFlags,
  { lifecycle, nodes, early, boots, upkeep, addEvidence, diagnoseWithPlans }: StatusSources,
): Promise<StatusReport> {
  const status = await lifecycle.status(signal, { isPatient: !flags.watch, addEvidence, upkeep });
  const { observation, plan, conditions, evidence, results } = status;

  // Planning the fixes would hold up each refresh of --watch.
  const causes = flags.watch || status.causes.length === 0 ? status.causes : await diagnoseWithPlans(evidence);
  early.end();

  const session = lifecycle.sessions.kubernetes();
  const applications = showsDetails(flags) ? await listApplications(session, observation, signal) : [];
  const selected = new Set(nodes.map(({ name }) => name));

  return {
    observation,
    plan,
    conditions,
    causes,
    results,
    unreadyWorkloads: evidence.kubernetes?.unreadyWorkloads ?? [],
    applications,
    backups: evidence.backupSummary,
    volumes: volumeUsageOf(evidence.nodes, evidence.kubernetes?.claimedVolumes ?? {}).filter(({ node }) =>
      selected.has(node),
    ),
    selected,
    ofSelected: { ...observation, nodes: observation.nodes.filter(({ node }) => selected.has(node)) },
    boots: new Map([...boots].filter(([, { node }]) => node === undefined || selected.has(node))),
  };
}

async function saveObservation(
  context: IchorContext,
  path: string,
  { cluster, lifecycle }: StatusSources,
  { observation, plan }: StatusReport,
): Promise<void> {
  await writeObservationFile(context, path, {
    v: 1,
    cluster: plan.cluster,
    observation,
    ...(await lifecycle.redactedConfigs(context.signal)),
    taints: workerTaints(cluster),
    addons: lifecycle.seenAddons(observation),
  });
}

function statusJson(
  cluster: Cluster,
  { ofSelected, conditions, causes, results, unreadyWorkloads, applications, backups, boots }: StatusReport,
) {
  const failedReads = failedReadsOf(results);
  const unread = [
    ...(cluster.running?.unread ?? []),
    ...notPermittedIn(results),
    ...failedReads.map(({ text }) => text),
  ];
  const notChecked = new Set([...failedReads.flatMap((read) => read.notChecked), ...idsNotPermitted(results)]);

  return {
    observation: ofSelected,
    conditions,
    causes,
    ...((cluster.running !== undefined || unread.length > 0) && { unread }),
    ...(notChecked.size > 0 && { notChecked: [...notChecked] }),
    ...(unreadyWorkloads.length > 0 && { unreadyWorkloads }),
    ...(applications.length > 0 && { applications }),
    ...(backups && { backups }),
    ...(boots.size > 0 && { boots: [...boots.values()] }),
  };
}

function printStatusScreen(
  context: IchorContext,
  flags: StatusFlags,
  { cluster, nodes }: StatusSources,
  report: StatusReport,
): void {
  const { ofSelected, plan, conditions, causes, results, unreadyWorkloads, applications } = report;

  if (flags.watch) clearScreen(context);
  const colours = stdoutColours(context);
  const screen = renderStatusScreen({
    cluster,
    observation: report.observation,
    // Redact before the layout, which may wrap a line within a secret.
    ...context.redactor.redactJson({ conditions, causes, results, unreadyWorkloads, applications }),
    selected: report.selected,
    backupSummary: report.backups,
    volumes: report.volumes,
    growth: announcedGrowth(plan, ofSelected).map(({ message }) => message),
    colours,
    columns: columnsOf(context.process.stdout),
    hasEvidence: flags.evidence,
    isVerbose: showsDetails(flags),
  });
  printProse(context, screen);

  const disks = showsDetails(flags) ? renderPresentDisks(nodes, { observation: ofSelected, plan }, colours) : undefined;
  if (disks !== undefined) printProse(context, `\n${disks}`);

  const boots = renderBoots(unfinishedBoots(report.boots, ofSelected), wallClock.now());
  if (boots !== undefined) printProse(context, `\n${boots}`);
}

function showsDetails({ verbose, evidence }: StatusFlags): boolean {
  return verbose || evidence;
}

/** Older network boots are not shown. */
const RECENT_MS = 24 * 3_600_000;

/** Returns the machines that recently contacted a boot server, but do not answer as nodes of the cluster. */
function unfinishedBoots(boots: Timelines, { nodes }: Observation): Timelines {
  const configured = new Set(nodes.flatMap(({ node, reached }) => (reached.kind === 'secure' ? [node] : [])));
  return new Map(
    [...boots].filter(
      ([, { node = '', steps }]) => !configured.has(node) && wallClock.now() - (steps.at(-1)?.time ?? 0) < RECENT_MS,
    ),
  );
}
