/** References to secrets in the file: recognised here, resolved by `secrets/`. */
import { dirname, isAbsolute, join } from 'node:path';
import type { SecretReference } from './model.ts';

/** The hint for a plaintext secret in the cluster file. */
export const SECRET_HINT =
  'Write a reference: {env: NAME}, {file: PATH}, {sops: "FILE#KEY"} or {exec: [PROGRAM, …]}. If this file was ever committed, change the secret.';

/** Returns undefined if the value is not a reference. Paths are resolved against the folder of `file`. */
export function parseSecretReference(value: unknown, file: string): SecretReference | undefined {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return undefined;
  const entries = Object.entries(value).filter(([key]) => key !== 'ephemeral');
  const ephemeral = 'ephemeral' in value ? value.ephemeral : false;
  if (typeof ephemeral !== 'boolean') return undefined;
  const reference = parseReferenceTarget(entries, file);
  return reference !== undefined && ephemeral ? { ...reference, isEphemeral: true } : reference;
}

function parseReferenceTarget(
  entries: readonly (readonly [string, unknown])[],
  file: string,
): SecretReference | undefined {
  const [key, content] = entries[0] ?? [];
  if (entries.length !== 1 || key === undefined) return undefined;
  if (key === 'exec') return execReference(content);
  if (typeof content !== 'string' || content === '') return undefined;
  if (key === 'env') return { kind: 'env', name: content };
  if (key === 'file') return { kind: 'file', path: resolveRelativeToFile(file, content) };
  if (key !== 'sops') return undefined;

  const hash = content.lastIndexOf('#');
  return hash <= 0 || hash === content.length - 1
    ? undefined
    : { kind: 'sops', path: resolveRelativeToFile(file, content.slice(0, hash)), key: content.slice(hash + 1) };
}

/** Resolves `path` against the folder of `file`. */
export function resolveRelativeToFile(file: string, path: string): string {
  return isAbsolute(path) ? path : join(dirname(file), path);
}

function execReference(content: unknown): SecretReference | undefined {
  if (!Array.isArray(content) || content.length === 0) return undefined;
  const command = content.filter((part): part is string => typeof part === 'string');
  return command.length === content.length ? { kind: 'exec', command } : undefined;
}
