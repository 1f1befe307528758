/** Maps a cluster's results to alerts. Metrics, alert rules, the log and webhooks all use this list. */
import { withClusterNamed } from '../views/cluster-commands.ts';
import { nodeNames } from '../../base/node-names.ts';
import { shellWord } from '../../base/shell-word.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { isRollingOut } from './drift.ts';
import { QUOTING_CHECK, summaryWithoutLogs } from './alert-text.ts';
import { isDisrupted, isPlannedOutage } from './disruptions.ts';
import { VITAL_PROBLEMS, vitalProblems } from './vital-problems.ts';
import { causesOfPoll, faultsOf, MATCHES_FILE, OBJECT_SYNCED } from './poll-results.ts';
import { troubleText, type ClusterState, type Problem, type PollResult, type Trouble } from './state.ts';
import { isOutdated } from '../../observe/facts/bundle-state.ts';
import type { Cause, Fault } from '../../health/diagnose.ts';
import { listedCauses } from '../views/conditions.ts';
import { conditionLabel } from '../../health/condition-labels.ts';
import { remedyText } from '../../health/remedy.ts';
import { gitopsNotInSync, syncFaults } from '../../health/rules/kubernetes/gitops-not-in-sync.ts';
import { whyHealthUnknown } from '../../health/overall.ts';
import { capitalised } from '../../base/capitalised.ts';
import { importHint, withAccessFlags } from '../../health/without-file/commands.ts';

/** The alerts that a poll can raise. Actors add their own. */
export const PROBLEMS = {
  ClusterUnreachable: 'No node answers.',
  BundleOutdated: 'The secrets on the nodes differ from the bundle.',
  NodeDown: 'A node is unreachable, or does not run its config.',
  NodeNotReady: 'A node answers, but its Kubernetes Node is not Ready.',
  CheckFailed: 'A health check of `ichor status` fails.',
  HealthUnknown: 'Nothing has failed, but Ichor cannot read all that it needs.',
  EtcdNearlyFull: 'The database of an etcd member is near its quota.',
  StorageUnhealthy: 'Replicated storage is unavailable or full, or lacks redundancy.',
  GitOpsNotInSync: 'Argo CD or Flux cannot sync.',
  RunUnfinished: 'A run has stopped halfway.',
  ...VITAL_PROBLEMS,
  ProblemFound: 'A health rule finds an error that no other alert covers.',
  Drift: 'A node or the cluster differs from the file.',
  CertificateExpiring: 'A certificate expires soon, or has expired.',
  BackupOld: 'The newest backup is older than `backup.maxAge`.',
  BackupsUnreadable: 'The backups cannot be listed.',
  VolumeBackupFailed: 'The backup of PVCs has failed or is overdue.',
  VolumeNotRestored: 'A PVC has a backup, and began afresh without it.',
  FileInvalid: 'The cluster file or its secrets have an error.',
  LookFailed: 'Ichor could not poll the cluster.',
} as const;

type PollProblem = Problem & { readonly name: keyof typeof PROBLEMS };

/** Checks that the NodeDown and NodeNotReady alerts already cover. */
const CHECKS_OF_NODES: ReadonlySet<string> = new Set(['talos-api', 'nodes-ready']);
const RULES_OF_NODE_OBJECTS: readonly string[] = ['node-not-ready', 'node-not-registered'];

/** Lists the cluster's problems. After a failed poll, the last successful poll's problems remain. */
export function problemsOf(state: ClusterState): readonly Problem[] {
  const { file, fileError, error, poll: result, reports } = state;
  const own: PollProblem[] = [];
  if (fileError !== undefined) own.push({ name: 'FileInvalid', severity: 'warning', ...summaryAndFix(fileError) });
  if (error !== undefined) own.push({ name: 'LookFailed', severity: 'critical', ...summaryAndFix(error) });
  const seen =
    result === undefined
      ? []
      : problemsIn(result, shellWord(file), isRollingOut(state)).map((problem) => ({
          ...problem,
          fix: problem.fix && fixFor(state, result, problem.fix),
        }));
  const reported = Object.entries(reports).flatMap(([reportedBy, some = []]) =>
    some.map((one) => ({ ...one, reportedBy })),
  );

  return [...own, ...seen, ...reported];
}

/** Makes the commands of a fix act on this cluster. Without a cluster file, it also says how to get one if a command needs it. */
function fixFor({ file, accessFlags }: ClusterState, { observation }: PollResult, fix: string): string {
  if (accessFlags === undefined) return withClusterNamed(fix, file);

  return [withAccessFlags(fix, accessFlags), importHint([fix], accessFlags, observation.nodes) ?? []].flat().join(' ');
}

