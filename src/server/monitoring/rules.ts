/** Prometheus alert rules. Cluster rules use `ichor_problem`, so they match the webhooks and also stay quiet during a run. */
import { PROBLEMS } from '../../app/watch/problems.ts';

interface Rule {
  readonly alert: string;
  readonly expr: string;
  readonly for: string;
  readonly labels?: { readonly severity: 'critical' | 'warning' };
  readonly annotations: { readonly summary: string; readonly description: string };
}

/** Applying a changed file or taking a backup takes time. A workload counts as down only after three minutes. */
const FOR_DURATIONS: Readonly<Record<string, string>> = {
  Drift: '30m',
  GitOpsNotInSync: '15m',
  BackupOld: '15m',
  BackupsUnreadable: '15m',
  WorkloadDown: '0m',
};
const SUBJECT_TEMPLATE =
  '{{ $labels.cluster }}{{ with $labels.node }}, {{ . }}{{ end }}{{ with $labels.subject }}, {{ . }}{{ end }}';

/** These rules drop the `instance` label, so that an alert continues when another replica takes over. */
function clusterRules(): readonly Rule[] {
  const known = Object.entries(PROBLEMS).map(([name, summary]) => ({
    alert: `Ichor${name}`,
    expr: `max by (cluster, node, subject, severity) (ichor_problem{problem="${name}"})`,
    for: FOR_DURATIONS[name] ?? '3m',
    annotations: { summary, description: `${SUBJECT_TEMPLATE}: ${summary}` },
  }));
  const ofTasks = {
    alert: 'IchorTaskFailed',
    expr: `max by (cluster, problem, node, subject, severity) (ichor_problem{problem!~"${Object.keys(PROBLEMS).join('|')}"})`,
    for: '3m',
    annotations: {
      summary: 'A backup or a change needs manual action.',
      description: `${SUBJECT_TEMPLATE}: {{ $labels.problem }}. The log of ichor watch says why.`,
    },
  };

  return [...known, ofTasks];
}

const SERVICE_RULES: readonly Rule[] = [
  {
    alert: 'IchorWatchAbsent',
    expr: 'absent(ichor_build_info)',
    for: '5m',
    labels: { severity: 'critical' },
    annotations: {
      summary: 'No ichor watch instance is being scraped.',
      description: 'No cluster is watched, and no backup is taken.',
    },
  },
  {
    alert: 'IchorClusterNotWatched',
    expr: 'max by (cluster) (ichor_cluster_watched) == 0',
    for: '5m',
    labels: { severity: 'critical' },
    annotations: {
      summary: 'No replica watches a cluster.',
      description: 'No replica has claimed {{ $labels.cluster }}.',
    },
  },
  {
    alert: 'IchorClusterRemoved',
    expr: 'max by (cluster) (max_over_time(ichor_cluster_watched[1h])) unless max by (cluster) (ichor_cluster_watched) and on () ichor_build_info',
    for: '5m',
    labels: { severity: 'warning' },
    annotations: {
      summary: 'A cluster is no longer watched.',
      description: 'The file of {{ $labels.cluster }} is gone. This alert ends after an hour.',
    },
  },
  {
    alert: 'IchorSourceUnreadable',
    expr: 'ichor_source_readable == 0',
    for: '15m',
    labels: { severity: 'warning' },
    annotations: {
      summary: 'The cluster files cannot be read.',
      description: '{{ $labels.instance }} keeps watching with the last files that it could read.',
    },
  },
  {
    alert: 'IchorStoreUnreachable',
    expr: 'ichor_store_reachable == 0',
    for: '15m',
    labels: { severity: 'warning' },
    annotations: {
      summary: 'A replica cannot use the shared store.',
      description: '{{ $labels.instance }} keeps watching, but cannot change or take over any cluster.',
    },
  },
  {
    alert: 'IchorWebhookFailing',
    expr: 'increase(ichor_webhook_requests_total{result="failed"}[10m]) > 0 unless ignoring (result) increase(ichor_webhook_requests_total{result="delivered"}[10m]) > 0',
    for: '15m',
    labels: { severity: 'warning' },
    annotations: {
      summary: 'Alerts do not reach a webhook.',
      description: 'The {{ $labels.webhook }} webhook is not accepting requests.',
    },
  },
];

/** The content of a rule file, and the `spec` of a PrometheusRule. */
export function alertRules(): {
  readonly groups: readonly { readonly name: string; readonly rules: readonly Rule[] }[];
} {
  return {
    groups: [
      { name: 'ichor-clusters', rules: clusterRules() },
      { name: 'ichor-service', rules: SERVICE_RULES },
    ],
  };
}
