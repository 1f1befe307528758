/**
 * A simulated Image Factory with the parts of the image-factory 1.5 HTTP API that Ichor uses. Schematics, ids, errors and headers follow its
 * source and docs. Images are stand-ins (`assets.ts`), and extensions come from the catalogue.
 */
import { createHash } from 'node:crypto';
import { Hono } from 'hono';
import type { Context } from 'hono';
import { extensionsOf } from '../../catalog/extensions/extensions.ts';
import { qualifiedName } from '../../catalog/extensions/extension.ts';
import { HARDWARE } from '../../catalog/hardware/hardware.ts';
import { commandLine } from '../../catalog/kernel-args/kernel-args.ts';
import { compareVersions, isAtLeastMinor, tagOf } from '../../catalog/version.ts';
import { RELEASES } from '../../catalog/versions.ts';
import { IchorError } from '../../base/errors.ts';
import type { Clock } from '../../base/system.ts';
import { metaKernelArgs } from '../../talos/meta/transport.ts';
import { parseSchematic, schematicId } from '../../talos/schematic/schematic.ts';
import type { Schematic } from '../../talos/schematic/schematic.ts';
import { assetContent } from './assets.ts';
import { applyFault, createFaultPlan } from './faults.ts';
import type { FaultPlan } from './faults.ts';
import { unknownSchematic, buildRefusal, versionRefusal } from './refusals.ts';
import type { FactoryOffer, FactoryRefusal } from './refusals.ts';
import { createInstallerRegistry, parseInstallerPath } from './registry.ts';
import type { InstallerRegistry } from './registry.ts';

export interface SimFactoryOptions {
  readonly clock: Clock;
  /** The Talos versions on offer, with a leading `v`. `every` also accepts future releases. */
  readonly versions?: readonly string[] | 'every';
  /** False for a private factory, which has its own extensions and starts with no schematics. */
  readonly isPublic?: boolean;
  /** How long an image takes to build when it is first requested, measured on the given clock. Defaults to 0. */
  readonly coldBuildMs?: number;
  /** Publishes checksums beside the images. */
  readonly isEnterprise?: boolean;
  /** Compute schematic ids as image-factory 1.4.0 and earlier do. */
  readonly isOlder?: boolean;
}

export interface SimFactory {
  /** The HTTP app. Call `app.request` like `fetch`, or serve it on a socket. */
  readonly app: Hono;
  readonly faults: FaultPlan;
  /** Requests so far, `METHOD /path`. */
  readonly requests: readonly string[];
  /** Looks up a submitted schematic by id. The public factory knows the vanilla schematic from the start. */
  schematic(id: string): Schematic | undefined;
  /** Marks a schematic id as submitted, without supplying the schematic's content. */
  rememberId(id: string): void;
  /** Returns the factory's error if it cannot build this schematic for this Talos version. */
  whyNone(id: string, talos: string): FactoryRefusal | undefined;
}

const PUBLISHED = RELEASES.flatMap(({ patch, latest = patch }) =>
  (compareVersions(latest, patch) > 0 ? [patch, latest] : [latest]).map(tagOf),
);
const DEFAULT_VERSIONS = ['v1.11.6', 'v1.12.11', 'v1.13.8', 'v1.13.9', 'v1.14.0-rc.1', 'v1.14.1', 'v1.14.9', 'v1.15.0'];

interface State {
  readonly options: SimFactoryOptions;
  readonly offer: FactoryOffer;
  readonly schematics: Map<string, { readonly canonical: string; readonly schematic: Schematic }>;
  readonly built: Set<string>;
  readonly faults: FaultPlan;
}

export function createSimFactory(options: SimFactoryOptions): SimFactory {
  const { versions = DEFAULT_VERSIONS, isPublic = true } = options;
  const state: State = {
    options,
    offer: { isPublic, versions: versions === 'every' ? undefined : versions },
    schematics: new Map(),
    built: new Set(),
    faults: createFaultPlan(),
  };
  if (isPublic) storeSchematic(state, 'customization: {}\n');
  const requests: string[] = [];
  const app = new Hono();
  app.use(async (context, next) => {
    requests.push(`${context.req.method} ${context.req.path}`);
    const fault = state.faults.take(context.req.path);
    if (fault === undefined) return next();

    const answer = await applyFault(fault, options.clock, async () => {
      await next();
      return context.res;
    });

    // Hono keeps the previous response unless it is cleared first.
    context.res = undefined;
    context.res = answer;
    return undefined;
  });
  app.post('/schematics', async (context) => submit(state, context));
  app.get('/schematics/:id', (context) => readSchematic(state, context));
  app.get('/versions', (context) => context.json(state.offer.versions ?? PUBLISHED));
  app.get('/version/:version/extensions/official', (context) => listExtensions(state, context));
  app.get('/version/:version/overlays/official', (context) => listOverlays(state, context));
  app.on(['GET', 'HEAD'], '/image/:schematic/:version/:path', (context) => serveImage(state, context));
  app.get('/pxe/:schematic/:version/:path', (context) => servePxe(state, context));
  const registry = createInstallerRegistry();
  app.get('/v2/', (context) => context.json({}));
  app.on(['GET', 'HEAD'], '/v2/*', (context) => serveInstaller(state, registry, context));
  app.get('/healthz', (context) => context.text(''));
  app.notFound((context) => context.text('404 page not found\n', 404));

  return {
    app,
    faults: state.faults,
    requests,
    schematic: (id) => state.schematics.get(id)?.schematic,
    rememberId: (id) => {
      if (!state.schematics.has(id)) state.schematics.set(id, { canonical: '', schematic: {} });
    },
    whyNone: (id, talos) => whyNone(state, id, talos),
  };
}

