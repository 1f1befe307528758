/** Reads a component's published versions from the source that Ichor or the nodes download it from. */
import { parse } from 'yaml';
import * as z from 'zod';
import { IchorError } from '../../base/errors.ts';
import { parseImageReference } from '../../images/bundle/image-reference.ts';
import { openRegistry } from '../../images/bundle/pull.ts';
import { request, type Fetch } from '../../images/http.ts';

export type Feed =
  | { readonly kind: 'factory'; readonly url: string }
  | { readonly kind: 'helm'; readonly url: string; readonly chart: string }
  | { readonly kind: 'registry'; readonly image: string }
  | { readonly kind: 'github'; readonly repository: string };

export interface Release {
  readonly version: string;
  /** The supported Kubernetes versions, as a semver range. */
  readonly kubeVersion?: string | undefined;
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
      const text = await fetchFromBase(fetch, feed.url, 'versions');
      return decoded(() => versionList.parse(JSON.parse(text))).map((version) => ({ version }));
    }
    case 'helm': {
      const text = await fetchFromBase(fetch, feed.url, 'index.yaml');
      // In the failsafe schema a version such as 1.10 stays text.
      return decoded(() =>
        releaseList.parse(helmIndex.parse(parse(text, { schema: 'failsafe', logLevel: 'error' })).entries[feed.chart]),
      );
    }
    case 'github': {
      const text = await textOf(
        await request(fetch, `https://api.github.com/repos/${feed.repository}/releases?per_page=100`),
      );
      return decoded(() => gitHubReleases.parse(JSON.parse(text))).flatMap(({ tag_name: version, prerelease }) =>
        prerelease ? [] : { version },
      );
    }
    case 'registry':
      return readTags(feed.image, fetch);
  }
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

/** Fetches a file below `base`. Credentials in the URL are sent only to that origin, and never appear in messages. */
async function fetchFromBase(fetch: Fetch, base: string, file: string): Promise<string> {
  const { origin, pathname, username, password } = new URL(base);
  const headers = {
    authorization: `Basic ${Buffer.from(decodeURIComponent(`${username}:${password}`)).toString('base64')}`,
  };
  const withLogin: Fetch = (url, init) =>
    fetch(url, username !== '' && new URL(url).origin === origin ? { ...init, headers } : init);
  return textOf(await request(withLogin, `${origin}${pathname.replace(/\/+$/, '')}/${file}`));
}

async function textOf({ ok, status, body }: Response): Promise<string> {
  if (!ok) {
    await body?.cancel();
    throw new IchorError('failed', `it answered with HTTP status ${status}`);
  }
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of body ?? []) {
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
