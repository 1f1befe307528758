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
import { toPublished } from '../../observe/inventory/published.ts';
import { selectNodes } from '../../app/project/cluster-file.ts';
import type { Cause } from '../../health/diagnose.ts';
import type { Evidence } from '../../health/evidence.ts';
import { isHealthy } from '../../health/health.ts';
import { findFullVolumes } from '../../app/nodes/full-volumes.ts';
import { EarlyNodes } from '../terminal/early-nodes.ts';
import { listApplications } from '../../lifecycle/add-ons/index.ts';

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
    ...(cluster.running && { isJournaled: false }),
    silences,
    onNode: (seen) => early.add(seen),
  });
  const diagnoseWithPlans = async (evidence: Evidence): Promise<readonly Cause[]> => {
    const { diagnose, planCures } = await import('../../app/diagnosis/doctor.ts');
    return diagnose(await planCures(this, { cluster, environment, bundle, at: flags.at, silences }, evidence));
  };
  try {
    const poll = async (): Promise<number> =>
      show(this, flags, {
        cluster,
        lifecycle,
        nodes,
        early,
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

/** A node that takes longer to list its mounts must not hold the screen back. */
const MOUNTS_TIMEOUT_MS = 2_000;

interface StatusSources {
  readonly cluster: Cluster;
  readonly lifecycle: Lifecycle;
  readonly nodes: readonly NodeSpec[];
  readonly early: EarlyNodes;
  /** The network boot history that the boot servers recorded. */
  readonly boots: Timelines;
  readonly diagnoseWithPlans: (evidence: Evidence) => Promise<readonly Cause[]>;
}

async function show(
  context: IchorContext,
  flags: StatusFlags,
  { cluster, lifecycle, nodes, early, boots, diagnoseWithPlans }: StatusSources,
): Promise<number> {
  const status = await lifecycle.status(context.signal, { isPatient: !flags.watch, checksFileSystems: true });
  const { observation, plan, conditions, evidence } = status;
  // Planning the fixes would hold up each refresh of --watch.
  const causes = flags.watch || status.causes.length === 0 ? status.causes : await diagnoseWithPlans(evidence);
  early.end();
  const unreadyWorkloads = evidence.kubernetes?.unreadyWorkloads ?? [];
  const isVerbose = flags.verbose || flags.evidence;
  const session = lifecycle.sessions.kubernetes();
  const applications = isVerbose ? await listApplications(session, observation, context.signal) : [];
  if (flags.out !== undefined)
    await writeObservationFile(context, flags.out, {
      v: 1,
      cluster: plan.cluster,
      observation,
      ...(await lifecycle.redactedConfigs(context.signal)),
      taints: workerTaints(cluster),
      addons: lifecycle.seenAddons(observation),
    });
  const selected = new Set(nodes.map(({ name }) => name));
  const whole = toPublished(observation);
  const seen: Observation = { ...whole, nodes: whole.nodes.filter((node) => selected.has(node.node)) };
  const ofNodes = new Map([...boots].filter(([, { node }]) => node === undefined || selected.has(node)));
  if (flags.output === 'json') {
    const shown = {
      observation: seen,
      conditions,
      causes,
      ...(cluster.running && { unread: cluster.running.unread }),
      ...(unreadyWorkloads.length > 0 && { unreadyWorkloads }),
      ...(applications.length > 0 && { applications }),
      ...(ofNodes.size > 0 && { boots: [...ofNodes.values()] }),
    };
    // With --watch, print one JSON document per line.
    if (flags.watch) printJsonLine(context, shown);
    else printJson(context, shown);
  } else {
    const { signal } = context;
    const fullVolumes = await findFullVolumes(seen.nodes, async (node) =>
      (await lifecycle.sessions.talos(node, signal, true))?.mounts({ signal, timeoutMs: MOUNTS_TIMEOUT_MS }),
    );
    if (flags.watch) clearScreen(context);
    const colours = stdoutColours(context);
    const screen = { colours, columns: columnsOf(context.process.stdout), hasEvidence: flags.evidence, isVerbose };
    // Redact before the layout, which may wrap a line within a secret.
    const health = context.redactor.redactJson({ conditions, causes, unreadyWorkloads, applications });
    const volumes = { fullVolumes, growth: announcedGrowth(plan, seen).map(({ message }) => message) };
    printProse(context, renderStatusScreen({ cluster, observation, ...health, selected, ...volumes, ...screen }));
    const disks = isVerbose ? renderPresentDisks(nodes, { observation: seen, plan }, colours) : undefined;
    if (disks !== undefined) printProse(context, `\n${disks}`);
    const unfinished = renderBoots(unfinishedBoots(ofNodes, seen), wallClock.now());
    if (unfinished !== undefined) printProse(context, `\n${unfinished}`);
  }
  if (seen.nodes.length > 0 && seen.nodes.every((node) => node.reached.kind === 'unreachable')) return 5;
  return isHealthy({ conditions, causes }) ? 0 : 3;
}

/** Older network boots are not shown. */
const RECENT_MS = 24 * 3_600_000;

/** Machines that recently contacted a boot server, but do not answer as nodes of the cluster. */
function unfinishedBoots(boots: Timelines, { nodes }: Observation): Timelines {
  const configured = new Set(nodes.flatMap(({ node, reached }) => (reached.kind === 'secure' ? [node] : [])));
  return new Map(
    [...boots].filter(
      ([, { node = '', steps }]) => !configured.has(node) && wallClock.now() - (steps.at(-1)?.time ?? 0) < RECENT_MS,
    ),
  );
}
