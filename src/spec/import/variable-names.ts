/** Names the variable that stands for a value of an imported patch. */
import { environmentVariableOf, type PatchValue } from './patch-values.ts';

/** Keys that are too generic to name a value. */
const GENERIC_KEYS = new Set(
  'machine cluster network interfaces wireguard vip registries config auth tls clientIdentity systemDiskEncryption encryption keys static peers providers resources issuer'.split(
    ' ',
  ),
);

/** Begins the name of a value that is encrypted only because the record of variables could not be read. */
export const UNVERIFIED_PREFIX = 'UNVERIFIED_';

/** An environment variable keeps its name. Any other value is named after its key and its nearest named parent: `WG0_PRIVATE_KEY`, `UPSMON_CONF_CONTENT`. */
export function variableNameFor(value: PatchValue): string {
  const variable = environmentVariableOf(value);
  if (variable !== undefined) return toVariableName([variable.name]);

  return toVariableName([ownerOf(value), value.keys.at(-1) ?? '']);
}

function ownerOf({ keys, parents }: PatchValue): string {
  // The pointer of a JSON patch has keys without a map.
  const offset = keys.length - parents.length;

  for (let depth = keys.length - 1; depth >= 0; depth -= 1) {
    const parent = parents[depth - offset] ?? {};
    // A name that is made from the value itself would give it away.
    const file = ['path', 'mountPath'].includes(keys[depth] ?? '')
      ? undefined
      : (parent['path'] ?? parent['mountPath']);
    const name = parent['interface'] ?? parent['name'] ?? (typeof file === 'string' ? fileName(file) : file);
    const key = keys[depth - 1] ?? parent['kind'];

    if (typeof name === 'string' && keys[depth] !== 'name') return name;
    if (typeof key === 'string' && !GENERIC_KEYS.has(key)) return key.replace(/Config$/, '');
  }

  return '';
}

/** Leaves out a number that only orders the files of a folder. */
function fileName(file: string): string {
  return file.slice(file.lastIndexOf('/') + 1).replace(/^\d+-/, '');
}

export function toVariableName(words: readonly string[]): string {
  const name = words
    .filter((word) => word !== '')
    .join('_')
    .replaceAll(/([a-z0-9])([A-Z])/g, '$1_$2')
    .replaceAll(/\W+/g, '_')
    .replaceAll(/^_+|_+$/g, '')
    .toUpperCase();

  return /^[A-Z_]/.test(name) ? name : `SECRET_${name}`;
}
