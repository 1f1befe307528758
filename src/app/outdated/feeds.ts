/** Reads a component's published versions from the source that Ichor or the nodes download it from. */
import { parse } from 'yaml';
import * as z from 'zod';
import { IchorError } from '../../base/errors.ts';
import { parseImageReference } from '../../images/bundle/image-reference.ts';
import { openRegistry } from '../../images/bundle/pull.ts';
import { request, type Fetch } from '../../images/http.ts';
import { trimmedIndex } from './helm-index.ts';

export type Feed =
  | { readonly kind: 'factory'; readonly url: string }
  | { readonly kind: 'helm'; readonly url: string; readonly chart: string }
  | { readonly kind: 'registry'; readonly image: string }
  | { readonly kind: 'github'; readonly repository: string; readonly token?: string };

export interface Release {
  readonly version: string;
  /** The supported Kubernetes versions, as a semver range. */
  readonly kubeVersion?: string;
}

const MAX_BYTES = 32 * 2 ** 20;
const MAX_PAGES = 20;

const versionList = z.array(z.string());
const tagList = z.object({ tags: versionList.nullable() });
const gitHubReleases = z.array(z.object({ tag_name: z.string(), prerelease: z.boolean() }));
const helmIndex = z.object({ entries: z.record(z.string(), z.unknown()) });
export const releaseList: z.ZodType<readonly Release[]> = z.array(
  z.object({ version: z.string(), kubeVersion: z.string().optional() }),
);

/** The feed's display name and cache key, without credentials. */
export function feedName(feed: Feed): string {
  if (feed.kind === 'registry') return feed.image;
  if (feed.kind === 'github') return `github.com/${feed.repository}`;
  const place = feed.url.replace(/^\w+:\/\/([^/]*@)?/, '').replace(/\/+$/, '');
  return feed.kind === 'helm' ? `${place}/${feed.chart}` : place;
}

export async function readFeed(feed: Feed, fetch: Fetch): Promise<readonly Release[]> {
  switch (feed.kind) {
    case 'factory': {
      const text = await textOf(await fetchFromBase(fetch, feed.url, 'versions'));
      return decoded(() => versionList.parse(JSON.parse(text))).map((version) => ({ version }));
    }
    case 'helm': {
      const text = await trimmedIndex(bodyOf(await fetchFromBase(fetch, feed.url, 'index.yaml')), feed.chart);
      return decoded(() => releaseList.parse(helmIndex.parse(parseIndex(text)).entries[feed.chart]));
    }
    case 'github':
      return readGitHubReleases(feed.repository, feed.token, fetch);
    case 'registry':
      return readTags(feed.image, fetch);
  }
}

function parseIndex(text: string): unknown {
  // In the failsafe schema a version such as 1.10 stays text.
  return text.trimStart().startsWith('{') ? JSON.parse(text) : parse(text, { schema: 'failsafe', logLevel: 'error' });
}

async function readGitHubReleases(
  repository: string,
  token: string | undefined,
  fetch: Fetch,
): Promise<readonly Release[]> {
  const url = `https://api.github.com/repos/${repository}/releases?per_page=100`;
  const response = await requestWithLogin(fetch, url, token && `Bearer ${token}`);
  const { status, headers } = response;

  // The list is public, so an expired token must not keep it from being read.
  if (status === 401 && token !== undefined) {
    await response.body?.cancel();
    return readGitHubReleases(repository, undefined, fetch);
  }

  if (
    status === 429 ||
    (status === 403 && (headers.get('x-ratelimit-remaining') === '0' || headers.has('retry-after')))
  ) {
    await response.body?.cancel();
    const advice = token === undefined ? 'set GH_TOKEN to a valid token to raise it' : 'try again later';
    throw new IchorError('failed', `GitHub's rate limit is exceeded, so ${advice}`);
  }

  const text = await textOf(response);
  return decoded(() => gitHubReleases.parse(JSON.parse(text))).flatMap(({ tag_name: version, prerelease }) =>
    prerelease ? [] : { version },
  );
}

async function readTags(image: string, fetch: Fetch): Promise<readonly Release[]> {
  const registry = openRegistry(parseImageReference(image), { fetch });
  const pages: string[][] = [];
  let path: string | undefined = `/v2/${registry.repository}/tags/list?n=1000`;

  while (path !== undefined) {
    if (pages.length === MAX_PAGES) throw new IchorError('failed', `it has more than ${MAX_PAGES} pages of tags`);
    const response: Response = await request(registry.fetch, new URL(path, registry.base).href);
    const text = await textOf(response);
    pages.push(decoded(() => tagList.parse(JSON.parse(text))).tags ?? []);
    path = /<([^>]+)>;\s*rel="?next/.exec(response.headers.get('link') ?? '')?.[1];
  }

  return pages.flat().map((version) => ({ version }));
}

/** Fetches a file below `base`. Credentials in the URL never appear in messages. */
function fetchFromBase(fetch: Fetch, base: string, file: string): Promise<Response> {
  const { origin, pathname, username, password } = new URL(base);
  const login = `Basic ${Buffer.from(decodeURIComponent(`${username}:${password}`)).toString('base64')}`;

  return requestWithLogin(
    fetch,
    `${origin}${pathname.replace(/\/+$/, '')}/${file}`,
    username === '' ? undefined : login,
  );
}

/** The login does not follow a redirect to another origin. */
function requestWithLogin(fetch: Fetch, url: string, authorization: string | undefined): Promise<Response> {
  if (authorization === undefined) return request(fetch, url);
  const { origin } = new URL(url);
  return request(
    (hop, init) => fetch(hop, new URL(hop).origin === origin ? { ...init, headers: { authorization } } : init),
    url,
  );
}

async function* bodyOf({ ok, status, body }: Response): AsyncGenerator<Uint8Array> {
  if (!ok) {
    await body?.cancel();
    throw new IchorError('failed', `it answered with HTTP status ${status}`);
  }
  yield* body ?? [];
}

async function textOf(response: Response): Promise<string> {
  const chunks: Uint8Array[] = [];
  let size = 0;

  for await (const chunk of bodyOf(response)) {
    size += chunk.length;
    if (size > MAX_BYTES) throw new IchorError('failed', `its answer exceeds ${MAX_BYTES / 2 ** 20} MiB`);
    chunks.push(chunk);
  }

  return Buffer.concat(chunks).toString('utf8');
}

function decoded<T>(decode: () => T): T {
  try {
    return decode();
  } catch {
    throw new IchorError('failed', 'its response is not a valid version list');
  }
}