export function isUnreachable({ observation }: PollResult): boolean {
  return observation.nodes.every(({ reached }) => reached.kind === 'unreachable');
}

function summaryAndFix(trouble: Trouble): Pick<Problem, 'summary' | 'fix'> {
  return { summary: troubleText(trouble), fix: trouble.hint };
}

function problemsIn(result: PollResult, file: string, hasRollout: boolean): readonly Problem[] {
  const { spec, observation } = result;
  const fix = `ichor doctor ${spec.running?.flags.map(shellWord).join(' ') ?? `--file ${file}`}`;
  const isPlanned = observation.nodes.every(({ node }) => isPlannedOutage(result, node));
  const ofMachines: readonly PollProblem[] = isUnreachable(result)
    ? [
        {
          name: 'ClusterUnreachable',
          severity: 'critical',
          summary: `No node of ${spec.name} answers.`,
          cause: result.causes[0]?.rule,
          fix,
          isPlanned,
        },
      ]
    : [
        ...downProblems(result, fix),
        ...notReadyProblems(result, fix),
        ...checkProblems(result, fix),
        ...unknownProblems(result, fix),
        ...driftProblems(result, file, hasRollout),
      ];
  const visible = ofMachines.filter((problem) => !isHiddenByBundle(result, problem));
  const covered = new Set(visible.map(({ cause }) => cause));

  return [
    ...visible,
    ...syncProblems(result),
    ...vitalProblems(result),
    ...listedCauses(causesOfPoll(result)).flatMap((cause) => causeProblems(result, cause, { file, covered })),
  ];
}

/** Each failed object has its own alert, so that a standing one hides no later one. */
function syncProblems(result: PollResult): readonly PollProblem[] {
  const remedies = new Map(syncFaults(result.conditions).map(({ subject, remedy }) => [subject, remedyText(remedy)]));

  return faultsOf(result, OBJECT_SYNCED).map(({ subject = '', why }) => ({
    name: 'GitOpsNotInSync',
    subject,
    cause: gitopsNotInSync.id,
    severity: 'warning',
    summary: `${gitopsNotInSync.title}: ${why}`,
    fix: remedies.get(subject),
  }));
}

/** Finds the error-level cause that matches `isFault`, directly or through a consequence. */
function causeOf(causes: readonly Cause[], isFault: (fault: Fault) => boolean): Cause | undefined {
  return causes.find((cause) => cause.severity === 'error' && [cause, ...cause.consequences].some(isFault));
}

/** Maps health rules to their dedicated alerts. Warnings from other rules raise no alert, and appear only in the `ichor_cause` metric. */
const ALERTS: Readonly<Record<string, PollProblem['name']>> = {
  'bundle-outdated': 'BundleOutdated',
  'certificate-expires': 'CertificateExpiring',
  'backup-old': 'BackupOld',
  'backups-unreadable': 'BackupsUnreadable',
  'volume-backup-failed': 'VolumeBackupFailed',
  'volume-not-covered': 'VolumeBackupFailed',
  'volume-not-restored': 'VolumeNotRestored',
  'etcd-nearly-full': 'EtcdNearlyFull',
  'storage-unavailable': 'StorageUnhealthy',
  'storage-degraded': 'StorageUnhealthy',
  'longhorn-disk-broken': 'StorageUnhealthy',
  'longhorn-disk-full': 'StorageUnhealthy',
  'run-unfinished': 'RunUnfinished',
  'cni-migration-unfinished': 'RunUnfinished',
  'kubernetes-upgrade-unfinished': 'RunUnfinished',
};

/** `covered` holds the rules that node and check alerts already report as their cause. */
function causeProblems(
  result: PollResult,
  cause: Cause,
  { file, covered }: { readonly file: string; readonly covered: ReadonlySet<string | undefined> },
): readonly PollProblem[] {
  const { rule, nodes, subject, severity, remedy, fails, since } = cause;
  const name = ALERTS[rule] ?? 'ProblemFound';
  if (name === 'ProblemFound' && (severity === 'warning' || covered.has(rule) || isUnreachable(result))) return [];

  // Do not alert on the watching computer's own client certificates.
  if (result.certificates.some((one) => one.source === 'client' && one.name === subject)) return [];

  const isHeld = rule === 'kubernetes-upgrade-unfinished' && severity === 'warning';
  const isAdvisory = severity === 'warning' || (name === 'ProblemFound' && fails === undefined);

  return (nodes.length === 0 ? [undefined] : nodes).map((node) => ({
    name,
    node,
    subject:
      name === 'ProblemFound' ? rule : name === 'StorageUnhealthy' ? [rule, subject ?? []].flat().join('/') : subject,
    cause: rule,
    severity: isAdvisory ? 'warning' : 'critical',
    summary: summaryWithoutLogs(cause),
    beganAt: since && Math.max(since, result.disruptedAt ?? since),
    fix: name === 'BackupOld' ? `ichor backup --file ${file}` : remedy,
    isPlanned:
      isHeld ||
      (isDisrupted(result) && ['ProblemFound', 'BundleOutdated', 'RunUnfinished', 'StorageUnhealthy'].includes(name)),
  }));
}

