/** The keys `chart` and `repository`, which make Ichor fetch an add-on's Helm chart from a mirror. */
import { resolveRelativeToFile } from './secret-reference.ts';

export interface ChartMirror {
  /** The chart's name in the Helm repository, its URL, or a local path. */
  readonly chart?: string;
  readonly repository?: string;
}

export interface ChartLocation extends ChartMirror {
  readonly chart: string;
}

/** Reads `chart` and `repository`. A path is relative to `file`. Returns undefined if neither key is set. */
export function mirrorOf(
  { chart, repository }: { readonly chart?: unknown; readonly repository?: unknown },
  file: string,
): ChartMirror | undefined {
  if (chart === undefined && repository === undefined) return undefined;
  return {
    ...(typeof chart === 'string' && { chart: resolveChartPath(file, chart) }),
    ...(typeof repository === 'string' && { repository }),
  };
}

/** Resolves the path of a chart. A resolved path always contains a slash, so that it cannot be mistaken for a chart name. */
export function resolveChartPath(file: string, chart: string): string {
  if (!isPath(chart) && !chart.startsWith('.')) return chart;
  const path = resolveRelativeToFile(file, chart);
  return path.includes('/') ? path : `./${path}`;
}

/** Returns where Helm gets a chart. Helm's `--repo` does not accept an OCI registry, so the registry goes into the chart's URL. */
export function locateChart(published: ChartLocation, mirror: ChartMirror = {}): ChartLocation {
  const { chart = published.chart, repository = published.repository } = mirror;
  if (chart.includes('/')) return { chart };
  if (repository?.startsWith('oci://') === true) return { chart: `${repository.replace(/\/+$/, '')}/${chart}` };
  return { chart, ...(repository !== undefined && { repository }) };
}

/** A value without a slash is a chart name, not a path. */
export function isPath(chart: string): boolean {
  return chart.includes('/') && !chart.includes('://');
}
