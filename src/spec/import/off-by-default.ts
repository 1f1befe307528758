/**
 * Switches that Talos' generator turns on but that are off when absent (`pointer.SafeDeref` in `v1alpha1_features.go` and
 * `v1alpha1_provider.go`). Old configs lack the newer ones. The import sets them to `false`, because a deletion would find nothing to delete
 * once Talos moves the field to a document.
 */
import { documentOf, type Document } from '../../talos/documents-text.ts';
import { isRecord, valueAt } from '../patch-facts.ts';
import { plainObject } from './machine-configs.ts';
import { matchSettings, legacyField } from '../../talos/settings/setting.ts';

const SWITCHES: readonly string[] = [
  'machine.kubelet.defaultRuntimeSeccompProfileEnabled',
  'machine.kubelet.disableManifestsDirectory',
  'machine.features.rbac',
  'machine.features.stableHostname',
  'machine.features.apidCheckExtKeyUsage',
  'machine.features.diskQuotaSupport',
  'machine.features.kubePrism.enabled',
  'machine.features.hostDNS.enabled',
  'machine.features.hostDNS.forwardKubeDNSToHost',
  'cluster.discovery.enabled',
  'cluster.discovery.registries.kubernetes.disabled',
];

/** True if the value at this v1alpha1 path is equivalent to leaving it unset. */
export function isEquivalentToUnset(path: string, value: unknown): boolean {
  if (!isRecord(value)) return value === false && SWITCHES.includes(path);
  // Elsewhere an empty map may be a setting: `evictionHard: {}`.
  if (!SWITCHES.some((name) => name.startsWith(`${path}.`))) return false;
  if (matchSettings('machine.features.kubePrism').is(legacyField(path))) return value['enabled'] === false;
  return Object.entries(value).every(([key, inner]) => isEquivalentToUnset(`${path}.${key}`, inner));
}

/** Returns the original config, with `false` added for each switch that only the rendered config has. */
export function withSwitchesOff(original: readonly Document[], rendered: readonly Document[]): readonly Document[] {
  const generated = rendered.find(({ kind }) => kind === undefined)?.value;
  return original.map((document) => {
    if (document.kind !== undefined) return document;
    let value: unknown = document.value;
    for (const path of SWITCHES.map((text) => text.split('.')))
      if (valueAt(generated, ...path) !== undefined && valueAt(value, ...path) === undefined)
        value = withValue(value, path);
    return isRecord(value) ? documentOf(plainObject(value)) : document;
  });
}

function withValue(holder: unknown, [key, ...rest]: readonly string[]): unknown {
  if (key === undefined) return false;
  const map = isRecord(holder) ? holder : {};
  return { ...map, [key]: withValue(map[key], rest) };
}