/** True if an outdated bundle makes it impossible to tell whether the cluster has this problem. */
function isHiddenByBundle({ observation }: PollResult, { name, node = '' }: Pick<Problem, 'name' | 'node'>): boolean {
  const { bundle } = observation;
  if (name === 'NodeDown')
    return isOutdated(bundle, 'talos-ca') && nodeIn(observation, node)?.reached.kind === 'foreign';

  return name === 'CheckFailed' && (isOutdated(bundle, 'talos-ca') || isOutdated(bundle, 'kubernetes-ca'));
}

function downProblems(result: PollResult, fix: string): readonly PollProblem[] {
  return faultsOf(result, 'talos-api').flatMap(({ node, why }) => {
    if (node === undefined) return [];

    const cause = causeOf(result.causes, ({ nodes }) => nodes.includes(node));
    const own = cause?.nodes.join() === node ? cause : undefined;

    return {
      name: 'NodeDown',
      node,
      cause: cause?.rule,
      severity: 'critical',
      summary: own === undefined ? `${node} is down: ${why}.` : summaryWithoutLogs(own),
      fix: own?.remedy ?? fix,
      isPlanned: isPlannedOutage(result, node),
    };
  });
}

/** A Node that waits for a CNI is left to the check of the pod network. */
function notReadyProblems(result: PollResult, fix: string): readonly PollProblem[] {
  const faults = new Set(faultsOf(result, 'nodes-ready', ...RULES_OF_NODE_OBJECTS).map(({ node }) => node));

  return result.observation.nodes.flatMap(({ node, reached, facts }) => {
    const known = valueOf(facts.kubernetesNode);
    if (!faults.has(node) || reached.kind !== 'secure' || known?.waitsForCni === true) return [];

    // Another fault of the node need not be why it is not Ready.
    const cause = causeOf(
      result.causes,
      ({ rule, nodes }) => RULES_OF_NODE_OBJECTS.includes(rule) && nodes.includes(node),
    );
    const why = known === null ? 'Kubernetes has no Node for it' : (known?.why ?? 'Ready is not True');

    return {
      name: 'NodeNotReady',
      node,
      cause: cause?.rule,
      severity: 'critical',
      summary: `${node} is not Ready: ${why}`,
      fix,
      isPlanned: isPlannedOutage(result, node),
    };
  });
}

function unknownProblems(result: PollResult, fix: string): readonly PollProblem[] {
  const why = whyHealthUnknown(result.results);
  if (why === undefined) return [];

  return [
    { name: 'HealthUnknown', severity: 'warning', summary: capitalised(why), fix, isPlanned: isDisrupted(result) },
  ];
}

function checkProblems(result: PollResult, fix: string): readonly PollProblem[] {
  const { conditions, causes, results, run, rebooting = [] } = result;
  const failed = new Set(results.filter(({ state }) => state === 'failed').map(({ id }) => id));
  const hasNodeDown = (run !== undefined && run.nodes.length > 0) || rebooting.length > 0;

  return conditions
    .filter(({ name }) => failed.has(name) && !CHECKS_OF_NODES.has(name))
    .map(({ name, title, stage, message, hint, isLasting, nodes = [] }) => {
      const cause = causeOf(causes, ({ rule, subject }) => rule === 'check-fails' && subject === name);
      const unquoted =
        cause === undefined || cause.rule === 'check-fails' ? nodeNames(nodes) : summaryWithoutLogs(cause);

      return {
        name: 'CheckFailed',
        subject: name,
        cause: cause?.rule,
        severity: stage === 'parts' ? 'warning' : 'critical',
        summary: `Health check failed (${conditionLabel({ name, title })}): ${name === QUOTING_CHECK ? unquoted : message}`,
        fix: hint ?? fix,
        isPlanned: hasNodeDown && isLasting !== true,
      };
    });
}

function driftProblems(result: PollResult, file: string, hasRollout: boolean): readonly PollProblem[] {
  return faultsOf(result, MATCHES_FILE).map(({ node, why: difference }) => ({
    name: 'Drift',
    node,
    severity: 'warning',
    summary: `${node ?? result.spec.name} differs from the file: ${difference}`,
    difference,
    fix: `ichor plan ${file}`,
    isPlanned: result.run !== undefined || hasRollout,
  }));
}
