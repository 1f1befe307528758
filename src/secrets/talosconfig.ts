/**
 * Generates a talosconfig from the bundle, without contacting a node. Also parses talosconfigs, writes them in talosctl's format, and merges
 * them into the user's file.
 */
import { isRecord } from '../base/record.ts';
import { join } from 'node:path';
import { isMap } from 'yaml';
import { IchorError } from '../base/errors.ts';
import { inspectCertificate } from '../pki/inspect.ts';
import { talosIdentity } from './client-identity.ts';
import type { Random } from '../base/system.ts';
import { renderTalosconfig as renderContext } from '../talos/generate/talosconfig.ts';
import type { SecretsBundle } from '../talos/secrets-bundle.ts';
import { decodePem, encodePem } from './bundle.ts';
import { openForMerge, renderMerged } from './merged-yaml.ts';
import { positionOf, readYaml } from './yaml-source.ts';
import { isMlDsa } from '../pki/key-types.ts';
import { readPrivateKey } from '../pki/keys.ts';
import { ML_DSA_TALOS_CA } from './bundle-keys.ts';

/** One context. `ca`, `crt` and `key` are PEM in base64, as in the file. */
export interface TalosContext {
  readonly endpoints: readonly string[];
  readonly nodes?: readonly string[];
  /** `proxy-url`: a URL, or `direct`. Ichor reads this key but never writes it. */
  readonly proxy?: string;
  readonly ca: string;
  readonly crt: string;
  readonly key: string;
}

/** The part of a talosconfig or kubeconfig entry that grants access. */
export type ClientCredential = Omit<TalosContext, 'nodes'>;

export interface Talosconfig {
  readonly context: string;
  readonly contexts: ReadonlyMap<string, TalosContext>;
}

export interface TalosContextOptions {
  readonly now: Date;
  readonly random: Random;
  /** Default `os:admin`. */
  readonly roles?: readonly string[];
  /** The client certificate's lifetime. Defaults to one year. */
  readonly ttlMs?: number;
  readonly endpoints?: readonly string[];
  readonly nodes?: readonly string[];
}

export async function createTalosContext(bundle: SecretsBundle, options: TalosContextOptions): Promise<TalosContext> {
  const client = await talosIdentity(bundle, {
    ...options,
    roles: options.roles ?? ['os:admin'],
  });
  return {
    endpoints: options.endpoints ?? [],
    nodes: options.nodes === undefined || options.nodes.length === 0 ? undefined : options.nodes,
    ca: encodePem(client.caPem),
    crt: encodePem(client.certPem),
    key: encodePem(client.keyPem),
  };
}

/** Exactly the bytes of `talosctl gen config` for a file with only this context. */
export function renderTalosconfig(name: string, context: TalosContext): string {
  const { endpoints, nodes, ca, crt, key } = context;
  const certificate = { crt, key };
  return renderContext({ context: name, endpoints, ca, certificate, nodes }, '1.13');
}

/** Skips contexts that authenticate without certificates. */
export function parseTalosconfig(text: string, file: string): Talosconfig {
  const source = readYaml(text, file);
  const value: unknown = source.document.toJS();
  if (!isRecord(value) || !isRecord(value['contexts'])) {
    throw new IchorError('invalid-input', `${file} is not a talosconfig: it has no contexts`, {
      where: positionOf(source, ['contexts']),
    });
  }

  const contexts = new Map<string, TalosContext>();
  for (const [name, context] of Object.entries(value['contexts'])) {
    const read = isRecord(context) ? readContext(context) : undefined;
    if (read !== undefined) contexts.set(name, read);
  }

  return { context: typeof value['context'] === 'string' ? value['context'] : '', contexts };
}

/** Returns the context, or throws if its key cannot connect to Talos. The failed handshake would only say that a certificate is required. */
export function requireUsableContext(context: TalosContext, file: string): TalosContext {
  if (!isMlDsa(readPrivateKey(decodePem(context.key)))) return context;

  throw new IchorError('invalid-input', `the client key in ${file} ${ML_DSA_TALOS_CA.message}`, {
    hint: ML_DSA_TALOS_CA.hint,
  });
}

export interface MergeOptions {
  readonly file: string;
  readonly name: string;
  /** Whether to make this the current context. It also becomes current if the file has no current context. */
  readonly activate: boolean;
  /** The action to take if the name belongs to a cluster with a different CA. Default `refuse`. */
  readonly onConflict?: 'refuse' | 'rename' | 'replace';
}

export interface Merged {
  readonly text: string;
  /** The name of the context in the file. */
  readonly name: string;
  readonly change: 'added' | 'renewed' | 'replaced';
}

