/** Says whether a cluster is ready for an upgrade. It has no rule of its own: it edits the file in memory, checks it, and plans. */
import { resolve } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import { traitsOf, type Plan } from '../../lifecycle/core/index.ts';
import type { PlanViewInput } from '../views/plan-view-input.ts';
import { Silences } from '../../observe/discovery/silences.ts';
import type { Observation } from '../../observe/facts/observation.ts';
import { isAccepted } from '../../spec/accept.ts';
import { editValues } from '../../spec/edit-values.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Host } from '../environment/host.ts';
import { loadFile } from '../project/cluster-file.ts';
import { openLifecycle, type SessionRequest } from '../runs/session.ts';
import type { NextUpgrade } from './next-upgrades.ts';
import { changeAt, whyNotWritten } from './write-versions.ts';

/** A cluster whose file need not be on disk. */
export interface ClusterToJudge extends Pick<
  SessionRequest,
  'cluster' | 'bundle' | 'environment' | 'at' | 'sharedReads'
> {
  readonly host: Host;
  readonly readFile: (path: string, named: string) => string | undefined;
  /** Set if the file lacks nodes of the cluster. */
  readonly whyPartial?: string;
}

export interface Readiness extends Pick<NextUpgrade, 'name' | 'kind' | 'version'> {
  /** `unknown` if nothing is known to block, and a part of the cluster could not be examined, or its CNI is not tested with the version. */
  readonly state: 'ready' | 'blocked' | 'unknown';
  readonly blockers: readonly Finding[];
  /** The other warnings of the check and the plan that the present versions do not have. */
  readonly warnings: readonly Finding[];
  /** Absent if the check has ended the trial. */
  readonly planned?: PlanViewInput;
  readonly whyUnknown?: string;
}

/** `standing` are the findings of the file and the plan as they are now. */
export function judgeUpgrades(
  target: ClusterToJudge,
  upgrades: readonly NextUpgrade[],
  standing: readonly Finding[],
): Promise<readonly Readiness[]> {
  const silences = new Silences(target.environment.clock);
  const isNew = ({ rule, node }: Finding): boolean => !standing.some((old) => old.rule === rule && old.node === node);

  return Promise.all(
    upgrades.map(async (upgrade): Promise<Readiness> => {
      const { name, kind, version } = upgrade;
      const { findings, planned, ...trial } = await tryUpgrade(target, upgrade, silences);
      const blockers = findings.filter(isBlocker);
      const untested = findings.find(({ rule }) => rule === 'cni-untested');
      const whyUnknown = trial.whyUnknown ?? untested?.message;
      const warnings = findings.filter((one) => one.severity === 'warning' && !isBlocker(one) && isNew(one));

      return {
        name,
        kind,
        version,
        state: blockers.length > 0 ? 'blocked' : whyUnknown === undefined ? 'ready' : 'unknown',
        blockers,
        warnings: [...overriddenBudgets(findings), ...warnings.filter(({ message }) => message !== whyUnknown)],
        planned,
        whyUnknown,
      };
    }),
  );
}

/** Ichor goes on despite such a budget, but another tool's drain would hang on it. */
function overriddenBudgets(findings: readonly Finding[]): readonly Finding[] {
  return findings.filter(({ rule }) => rule === 'drain-override').map((one) => ({ ...one, severity: 'warning' }));
}

function isBlocker(finding: Finding): boolean {
  const { severity, stops, holdsRun, failsCheck } = finding;
  return (
    severity === 'error' || stops !== undefined || holdsRun === true || (failsCheck === true && !isAccepted(finding))
  );
}

interface Trial {
  readonly findings: readonly Finding[];
  readonly planned?: PlanViewInput;
  readonly whyUnknown?: string;
}

async function tryUpgrade(target: ClusterToJudge, upgrade: NextUpgrade, silences: Silences): Promise<Trial> {
  const whyUnknown = upgrade.components.map(whyNotWritten).find(Boolean);
  if (whyUnknown !== undefined) return { findings: [], whyUnknown };

  const host = { ...target.host, say() {} };
  const findings: Finding[] = [];

  try {
    const loaded = await loadFile(host, target.cluster.file, readerWith(target, upgrade));
    findings.push(...loaded.findings);
    if (loaded.cluster === undefined || findings.some(({ severity }) => severity === 'error')) return { findings };

    const planned = await plan({ ...target, host, cluster: loaded.cluster }, silences, findings);
    return {
      findings: unique([...findings, ...planned.plan.findings]),
      planned,
      whyUnknown: target.whyPartial ?? whyUnread(planned.observation) ?? whyUnplanned(planned.plan),
    };
  } catch (reason) {
    if (!(reason instanceof IchorError) || reason.code === 'internal' || host.signal.aborted) throw reason;
    return { findings: unique(findings), whyUnknown: findings.some(isBlocker) ? undefined : reason.message };
  }
}

/** Reads the cluster's files as if the new version were written. */
function readerWith({ host, cluster, readFile }: ClusterToJudge, { components, version }: NextUpgrade) {
  const changes = components.map(({ path }) => changeAt(cluster, path, [], version));

  return (path: string, named: string): string | undefined => {
    const text = readFile(path, named);
    const own = changes.filter(({ where }) => resolve(host.cwd, where.file) === path);

    return text === undefined || own.length === 0 ? text : editValues(text, own);
  };
}

/** Adds what the check of the configs finds to `findings`, also if it then rejects. */
async function plan(
  { host, cluster, bundle, environment, at, sharedReads }: ClusterToJudge,
  silences: Silences,
  findings: Finding[],
): Promise<PlanViewInput & { readonly observation: Observation }> {
  const lifecycle = await openLifecycle(host, {
    cluster,
    bundle,
    environment,
    at,
    command: 'ichor plan',
    configs: 'checked',
    onFindings: (found) => void findings.push(...found),
    isJournaled: false,
    skipsGit: true,
    silences,
    sharedReads,
  });
  const planned = await lifecycle.plan({}, host.signal).finally(() => lifecycle.close());

  return { cluster, plan: planned.plan, observation: planned.observation };
}

/** A plan looks for obstacles only on the way of its steps, so one that holds the upgrade back has examined nothing. */
function whyUnplanned({ steps, held = [], findings }: Plan): string | undefined {
  const all = [...steps, ...held.map(({ step }) => step)];
  if (all.some((step) => traitsOf(step).upgrades !== undefined)) return undefined;

  return findings.some(({ rule, severity }) => rule === 'leftover-addon' && severity === 'warning')
    ? 'this cluster has add-ons installed by Ichor, so the check needs its cluster file'
    : 'the plan would hold this upgrade back for now';
}

function unique(findings: readonly Finding[]): readonly Finding[] {
  return [...new Map(findings.map((finding) => [`${finding.rule} ${finding.message}`, finding])).values()];
}

/** Undefined if all nodes and Kubernetes have answered. */
export function whyUnread({ nodes, kubernetes }: Observation): string | undefined {
  const silent = nodes.filter(({ reached }) => reached.kind !== 'secure').map(({ node }) => node);
  if (silent.length > 0) return `${silent.join(', ')} did not answer as part of the cluster`;

  return kubernetes.kind === 'unread' ? 'the Kubernetes API is unreachable' : undefined;
}
