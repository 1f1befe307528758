/** The HTTP API of an Image Factory (image-factory `docs/api.md`), over an injected fetch. */
import * as z from 'zod';
import { tagOf } from '../../catalog/version.ts';
import { IchorError, messageOf } from '../../base/errors.ts';
import { withDeadline, sleep } from '../../base/system.ts';
import type { Clock } from '../../base/system.ts';
import { schematicId } from '../../talos/schematic/schematic.ts';
import type { Schematic } from '../../talos/schematic/schematic.ts';
import { responseError, request, transportError } from '../http.ts';
import type { Fetch } from '../http.ts';
import type { ImageFactory, OfficialExtension, OfficialOverlay, SubmittedSchematic } from './port.ts';
import { NETWORK_LIMITS_MS } from '../../base/network-policy.ts';

export interface FactoryClientOptions {
  readonly base: string;
  readonly fetch: Fetch;
  readonly clock: Clock;
  /** Timeout per request with all its attempts, except downloads. Default: 100 seconds. */
  readonly timeoutMs?: number;
}

const submitted = z.object({ id: z.string().regex(/^[0-9a-f]{64}$/) });
const versionList = z.array(z.string());
const extensionList = z.array(
  z.object({
    name: z.string(),
    ref: z.string(),
    digest: z.string(),
    author: z.string().optional(),
    description: z.string().optional(),
  }),
);
const overlayList = z.array(z.object({ name: z.string(), image: z.string(), ref: z.string(), digest: z.string() }));

export function createFactoryClient(options: FactoryClientOptions): ImageFactory {
  const base = options.base.replace(/\/+$/, '');
  const call: Call = (path, init, signal) => callOnce({ ...options, base }, { path, init }, signal);

  return {
    base,
    find: (schematic, signal) => find(call, schematic, signal),
    submit: (schematic, signal) => submit(call, schematic, signal),
    buildInstaller: (reference, signal) => buildInstaller({ ...options, base }, reference, signal),
    read: (id, signal) => read(call, id, signal),
    versions: (signal) => readJson(call, '/versions', versionList, signal),
    extensions: (talos, signal): Promise<readonly OfficialExtension[]> =>
      readJson(call, `/version/${tagOf(talos)}/extensions/official`, extensionList, signal),
    overlays: (talos, signal): Promise<readonly OfficialOverlay[]> =>
      readJson(call, `/version/${tagOf(talos)}/overlays/official`, overlayList, signal),
  };
}

interface FactoryResponse {
  readonly response: Response;
  readonly text: string;
}

type Call = (path: string, init: RequestInit, signal: AbortSignal | undefined) => Promise<FactoryResponse>;

async function callOnce(
  options: FactoryClientOptions,
  { path, init }: { readonly path: string; readonly init: RequestInit },
  signal?: AbortSignal,
): Promise<FactoryResponse> {
  const url = options.base + path;
  using deadline = withDeadline(options.clock, options.timeoutMs ?? 100_000, signal);

  try {
    // A schematic is stored under its hash, so even the POST can be repeated.
    const response = await request(options.fetch, url, { ...init, isRetried: true, signal: deadline.signal });
    return { response, text: await response.text() };
  } catch (reason) {
    throw transportError(reason, url, deadline.signal);
  }
}

async function find(call: Call, schematic: Schematic | string, signal?: AbortSignal): Promise<string | undefined> {
  const { id, idOlder } = schematicId(schematic);
  for (const known of idOlder === undefined ? [id] : [id, idOlder])
    if ((await read(call, known, signal)) !== undefined) return known;
  return undefined;
}

/** A gateway in front of the factory has stopped waiting, but the factory goes on building. 524 is Cloudflare's. */
const GATEWAY_TIMEOUTS = [504, 524];
const BUILD_PAUSE_MS = 10_000;
const INDEX = 'application/vnd.oci.image.index.v1+json, application/vnd.docker.distribution.manifest.list.v2+json';

async function buildInstaller(options: FactoryClientOptions, reference: string, signal?: AbortSignal): Promise<void> {
  const [, repository = '', tag = ''] = /^[^/]+\/(.+):([^:/]+)$/.exec(reference) ?? [];
  const url = `${options.base}/v2/${repository}/manifests/${tag}`;
  using deadline = withDeadline(options.clock, NETWORK_LIMITS_MS.build, signal);
  let subject = url;

  try {
    // No need to follow the redirect: the factory only redirects to its registry once the image exists.
    const init = {
      headers: { accept: INDEX },
      redirect: 'manual',
      headersTimeoutMs: NETWORK_LIMITS_MS.build,
      signal: deadline.signal,
    } as const;
    let response = await options.fetch(url, init);

    while (GATEWAY_TIMEOUTS.includes(response.status)) {
      subject = `${url} (its gateway answers ${response.status})`;
      await response.body?.cancel();
      await sleep(options.clock, BUILD_PAUSE_MS, deadline.signal);
      response = await options.fetch(url, init);
    }

    if (response.status >= 400) throw await responseError(response, reference);

    await response.body?.cancel();
  } catch (reason) {
    throw transportError(reason, subject, deadline.signal);
  }
}

async function submit(call: Call, schematic: Schematic | string, signal?: AbortSignal): Promise<SubmittedSchematic> {
  const known = await find(call, schematic, signal);
  if (known !== undefined) return { id: known, wasKnown: true };

  const { id, idOlder, canonical } = schematicId(schematic);
  const { response, text } = await call(
    '/schematics',
    { method: 'POST', body: canonical, headers: { 'content-type': 'application/yaml' } },
    signal,
  );
  if (response.status !== 201 && response.status !== 200)
    throw await factoryError(response, text, 'the factory rejected the schematic');

  const answer = parse(submitted, text, 'POST /schematics');
  if (answer.id !== id && answer.id !== idOlder) {
    throw new IchorError('failed', `the factory returned the schematic id ${answer.id} instead of ${id}`, {
      hint: 'The factory parses the schematic differently. Compare `ichor image schematic` with what the factory returns for that id.',
    });
  }

  return { id: answer.id, wasKnown: false };
}

async function read(call: Call, id: string, signal?: AbortSignal): Promise<string | undefined> {
  const { response, text } = await call(`/schematics/${id}`, {}, signal);
  if (response.status === 404) return undefined;
  if (response.status !== 200) throw await factoryError(response, text, `schematic ${id}`);
  return text;
}

async function readJson<T>(call: Call, path: string, schema: z.ZodType<T>, signal?: AbortSignal): Promise<T> {
  const { response, text } = await call(path, {}, signal);
  if (response.status !== 200) throw await factoryError(response, text, `GET ${path}`);
  return parse(schema, text, `GET ${path}`);
}

function factoryError(response: Response, text: string, what: string): Promise<IchorError> {
  return responseError(new Response(text, { status: response.status }), what);
}

function parse<T>(schema: z.ZodType<T>, text: string, what: string): T {
  try {
    return schema.parse(JSON.parse(text));
  } catch (reason) {
    throw new IchorError(
      'failed',
      `${what}: the response is not from an Image Factory (${messageOf(reason).slice(0, 120)})`,
      { cause: reason, hint: 'Check the factory URL: it points to a different service.' },
    );
  }
}
