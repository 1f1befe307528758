/**
 * Completes the chain of a repository whose FluxInstance is a plain manifest. A release of the chain is a chart, and the chart flux-instance
 * has the same settings under `instance`. Git takes the object over at the first sync.
 */
import { nameOf, isOfGroup, type GitDocument } from '../../../addons/git/held-chart.ts';
import { fieldsOf } from '../../../base/record.ts';
import type { ImportNote } from '../../../spec/import/note.ts';
import { chartName, type DeployedChart } from './charts.ts';
import { nearest } from './clone.ts';
import { deployedChart, releaseItem, type Found, type Links } from './links.ts';

const CHART = 'oci://ghcr.io/controlplaneio-fluxcd/charts/flux-instance';

/** Unchanged if the chain brings a GitOps tool already. `notes` gets what the user must know. */
export function withFluxInstance(
  links: Links,
  found: Found,
  documents: readonly GitDocument[],
  notes: ImportNote[],
): Links {
  const all = documents.filter(
    (one) => isOfGroup(one, 'fluxcd.controlplane.io', 'FluxInstance') && !one.file.includes('templates/'),
  );
  const whole = all.filter(({ fields }) => 'distribution' in fieldsOf(fields['spec']));
  const [instance] = nearest(whole, ({ file }) => file, found.near);
  const runsOther = found.addons !== undefined && found.addons.gitops?.['flux'] === undefined;
  if (instance === undefined || runsOther || links.roles.some((role) => role === 'flux' || role === 'argocd'))
    return links;

  const what = `the FluxInstance in ${instance.file}`;
  const operator = deployedChart(found, (chart) => chartName(chart) === 'flux-operator');
  const hasOperator = links.names.includes('flux-operator');
  const values = { instance: fieldsOf(instance.fields['spec']) };
  const isOpen = /\$\{/.test(JSON.stringify(values));
  if (isOpen || (operator === undefined && !hasOperator)) {
    const why = isOpen ? 'it has variables' : 'Git has no release of flux-operator';
    const reason = `${why}. List the charts flux-operator and flux-instance under \`bootstrap.releases\`, with its \`spec\` as the value \`instance\``;
    notes.push({ kind: 'lost', place: 'bootstrap', what, reason });
    return links;
  }

  const reason =
    'the release flux-instance has a copy of its settings, which only starts a new cluster. Keep its `sync` up to date';
  notes.push({ kind: 'check', place: 'bootstrap', what, reason });
  const namespace = nameOf(instance).namespace ?? operator?.source.namespace ?? 'flux-system';
  const chart: DeployedChart = {
    name: 'flux-instance',
    tool: 'flux',
    place: what,
    file: instance.file,
    unknown: [],
    source: { kind: 'chart', chart: CHART, release: 'flux-instance', namespace, values },
  };

  // The two charts are released together.
  const item = {
    name: chart.name,
    namespace,
    chart: CHART,
    ...(operator?.version !== undefined && { version: operator?.version }),
    values,
  };
  const added = hasOperator || operator === undefined ? [] : [operator];

  return {
    ...links,
    releases: [...links.releases, ...added.map(releaseItem), item],
    namespaces: [...links.namespaces, ...added.map(({ source }) => source.namespace), namespace],
    roles: [...links.roles, 'flux'],
    charts: [...links.charts, ...added, chart],
  };
}
