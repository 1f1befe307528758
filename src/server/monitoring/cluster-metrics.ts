/** The metrics of one cluster, as functions of its state. */
import { driftOf } from '../../app/watch/drift.ts';
import { isPlannedOutage } from '../../app/watch/disruptions.ts';
import { causesOfPoll } from '../../app/watch/poll-results.ts';
import { isUnreachable, problemsOf } from '../../app/watch/problems.ts';
import { backupPeriodMs } from '../../app/watch/scheduled-backups.ts';
import type { ClusterState, PollResult } from '../../app/watch/state.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { diagnosedChecks } from '../../health/check-subjects.ts';
import { isHealthy } from '../../health/overall.ts';
import { volumeUsageOf, type VolumeUsage } from '../../health/vitals/volume-usage.ts';
import { goodBackups } from '../../backup/names.ts';

/** A metric value with its labels. An undefined value omits the series instead of reporting zero. */
export type Sample = readonly [
  value: number | boolean | undefined,
  labels?: Readonly<Record<string, string | undefined>>,
];

export interface ClusterMetric {
  readonly help: string;
  /** Labels in addition to `cluster`. */
  readonly labels?: readonly string[];
  samples(state: ClusterState): readonly Sample[];
}

function pollMetric(
  help: string,
  labels: readonly string[],
  samples: (result: PollResult) => readonly Sample[],
): ClusterMetric {
  return { help, labels, samples: ({ poll: result }) => (result === undefined ? [] : samples(result)) };
}

function clusterMetric(help: string, value: (result: PollResult) => Sample[0]): ClusterMetric {
  return pollMetric(help, [], (result) => [[value(result)]]);
}

function nodeMetric(help: string, value: (seen: NodeObservation, result: PollResult) => Sample[0]): ClusterMetric {
  return pollMetric(help, ['node'], (result) =>
    result.observation.nodes.map((seen) => [value(seen, result), { node: seen.node }]),
  );
}

function volumeMetric(help: string, value: (usage: VolumeUsage) => number): ClusterMetric {
  return pollMetric(help, ['node', 'volume'], ({ evidence: { nodes, kubernetes } }) =>
    volumeUsageOf(nodes, kubernetes?.claimedVolumes ?? {}).map((usage) => [
      value(usage),
      { node: usage.node, volume: usage.volume },
    ]),
  );
}

/** The backups that can restore the cluster. Pre-upgrade copies are excluded, since they would hide a stalled schedule. */
function backupsOf({ backups }: PollResult) {
  return backups.kind === 'read'
    ? goodBackups(backups.value).filter(({ source }) => source !== 'automatic')
    : undefined;
}

function seconds(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : Math.round(ms) / 1000;
}