function whyNone({ schematics, offer }: State, id: string, talos: string): FactoryRefusal | undefined {
  const found = schematics.get(id);
  return found === undefined ? unknownSchematic(id) : buildRefusal(found.schematic, talos, offer);
}

function refuse(context: Context, { status, text }: FactoryRefusal): Response {
  return context.text(`${text}\n`, status);
}

function storeSchematic(state: State, text: string): { readonly id: string; readonly canonical: string } {
  const identity = schematicId(text);
  const isOlder = state.options.isOlder === true && identity.idOlder !== undefined;
  const id = isOlder ? (identity.idOlder ?? identity.id) : identity.id;
  const canonical = isOlder ? (identity.canonicalOlder ?? identity.canonical) : identity.canonical;
  state.schematics.set(id, { canonical, schematic: parseSchematic(text) });
  return { id, canonical };
}

async function submit(state: State, context: Context): Promise<Response> {
  const text = await context.req.text();
  try {
    const { id, canonical } = storeSchematic(state, text);
    return context.json({ id, schematic: canonical }, 201);
  } catch (reason) {
    if (reason instanceof IchorError) return context.text(`error parsing schematic: ${reason.message}\n`, 400);
    throw reason;
  }
}

function readSchematic(state: State, context: Context): Response {
  const found = state.schematics.get(context.req.param('id') ?? '');
  return found === undefined
    ? context.text('schematic not found\n', 404)
    : context.body(found.canonical, 200, { 'content-type': 'application/yaml' });
}

function listExtensions(state: State, context: Context): Response {
  const talos = tagOf(context.req.param('version') ?? '');
  const refusal = versionRefusal(talos, state.offer);
  if (refusal !== undefined) return refuse(context, refusal);

  const list = extensionsOf(talos).map((extension) => ({
    name: qualifiedName(extension),
    ref: `ghcr.io/siderolabs/${extension.name}:${talos}`,
    digest: digestOf(`${extension.name} ${talos}`),
    author: 'Sidero Labs',
    description: extension.purpose,
  }));

  return context.json(list);
}

function listOverlays(state: State, context: Context): Response {
  const talos = tagOf(context.req.param('version') ?? '');
  const refusal = versionRefusal(talos, state.offer);
  if (refusal !== undefined) return refuse(context, refusal);

  const boards = HARDWARE.filter(({ since }) => since === undefined || isAtLeastMinor(talos, since));
  const list = boards.flatMap(({ overlay }) =>
    overlay === undefined
      ? []
      : [{ ...overlay, ref: `ghcr.io/${overlay.image}:${talos}`, digest: digestOf(`${overlay.name} ${talos}`) }],
  );

  return context.json(list);
}

interface AssetRequest {
  readonly id: string;
  readonly schematic: Schematic;
  readonly talos: string;
  readonly file: string;
}

function parseAssetRequest(state: State, context: Context): AssetRequest | Response {
  const talos = tagOf(context.req.param('version') ?? '');
  const id = context.req.param('schematic') ?? '';
  const refusal = whyNone(state, id, talos);
  if (refusal !== undefined) return refuse(context, refusal);
  const schematic = state.schematics.get(id)?.schematic ?? {};
  return { id, schematic, talos, file: context.req.param('path') ?? '' };
}

const CHECKSUM_FILE = /\.(?:sha256|sha512|sigstore\.json)$/;
const IMAGE_FILE = /^(?:kernel-|initramfs-|cmdline-)?[a-z-]*(?:amd64|arm64)/i;

