/**
 * References to secrets outside of the cluster file: `env`, `file`, `sops`, `exec`. Each is resolved once a run; messages name the
 * reference, never its value.
 */
import { secretCommandFailure } from '../base/program.ts';
import { onceFor } from '../base/once.ts';
import { isAbsolute, join } from 'node:path';
import { IchorError, messageOf } from '../base/errors.ts';
import type { SecretReference } from '../spec/model.ts';
import type { Identities } from './identities.ts';
import { readSopsValue } from './sops/edit.ts';
import { openSops, type OpenedSops } from './sops/file.ts';
import type { Redactor } from './redact.ts';
import {
  barePassword,
  MAX_SECRET_BYTES,
  parseCredential,
  refuseLarger,
  type CredentialKind,
} from '../base/credential.ts';

export interface SecretResolverOptions {
  /** The cluster file's folder. Paths in references are relative to it. */
  readonly folder: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Undefined when there is no such file. */
  readonly readFile: (path: string) => Promise<string | undefined>;
  /** Standard output of the command; rejects when it fails. */
  readonly exec: (command: readonly string[]) => Promise<string>;
  readonly identities: () => Promise<Identities>;
}

export interface SecretResolver {
  resolve(reference: SecretReference): Promise<string>;
}

/** The redactor learns each value before the caller gets it. */
export function createSecretResolver(
  options: SecretResolverOptions,
  redactor: Pick<Redactor, 'add' | 'addPrecaution'>,
  isPrecaution: (reference: SecretReference) => boolean = () => false,
): SecretResolver {
  const resolved = new Map<string, Promise<string>>();
  const opened = new Map<string, Promise<OpenedSops>>();
  const open = (path: string): Promise<OpenedSops> => onceFor(opened, path, () => openReferenced(path, options));
  const read = async (reference: SecretReference): Promise<string> => {
    const value = await readReference(reference, options, open);
    if (value.trim() === '') {
      throw new IchorError('secret-unavailable', `the secret ${describeReference(reference)} is empty`, {
        hint: 'Ichor does not accept empty secrets. Set a value, or remove the reference.',
      });
    }

    refuseLarger(MAX_SECRET_BYTES, value, `the secret ${describeReference(reference)}`);
    if (isPrecaution(reference)) redactor.addPrecaution(value);
    else redactor.add([...new Set([value, barePassword(value)])]);

    return value;
  };

  return {
    resolve: (reference) => onceFor(resolved, JSON.stringify(reference), () => read(reference)),
  };
}

/** Resolves a reference to a token, password or key, and returns the value to send. */
export async function resolveCredential(
  resolver: SecretResolver,
  kind: CredentialKind,
  reference: SecretReference,
): Promise<string> {
  return parseCredential(kind, await resolver.resolve(reference), `the secret ${describeReference(reference)}`);
}

/** Formats a reference as it is written in the cluster file. */
export function describeReference(reference: SecretReference): string {
  switch (reference.kind) {
    case 'env':
      return `{ env: ${reference.name} }`;
    case 'file':
      return `{ file: ${reference.path} }`;
    case 'sops':
      return `{ sops: ${reference.path}#${reference.key} }`;
    case 'exec':
      return `{ exec: [${reference.command[0] ?? ''}, …] }`;
  }
}

export interface Unresolved {
  /** For example `${TAILSCALE_AUTHKEY}`. */
  readonly text: string;
  readonly line: number;
  readonly column: number;
}

/**
 * Finds unsubstituted `${NAME}` placeholders, which would reach a machine as literal text (a quoted heredoc caused this on a real cluster).
 * Positions count from 1.
 */
export function findUnresolved(text: string): readonly Unresolved[] {
  const found: Unresolved[] = [];
  for (const [index, line] of text.split('\n').entries()) {
    for (const match of line.matchAll(/(?<!\$)\$\{[A-Za-z_][^}\n]*\}/g)) {
      found.push({ text: match[0], line: index + 1, column: match.index + 1 });
    }
  }

  return found;
}

async function readReference(
  reference: SecretReference,
  options: SecretResolverOptions,
  open: (path: string) => Promise<OpenedSops>,
): Promise<string> {
  const unavailable = (why: string, hint: string): IchorError =>
    new IchorError('secret-unavailable', `the secret ${describeReference(reference)} cannot be read: ${why}`, { hint });
  switch (reference.kind) {
    case 'env': {
      const value = options.env[reference.name];
      if (value === undefined)
        throw unavailable('the variable is not set', `Set the variable for this run: ${reference.name}=… ichor …`);
      return value;
    }
    case 'file': {
      const text = await options.readFile(pathOf(reference.path, options));
      if (text === undefined) throw unavailable('there is no such file', 'Paths are relative to the cluster file.');
      return withoutLineEnd(text);
    }
    case 'sops': {
      const file = await open(reference.path);
      // Keys may have dots themselves: `machine.sysctls.net.core.somaxconn`.
      const path = file.values.find(({ leaf }) => leaf.path.join('.') === reference.key)?.leaf.path;
      const value = path === undefined ? undefined : readSopsValue(file, path);
      if (value !== undefined) return value;

      const keys = [...new Set(file.values.map(({ leaf }) => leaf.path.join('.')))];
      throw unavailable(
        'the file has no single value under that key',
        `The file has: ${keys.slice(0, 20).join(', ')}.`,
      );
    }
    case 'exec': {
      try {
        return withoutLineEnd(await options.exec(reference.command));
      } catch (reason) {
        const why = secretCommandFailure(reason);
        throw unavailable(why, 'Run that command by hand to see why. Its output is not shown here.');
      }
    }
  }
}

async function openReferenced(path: string, options: SecretResolverOptions): Promise<OpenedSops> {
  const text = await options.readFile(pathOf(path, options));
  if (text === undefined) {
    throw new IchorError('secret-unavailable', `the secrets file ${path} does not exist`, {
      hint: 'Paths are relative to the cluster file.',
    });
  }

  try {
    return await openSops(text, path, await options.identities());
  } catch (cause) {
    if (cause instanceof IchorError) throw cause;
    throw new IchorError('secret-unavailable', `${path} cannot be opened: ${messageOf(cause)}`, { cause });
  }
}

function pathOf(path: string, options: SecretResolverOptions): string {
  return isAbsolute(path) ? path : join(options.folder, path);
}

/** Strips the trailing newline that editors and `echo` add. */
function withoutLineEnd(text: string): string {
  return text.replace(/\r?\n$/, '');
}
