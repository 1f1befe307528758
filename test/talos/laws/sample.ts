/** A setting as public repositories have it, in two versions. */
import type { Lab } from '../lab/lab.ts';

export interface Sample {
  readonly name: string;
  /** The patch that adds the setting, and the one that changes it. */
  readonly added: object;
  readonly changed: object;
  /** The keys of a snapshot that the setting affects. A sample that affects none fails the scenario. */
  readonly shows: RegExp;
  /** How a run names the setting when it announces what stays. Without it, nothing may stay. */
  readonly says?: RegExp;
  /** The keys that such an announcement covers, if not all. */
  readonly covers?: RegExp;
  /** Talos 1.13 lacks the document, or needs a reboot for the setting. */
  readonly needs114?: true;
  /** Its removal needs a reboot, so it goes back to `added` where the other samples are removed. */
  readonly isKept?: true;
  /** A patch that `use` needs, and that the node has throughout. */
  readonly prerequisite?: object;
  /** Makes a program read the setting, and says what came of it. Each snapshot does so, and thus the program has read it before each edit. */
  readonly use?: (lab: Lab, node: string) => Promise<string>;
}

/** `patch` makes both versions. */
export function sample<Value>(
  name: string,
  shows: RegExp,
  patch: (value: Value) => object,
  [added, changed]: readonly [Value, Value],
): Sample {
  return { name, shows, added: patch(added), changed: patch(changed) };
}

export function document(kind: string, fields: object): object {
  return { apiVersion: 'v1alpha1', kind, ...fields };
}

/** `also` matches further keys that follow from the value. */
export function sysctl(key: string, values: readonly [string, string], also?: RegExp): Sample {
  return kernelValue('sysctls', key, values, also);
}

export function sysfs(key: string, values: readonly [string, string], also?: RegExp): Sample {
  return kernelValue('sysfs', key, values, also);
}

function kernelValue(field: string, key: string, values: readonly [string, string], also?: RegExp): Sample {
  // A dot also matches the slash of the file's path.
  const shows = new RegExp([`[./]${key}($|\\.)`, ...(also ? [also.source] : [])].join('|'));
  const own = sample(key, shows, (value) => ({ machine: { [field]: { [key]: value } } }), values);
  return { ...own, says: new RegExp(key) };
}