async function serveImage(state: State, context: Context): Promise<Response> {
  const wanted = parseAssetRequest(state, context);
  if (wanted instanceof Response) return wanted;
  if (CHECKSUM_FILE.test(wanted.file))
    return state.options.isEnterprise === true && wanted.file.endsWith('.sha256')
      ? context.text(checksumLine({ ...wanted, file: wanted.file.slice(0, -'.sha256'.length) }))
      : context.text('enterprise license required\n', 402);

  if (!IMAGE_FILE.test(wanted.file)) return context.text(`invalid profile: ${wanted.file}\n`, 400);

  const key = `${wanted.id}/${wanted.talos}/${wanted.file}`;
  if (!state.built.has(key)) {
    const { clock, coldBuildMs = 0 } = state.options;
    if (coldBuildMs > 0) await new Promise<void>((resolve) => void clock.setTimer(coldBuildMs, resolve));
    state.built.add(key);
  }

  return withRange(context, contentOf(wanted));
}

function contentOf(wanted: AssetRequest): Buffer {
  const text = wanted.file.startsWith('cmdline-')
    ? `${pxeKernelArgs(wanted, wanted.file.slice('cmdline-'.length)).join(' ')}\n`
    : undefined;
  return assetContent({
    schematicId: wanted.id,
    talos: wanted.talos,
    file: wanted.file,
    text,
  });
}

/** A checksum line in the enterprise edition's format (siderolabs/image-factory enterprise/checksum). */
function checksumLine(wanted: AssetRequest): string {
  return `${createHash('sha256').update(contentOf(wanted)).digest('hex')}  ${wanted.file}\n`;
}

/** Serves an installer image, which is built when its manifest is requested. Errors are plain text, as on the factory's other routes. */
function serveInstaller(state: State, registry: InstallerRegistry, context: Context): Response {
  const name = parseInstallerPath(context.req.path);
  if (name === undefined) return context.text('404 page not found\n', 404);

  const { schematicId: id, reference } = name;
  const refusal = reference.startsWith('sha256:')
    ? state.schematics.has(id)
      ? undefined
      : unknownSchematic(id)
    : whyNone(state, id, reference);

  return refusal === undefined ? registry.answer(name, context) : refuse(context, refusal);
}

function servePxe(state: State, context: Context): Response {
  const wanted = parseAssetRequest(state, context);
  if (wanted instanceof Response) return wanted;

  const arch = wanted.file.includes('arm64') ? 'arm64' : 'amd64';
  const base = `${new URL(context.req.url).origin}/image/${wanted.id}/${wanted.talos}`;
  const script = [
    '#!ipxe',
    '',
    'imgfree',
    `kernel ${base}/kernel-${arch} ${pxeKernelArgs(wanted, wanted.file).join(' ')}`,
    `initrd ${base}/initramfs-${arch}.xz`,
    'boot',
    '',
  ];

  return context.text(script.join('\n'));
}

/** Builds the kernel arguments for a PXE boot. `profile` has the form `<platform>-<arch>[-secureboot]`. */
function pxeKernelArgs({ schematic, talos }: AssetRequest, profile: string): readonly string[] {
  const match = /^(.+)-(amd64|arm64)(-secureboot)?$/.exec(profile);
  const { extraKernelArgs = [], meta = [] } = schematic.customization ?? {};
  const extra = [...metaKernelArgs(meta, talos), ...extraKernelArgs];

  return commandLine({
    talos,
    platform: match?.[1] ?? 'metal',
    arch: match?.[2] === 'arm64' ? 'arm64' : 'amd64',
    medium: 'pxe',
    secureboot: match?.[3] !== undefined,
    extra,
  });
}

function withRange(context: Context, content: Buffer): Response {
  const etag = `"${createHash('sha256').update(content).digest('hex').slice(0, 32)}"`;
  const headers = { etag, 'accept-ranges': 'bytes', 'content-type': 'application/octet-stream' };
  const body = new Uint8Array(content);
  if (context.req.method === 'HEAD')
    return new Response(null, { headers: { ...headers, 'content-length': String(body.length) } });

  const range = /^bytes=(\d+)-$/.exec(context.req.header('range') ?? '');
  const condition = context.req.header('if-range');
  if (range === null || (condition !== undefined && condition !== etag))
    return new Response(body, { headers: { ...headers, 'content-length': String(body.length) } });

  const start = Number(range[1]);
  if (start >= body.length)
    return new Response(null, { status: 416, headers: { 'content-range': `bytes */${body.length}` } });

  const rest = body.subarray(start);
  return new Response(rest, {
    status: 206,
    headers: {
      ...headers,
      'content-length': String(rest.length),
      'content-range': `bytes ${start}-${body.length - 1}/${body.length}`,
    },
  });
}

function digestOf(text: string): string {
  return `sha256:${createHash('sha256').update(text).digest('hex')}`;
}
