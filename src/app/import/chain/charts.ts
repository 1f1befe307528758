/** The charts that a GitOps tool deploys, and which of them has the CRDs that some values need. */
import { argoCharts } from '../../../addons/git/argo-charts.ts';
import { fluxCharts } from '../../../addons/git/flux-charts.ts';
import { hasUnknownForm, type GitChart, type GitDocument, type GitFiles } from '../../../addons/git/held-chart.ts';
import type { Fields } from '../../../base/record.ts';
import type { ListKind } from '../../../kubernetes/installations.ts';
import { leavesOf } from '../../../spec/lint/values-problem.ts';

export interface DeployedChart extends GitChart {
  readonly name: string;
  readonly tool: 'flux' | 'argocd';
}

export function deployedCharts(documents: readonly GitDocument[], files: GitFiles): readonly DeployedChart[] {
  return [
    ...fluxCharts(documents, files).map((chart) => ({
      ...chart,
      name: chart.name ?? '',
      tool: 'flux' as const,
    })),
    ...argoCharts(documents, files).map((chart) => ({
      ...chart,
      name: chart.name ?? '',
      tool: 'argocd' as const,
    })),
  ].filter(({ name }) => !name.includes('{'));
}

/** Unlike Git, the cluster also has the Applications that templates generate. */
export async function readDeployedCharts(list: ListKind): Promise<readonly DeployedChart[]> {
  const objects = await Promise.all([
    list('helm.toolkit.fluxcd.io', 'helmreleases'),
    list('source.toolkit.fluxcd.io', 'helmrepositories'),
    list('source.toolkit.fluxcd.io', 'ocirepositories'),
    list('argoproj.io', 'applications'),
  ]);
  const documents = objects.flat().map((fields) => ({ file: '', fields }));

  // Without the repository, a chart in one of its folders is of no use to a chain.
  return deployedCharts(documents, new Map()).filter((chart) => !hasUnknownForm(chart));
}

export function chartName({ source }: GitChart): string {
  return source.chart.split('/').at(-1) ?? '';
}

interface CrdNeed {
  /** Matches `DOTTED.KEY=VALUE`. */
  readonly setting: RegExp;
  /** In order of preference. */
  readonly charts: readonly string[];
  /** Without these, the chart renders no CRDs. */
  readonly values?: Fields;
}

const CRD_NEEDS: readonly CrdNeed[] = [
  { setting: /monitor\.(enabled|create)=true$/i, charts: ['prometheus-operator-crds', 'kube-prometheus-stack'] },
  // Its successor `crds.enabled` came only with cert-manager 1.15.
  { setting: /\.method=certmanager$/, charts: ['cert-manager'], values: { installCRDs: true } },
];

export interface CrdSource {
  readonly chart: DeployedChart;
  /** The item of `bootstrap.crds` that needs no look-up in Git. */
  readonly item: Fields;
  /** The dotted keys that need these CRDs. */
  readonly keys: readonly string[];
}

/** Proposes charts; the check of the chain says whether CRDs are missing. `installed` names the charts that the chain has already. */
export function crdSourcesFor(
  values: readonly Fields[],
  charts: readonly DeployedChart[],
  installed: readonly string[] = [],
): readonly CrdSource[] {
  const leaves = values.flatMap((one) => leavesOf(one));
  // The cluster file can name neither a folder of a remote repository, nor a URL with a login.
  const open = charts.filter(
    ({ source, isFolder, unreadable }) =>
      (isFolder ?? unreadable) === undefined && !/:\/\/[^/]*@/.test(source.repository ?? source.chart),
  );

  return CRD_NEEDS.flatMap((need) => {
    const keys = leaves.filter((leaf) => need.setting.test(leaf.join('='))).map(([key]) => key);
    const [chart] = need.charts.flatMap((name) => open.filter((one) => chartName(one) === name));
    if (keys.length === 0 || chart === undefined || need.charts.some((name) => installed.includes(name))) return [];

    const { repository, chart: url } = chart.source;
    const location = repository === undefined ? { chart: url } : { repository };
    const item = {
      name: chartName(chart),
      ...location,
      ...(chart.version !== undefined && { version: chart.version }),
      ...(need.values !== undefined && { values: need.values }),
    };

    return { chart, item, keys };
  });
}
