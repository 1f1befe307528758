/**
 * A Grafana dashboard for the metrics of `ichor watch`. The data source is a variable, so the dashboard can be imported or provisioned
 * unchanged.
 */

interface Panel {
  readonly type: 'stat' | 'table' | 'timeseries' | 'state-timeline';
  readonly title: string;
  /** The width in Grafana's 24-column grid. */
  readonly width: number;
  /** A PromQL query. `$` is replaced with the label selector for the clusters chosen in the dashboard. */
  readonly query: string;
  readonly legend?: string;
  readonly unit?: string;
  /** The value that is shown in green. */
  readonly good?: 'zero' | 'one';
}

const PANELS: readonly Panel[] = [
  { type: 'stat', title: 'Clusters', width: 4, query: 'count(max by (cluster) (ichor_cluster_watched$))' },
  { type: 'stat', title: 'Unhealthy clusters', width: 4, query: 'sum(1 - ichor_cluster_healthy$)', good: 'zero' },
  { type: 'stat', title: 'Nodes', width: 4, query: 'count(ichor_node_up$)' },
  { type: 'stat', title: 'Nodes down', width: 4, query: 'sum(1 - ichor_node_up$)', good: 'zero' },
  { type: 'stat', title: 'Nodes with drift', width: 4, query: 'sum(ichor_node_drift$)', good: 'zero' },
  { type: 'stat', title: 'Runs in progress', width: 4, query: 'sum(ichor_run_active$)' },
  {
    type: 'table',
    title: 'Problems',
    width: 12,
    query: 'max by (cluster, problem, node, subject, severity) (ichor_problem$)',
  },
  {
    type: 'state-timeline',
    title: 'Health',
    width: 12,
    query: 'min by (cluster) (ichor_cluster_healthy$)',
    good: 'one',
  },
  { type: 'timeseries', title: 'Ready nodes', width: 8, query: 'sum by (cluster) (ichor_node_ready$)' },
  {
    type: 'timeseries',
    title: 'Healthy etcd members',
    width: 8,
    query: 'sum by (cluster) (ichor_etcd_member_healthy$)',
  },
  { type: 'timeseries', title: 'Steps to apply', width: 8, query: 'sum by (cluster) (ichor_plan_steps$)' },
  {
    type: 'table',
    title: 'Nodes by version',
    width: 12,
    query: 'count by (cluster, talos, kubelet) (ichor_node_info$)',
    unit: 'none',
  },
  {
    type: 'table',
    title: 'Certificates: time left',
    width: 12,
    query: 'sort(min by (cluster, certificate) (ichor_certificate_expiry_timestamp_seconds$) - time())',
    unit: 's',
  },
  {
    type: 'timeseries',
    title: 'Age of the newest backup',
    width: 12,
    query: 'time() - max by (cluster) (ichor_backup_timestamp_seconds$)',
    unit: 's',
  },
  {
    type: 'timeseries',
    title: 'Size of the newest backup',
    width: 12,
    query: 'max by (cluster) (ichor_backup_size_bytes$)',
    unit: 'bytes',
  },
  {
    type: 'timeseries',
    title: 'Poll duration',
    width: 12,
    query: 'max by (cluster) (ichor_look_duration_seconds$)',
    unit: 's',
  },
  {
    type: 'timeseries',
    title: 'Failed webhook requests in 10 minutes',
    width: 12,
    query: 'sum by (webhook) (increase(ichor_webhook_requests_total{result="failed"}[10m]))',
    legend: '{{webhook}}',
  },
];

const DATASOURCE = { type: 'prometheus', uid: '${datasource}' };

export function dashboard() {
  let x = 0;
  let y = 0;
  const panels = PANELS.map((panel, index) => {
    const gridPos = { x, y, w: panel.width, h: panel.type === 'stat' ? 4 : 8 };
    x = (x + gridPos.w) % 24;
    if (x === 0) y += gridPos.h;
    return { id: index + 1, gridPos, ...panelOf(panel) };
  });
  const cluster = {
    name: 'cluster',
    type: 'query',
    datasource: DATASOURCE,
    query: 'label_values(ichor_cluster_watched, cluster)',
    refresh: 2,
    sort: 1,
    multi: true,
    includeAll: true,
    allValue: '.+',
    current: { text: 'All', value: '$__all' },
  };

  return {
    uid: 'ichor',
    title: 'Ichor',
    tags: ['ichor', 'talos'],
    schemaVersion: 39,
    refresh: '1m',
    time: { from: 'now-24h', to: 'now' },
    templating: { list: [{ name: 'datasource', type: 'datasource', query: 'prometheus' }, cluster] },
    panels,
  };
}

function panelOf({ type, title, query, legend = '{{cluster}}', unit, good }: Panel) {
  const expr = query.replaceAll('$', () => '{cluster=~"$cluster"}');
  const isInstant = type === 'stat' || type === 'table';
  const [low, high] = good === undefined ? ['text', 'text'] : good === 'zero' ? ['green', 'red'] : ['red', 'green'];
  const steps = [
    { color: low, value: null },
    { color: high, value: 1 },
  ];
  const mappings = [
    { type: 'value', options: { 0: { text: 'unhealthy', color: low }, 1: { text: 'healthy', color: high } } },
  ];

  // A state timeline ignores its value mappings in the colour mode `thresholds`.
  const color = type === 'state-timeline' ? { mode: 'fixed', fixedColor: 'text' } : { mode: 'thresholds' };
  const colours = type === 'timeseries' ? {} : { color, thresholds: { mode: 'absolute', steps } };

  // A table without a unit only lists labels, so its Value column is hidden.
  const hidden = { id: 'organize', options: { excludeByName: { Time: true, Value: unit === undefined } } };
  const format = type === 'table' ? 'table' : 'time_series';

  return {
    type,
    title,
    datasource: DATASOURCE,
    targets: [{ refId: 'A', expr, legendFormat: legend, instant: isInstant, range: !isInstant, format }],
    fieldConfig: { defaults: { unit, ...colours, mappings: good === 'one' ? mappings : undefined }, overrides: [] },
    transformations: type === 'table' ? [hidden] : undefined,
  };
}
