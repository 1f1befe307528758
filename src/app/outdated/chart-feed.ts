/** Asks a chart's server for its versions, without Helm. */
import type { ChartSource } from '../../addons/recipe.ts';
import { parseImageReference } from '../../images/bundle/image-reference.ts';
import { openRegistry } from '../../images/bundle/pull.ts';
import { request, type Fetch } from '../../images/http.ts';
import { readFeed, type Feed } from './feeds.ts';

type Chart = Pick<ChartSource, 'chart' | 'repository'>;

export function chartFeed({ chart, repository }: Chart): Feed | undefined {
  if (repository !== undefined) return { kind: 'helm', url: repository, chart };
  return chart.startsWith('oci://') ? { kind: 'registry', image: chart.slice('oci://'.length) } : undefined;
}

/** True only if the server has the chart, but not this exact version. Rejects if it gives no list. */
export async function lacksChartVersion(chart: Chart, version: string, fetch: Fetch): Promise<boolean> {
  const feed = chartFeed(chart);
  if (feed === undefined || !/^v?\d+\.\d+\.\d+(?:-[\w.-]+)?$/.test(version)) return false;
  const listed = (await readFeed(feed, fetch)).map((release) => comparable(release.version));
  if (listed.length === 0 || listed.includes(comparable(version))) return false;
  return feed.kind !== 'registry' || lacksTag(feed.image, version, fetch);
}

/** Helm ignores a leading `v` and build metadata, which follows `_` in a tag. It reads 1.2 as 1.2.0. */
function comparable(version: string): string {
  return version.replaceAll(/^v|[+_].*/g, '').replace(/^\d+\.\d+$/, '$&.0');
}

/** A pull-through cache may list only the tags that it has served before. */
async function lacksTag(image: string, tag: string, fetch: Fetch): Promise<boolean> {
  const registry = openRegistry(parseImageReference(image), { fetch });
  const { href } = new URL(`/v2/${registry.repository}/manifests/${tag}`, registry.base);
  const response = await request(registry.fetch, href, {
    headers: { accept: 'application/vnd.oci.image.manifest.v1+json' },
  });
  await response.body?.cancel();

  return response.status === 404;
}