/** A name that ends in `_total` is a counter. */
export const CLUSTER_METRICS: Readonly<Record<string, ClusterMetric>> = {
  ichor_problem: {
    help: '1 for each problem that is not caused by a run.',
    labels: ['problem', 'node', 'subject', 'severity'],
    samples: (state) =>
      problemsOf(state).flatMap(({ name, node, subject, severity, isPlanned }): readonly Sample[] =>
        isPlanned === true ? [] : [[1, { problem: name, node, subject, severity }]],
      ),
  },
  ichor_file_valid: {
    help: '0 while the cluster file has errors. The last valid version is used meanwhile.',
    samples: ({ fileError }) => [[fileError === undefined]],
  },
  ichor_looks_total: { help: 'Polls of the cluster.', samples: ({ polls }) => [[polls]] },
  ichor_look_failures_total: { help: 'Polls that failed.', samples: ({ failedPolls }) => [[failedPolls]] },
  ichor_look_timestamp_seconds: clusterMetric('When the last successful poll ended.', (one) =>
    seconds(one.startedAt + one.tookMs),
  ),
  ichor_look_duration_seconds: clusterMetric('How long the last successful poll took.', ({ tookMs }) =>
    seconds(tookMs),
  ),
  ichor_cluster_reachable: clusterMetric('1 if any node answers.', (result) => !isUnreachable(result)),
  ichor_cluster_healthy: clusterMetric('1 if `ichor status` would exit with 0.', isHealthy),
  ichor_check_passing: pollMetric(
    '0 for a health check that fails, or in which a rule finds a fault.',
    ['check'],
    ({ conditions, causes }) => {
      const faulty = diagnosedChecks(causes, conditions);
      return conditions.map(({ name, state, isUnread }) => [
        isUnread === true || ['running', 'skipped'].includes(state)
          ? undefined
          : state !== 'failed' && !faulty.has(name),
        { check: name },
      ]);
    },
  ),
  ichor_cause: pollMetric(
    '1 for each cause that the health rules find, as in `ichor doctor`.',
    ['rule', 'node', 'subject', 'severity'],
    (result) =>
      causesOfPoll(result).flatMap(({ rule, nodes, subject, severity }) =>
        (nodes.length === 0 ? [undefined] : nodes).map((node): Sample => [1, { rule, node, subject, severity }]),
      ),
  ),
  ichor_etcd_size_bytes: pollMetric('The size of the database of an etcd member.', ['node'], ({ evidence }) =>
    evidence.nodes.map(({ name, etcd }) => [etcd?.sizeBytes, { node: name }]),
  ),
  ichor_etcd_quota_bytes: pollMetric(
    'The size at which an etcd member stops accepting writes.',
    ['node'],
    ({ evidence }) => evidence.nodes.map(({ name, etcd, config }) => [etcd && config?.etcdQuotaBytes, { node: name }]),
  ),
  ichor_volume_size_bytes: volumeMetric("The size of a PVC, or of a node's own volume.", ({ sizeBytes }) => sizeBytes),
  ichor_volume_available_bytes: volumeMetric('Its free space.', ({ availableBytes }) => availableBytes),
  ichor_run_active: clusterMetric(
    '1 while a run on any computer is changing the cluster.',
    ({ run }) => run !== undefined,
  ),
  ichor_plan_steps: pollMetric(
    'Steps that `ichor apply` would run now, or in a maintenance window.',
    ['when'],
    ({ plan, spec }) =>
      spec.running
        ? []
        : [
            [plan.steps.length, { when: 'now' }],
            [plan.held?.length ?? 0, { when: 'window' }],
          ],
  ),
  ichor_node_info: pollMetric(
    'Always 1; the labels show the running versions.',
    ['node', 'role', 'talos', 'kubelet'],
    (result) =>
      result.inventory.bindings.map(({ spec: { name, role }, seen: { facts } }) => [
        1,
        { node: name, role, talos: valueOf(facts.talos), kubelet: valueOf(facts.kubernetesNode)?.kubelet },
      ]),
  ),
  ichor_node_up: nodeMetric('1 if the node is configured and reachable.', ({ reached }) => reached.kind === 'secure'),
  ichor_node_ready: nodeMetric('1 if its Kubernetes Node is Ready.', ({ facts: { kubernetesNode } }) =>
    kubernetesNode.kind === 'read' ? kubernetesNode.value?.ready === true : undefined,
  ),
  ichor_node_planned_disruption: nodeMetric(
    '1 while a run or an announced reboot has taken the node out of service.',
    ({ node }, result) => isPlannedOutage(result, node),
  ),
  ichor_node_drift: pollMetric('1 if the node differs from the file.', ['node'], ({ observation, plan, spec }) => {
    const drift = driftOf(plan);
    return observation.nodes.map(({ node, reached }) => [
      reached.kind === 'secure' && !spec.running ? drift.has(node) : undefined,
      { node },
    ]);
  }),
  ichor_etcd_member_healthy: nodeMetric('1 if etcd on the control plane is healthy.', ({ facts }) => {
    const etcd = valueOf(facts.etcd);
    return etcd && etcd.kind === 'member' && etcd.healthy;
  }),
  ichor_certificate_expiry_timestamp_seconds: pollMetric(
    'When a CA, or a certificate of a node, expires.',
    ['certificate', 'node'],
    ({ certificates }) =>
      certificates.map(({ name, source, place, expiresAt }) => [
        source === 'client' || expiresAt === undefined ? undefined : seconds(Date.parse(expiresAt)),
        { certificate: name, node: source === 'node' ? place : undefined },
      ]),
  ),
  ichor_apply_state: {
    help: 'With --apply: 1 for the current state of the revision, and 0 for the other states (applied, running, waiting, held, failed).',
    labels: ['state'],
    samples: ({ apply }) =>
      ['applied', 'running', 'waiting', 'held', 'failed'].map((state) => [apply && apply.state === state, { state }]),
  },
  ichor_apply_revision_info: {
    help: 'With --apply: always 1. The revision is a commit, or a digest of the file.',
    labels: ['revision'],
    samples: ({ apply }) => [[apply && 1, { revision: apply?.revision }]],
  },
  ichor_backups: clusterMetric(
    'Number of backups, excluding empty files and those whose secrets bundle cannot decrypt their Secrets.',
    (result) => backupsOf(result)?.length,
  ),
  ichor_backup_timestamp_seconds: clusterMetric('When the newest backup was taken.', (result) =>
    seconds(backupsOf(result)?.[0]?.takenAt),
  ),
  ichor_backup_size_bytes: clusterMetric(
    'The size of the newest backup.',
    (result) => backupsOf(result)?.[0]?.sizeBytes,
  ),
  ichor_backup_max_age_seconds: clusterMetric('`backup.maxAge`.', ({ spec }) => seconds(spec.backup?.maxAgeMs)),
  ichor_backup_period_seconds: clusterMetric('How often a backup is scheduled.', ({ spec }) =>
    seconds(backupPeriodMs(spec)),
  ),
};