/** A context of the same cluster is renewed in place: its other keys, such as `nodes`, stay. */
export function mergeTalosconfig(existing: string | undefined, context: TalosContext, options: MergeOptions): Merged {
  const document = openForMerge(existing, options.file);
  const present: unknown = document.toJS()?.contexts ?? {};
  if (Array.isArray(present))
    throw new IchorError('invalid-input', `${options.file} is not a talosconfig: it looks like a kubeconfig`, {
      hint: 'Choose another file with --to. To update this file, run `ichor kubeconfig`.',
    });

  const known = (name: string): unknown => (isRecord(present) ? present[name] : undefined);
  const { name, change } = chooseContextName(options, (candidate) => authorityState(known(candidate), context.ca));
  if (change === 'replaced') document.deleteIn(['contexts', name]);
  const fields = {
    endpoints: context.endpoints,
    nodes: context.nodes,
    ca: context.ca,
    crt: context.crt,
    key: context.key,
  };

  if (change === 'renewed') {
    for (const [key, value] of Object.entries(fields)) {
      // Keep the user's existing endpoints if no new ones are given.
      if (value !== undefined && !(Array.isArray(value) && value.length === 0))
        document.setIn(['contexts', name, key], document.createNode(value));
    }
  } else {
    if (document.getIn(['contexts']) == null) document.setIn(['contexts'], document.createNode({}));
    document.setIn(
      ['contexts', name],
      document.createNode(Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined))),
    );
  }

  if (options.activate || typeof document.get('context') !== 'string' || document.get('context') === '')
    setCurrentContext(document, name);
  return { text: renderMerged(document, existing, 4), name, change };
}

/** The talosconfig path, in talosctl's order of precedence: the flag, TALOSCONFIG, TALOS_HOME, the home directory. */
export function talosconfigPath(env: Readonly<Record<string, string | undefined>>, flag?: string): string {
  if (flag !== undefined) return flag;
  if (env['TALOSCONFIG'] !== undefined && env['TALOSCONFIG'] !== '') return env['TALOSCONFIG'];
  if (env['TALOS_HOME'] !== undefined && env['TALOS_HOME'] !== '') return join(env['TALOS_HOME'], 'config');
  return join(requireHome(env), '.talos', 'config');
}

export function requireHome(env: Readonly<Record<string, string | undefined>>): string {
  const home = env['HOME'] ?? env['USERPROFILE'];
  if (home !== undefined && home !== '') return home;
  throw new IchorError('invalid-input', 'the home directory is unknown (HOME is not set)', {
    hint: 'Set HOME, or pass the path with a flag.',
  });
}

export type AuthorityState = 'absent' | 'same' | 'other';

/** Chooses the context name: the requested name, or `name-1`, `name-2` … numbered as talosctl does. */
export function chooseContextName(
  options: MergeOptions,
  stateOf: (name: string) => AuthorityState,
): Pick<Merged, 'name' | 'change'> {
  const { name } = options;
  const state = stateOf(name);
  if (state === 'absent') return { name, change: 'added' };
  if (state === 'same') return { name, change: 'renewed' };
  if (options.onConflict === 'replace') return { name, change: 'replaced' };

  if (options.onConflict === 'rename') {
    for (let number = 1; ; number += 1) {
      const numbered = `${name}-${number}`;
      const found = stateOf(numbered);
      if (found !== 'other') return { name: numbered, change: found === 'same' ? 'renewed' : 'added' };
    }
  }

  throw new IchorError(
    'refused',
    `${options.file} already has "${name}", which belongs to another cluster: its CA is not this cluster's`,
    {
      hint: 'If the CA was rotated, or that cluster is gone, run the command again with --replace. Ichor tries both credentials first. Otherwise choose another file with --to, or rename one of the two contexts.',
    },
  );
}

/** Compares CAs by their keys, so that a renewed CA certificate still identifies the same cluster. */
export function isSameAuthority(left: string, right: string): boolean {
  try {
    return inspectCertificate(left).fingerprint === inspectCertificate(right).fingerprint;
  } catch {
    // Treat an unreadable CA as another cluster's, so that the caller asks before it changes the entry.
    return false;
  }
}

function authorityState(present: unknown, authority: string): AuthorityState {
  if (present === undefined || present === null) return 'absent';
  const ca = isRecord(present) && typeof present['ca'] === 'string' ? present['ca'] : '';
  return isSameAuthority(decodePem(ca), decodePem(authority)) ? 'same' : 'other';
}

function readContext(context: Readonly<Record<string, unknown>>): TalosContext | undefined {
  const { ca, crt, key } = context;
  if (typeof ca !== 'string' || typeof crt !== 'string' || typeof key !== 'string') return undefined;

  const list = (value: unknown): readonly string[] =>
    Array.isArray(value) ? value.filter((item) => typeof item === 'string') : [];

  // `target` is the endpoint of very old files; talosctl still reads it.
  const target = typeof context['target'] === 'string' && context['target'] !== '' ? [context['target']] : [];
  const nodes = list(context['nodes']);

  return {
    endpoints: [...list(context['endpoints']), ...target],
    proxy: typeof context['proxy-url'] === 'string' ? context['proxy-url'] : undefined,
    nodes: nodes.length === 0 ? undefined : nodes,
    ca,
    crt,
    key,
  };
}

/** Sets the current context. A new `context` key goes at the top of the file, where talosctl writes it. */
function setCurrentContext(document: ReturnType<typeof openForMerge>, name: string): void {
  const isNew = !document.has('context');
  document.set('context', name);
  if (isNew && isMap(document.contents)) document.contents.items.unshift(...document.contents.items.splice(-1));
}
