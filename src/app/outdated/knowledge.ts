/** Gets each component's releases from its feed, falling back to the cache and then to Ichor's built-in tables. */
import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import { messageOf } from '../../base/errors.ts';
import { wallClock, withDeadline } from '../../base/system.ts';
import { readTextFile } from '../../base/text-file.ts';
import { replaceFile } from '../../base/written-file.ts';
import { RELEASES_READ_ON } from '../../catalog/releases.ts';
import { rootCauseMessage } from '../../images/http.ts';
import { sayWarning, type Host } from '../environment/host.ts';
import type { Environment } from '../environment/environment.ts';
import type { Component } from './components.ts';
import { feedName, readFeed, releaseList, type Feed, type Release } from './feeds.ts';
import type { FindChartLogin } from '../../addons/helm/login.ts';

export interface ReleaseProvenance {
  readonly from: 'live' | 'cache' | 'built-in';
  /** When the release list was fetched, in ISO 8601 format. */
  readonly asOf: string;
  readonly source?: string;
  /** Why the source was not read. */
  readonly failure?: string;
}

export interface KnownComponent extends Component {
  readonly knowledge: ReleaseProvenance;
}

const DEADLINE_MS = 60_000;

const cacheFile = z.object({
  v: z.literal(1),
  feeds: z.record(z.string(), z.object({ asOf: z.iso.datetime(), releases: releaseList })),
});
type Cache = Map<string, { readonly asOf: string; readonly releases: readonly Release[] }>;

/** Replaces each component's built-in releases by the published ones. A feed that fails does not fail the others. */
export async function withPublishedReleases(
  host: Host,
  environment: Environment,
  components: readonly Component[],
  { isLookedUp, findLogin }: { readonly isLookedUp: (name: string) => boolean; readonly findLogin: FindChartLogin },
): Promise<readonly KnownComponent[]> {
  const path = cachePath(environment);
  const cache = readCache(path);
  const feeds = new Map(
    components.flatMap(({ name, feed }) =>
      feed === undefined || !isLookedUp(name) ? [] : [[feedName(feed), feed] as const],
    ),
  );
  const failures = new Map<string, string>();
  const now = new Date(environment.clock.now()).toISOString();
  await Promise.all(
    [...feeds].map(([name, feed]) =>
      fetchReleases(host, environment, feed, findLogin).then(
        (releases) => cache.set(name, { asOf: now, releases }),
        (reason: unknown) => failures.set(name, rootCauseMessage(reason)),
      ),
    ),
  );
  host.signal.throwIfAborted();

  if (failures.size < feeds.size)
    await writeCache(path, cache).catch((reason: unknown) =>
      sayWarning(host, `the versions were not saved for offline use: ${messageOf(reason)}`),
    );

  return withReleasesOf(components, cache, { asked: new Set(feeds.keys()), failures });
}

/** Like `withPublishedReleases`, but asks no feed: it knows what the last lookup has left, and Ichor's built-in tables. */
export function withKnownReleases(
  environment: Pick<Environment, 'imageFolder'>,
  components: readonly Component[],
): readonly KnownComponent[] {
  return withReleasesOf(components, readCache(cachePath(environment)), { asked: new Set(), failures: new Map() });
}

function cachePath({ imageFolder }: Pick<Environment, 'imageFolder'>): string {
  return join(dirname(imageFolder), 'releases.json');
}

function withReleasesOf(
  components: readonly Component[],
  cache: Cache,
  { asked, failures }: { readonly asked: ReadonlySet<string>; readonly failures: ReadonlyMap<string, string> },
): readonly KnownComponent[] {
  return components.map((component): KnownComponent => {
    const source = component.feed === undefined ? '' : feedName(component.feed);
    const answer = cache.get(source);
    const failure = failures.get(source);
    const origin = { source: source !== '' ? source : undefined, failure };
    const isLive = asked.has(source) && failure === undefined;

    // After an Ichor update, the built-in tables may be newer than the cache.
    if (answer === undefined || (!isLive && answer.asOf < RELEASES_READ_ON && component.releases.length > 0))
      return { ...component, knowledge: { from: 'built-in', asOf: RELEASES_READ_ON, ...origin } };

    return {
      ...component,
      releases: answer.releases,
      knowledge: { from: isLive ? 'live' : 'cache', asOf: answer.asOf, ...origin },
    };
  });
}

async function withCredentials({ env, redactor }: Host, feed: Feed, findLogin: FindChartLogin): Promise<Feed> {
  if (feed.kind === 'helm') return { ...feed, url: await withLogin(feed.url, findLogin) };

  // In the CI of Forgejo or GitHub Enterprise, GITHUB_TOKEN belongs to that server.
  const isOtherForge = (env['GITHUB_SERVER_URL'] ?? 'https://github.com') !== 'https://github.com';
  const token = env['GH_TOKEN'] || (isOtherForge ? undefined : env['GITHUB_TOKEN']);
  if (feed.kind !== 'github' || !token) return feed;

  redactor.add([token]);
  return { ...feed, token };
}

async function withLogin(address: string, findLogin: FindChartLogin): Promise<string> {
  const url = new URL(address);
  const login = await findLogin(url.host);
  if (login === undefined) return address;
  url.username = encodeURIComponent(login.username);
  url.password = encodeURIComponent(login.password);
  return url.href;
}

async function fetchReleases(
  host: Host,
  { fetchImages, simulated }: Environment,
  feed: Feed,
  findLogin: FindChartLogin,
): Promise<readonly Release[]> {
  if (fetchImages === undefined || (simulated !== undefined && feed.kind !== 'factory'))
    throw new Error('a simulation does not query the internet');

  const opened = await withCredentials(host, feed, findLogin);
  using deadline = withDeadline(wallClock, DEADLINE_MS, host.signal);

  return await readFeed(opened, (url, init) => fetchImages(url, { ...init, signal: deadline.signal }));
}

/** The cache counts as empty if it is missing, damaged or in a newer format. */
function readCache(path: string): Cache {
  try {
    return new Map(Object.entries(cacheFile.parse(JSON.parse(readTextFile(path))).feeds));
  } catch {
    return new Map();
  }
}

async function writeCache(path: string, cache: Cache): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  await replaceFile(path, JSON.stringify({ v: 1, feeds: Object.fromEntries(cache) }));
}
