/** Some talhelper keys use Talos' Go types (v3.1.16, `pkg/config/config.go`). talhelper ignores any nested key that those types lack. */
import { NEWEST } from '../../../catalog/versions.ts';
import { documentTable } from '../../../talos/documents/tables.ts';
import { unknownKeys } from '../../../talos/documents/unknown-keys.ts';
import { parseDocuments } from '../../../talos/yaml/parse.ts';
import { isRecord } from '../../patch-facts.ts';
import type { PlainMap } from '../plain-yaml.ts';
import { patchText } from './made.ts';

type Path = readonly (string | number)[];

const TYPES: Readonly<Record<string, string>> = {
  networkInterfaces: 'v1alpha1.Device',
  machineDisks: 'v1alpha1.MachineDisk',
  kernelModules: 'v1alpha1.KernelModuleConfig',
  installDiskSelector: 'v1alpha1.InstallDiskSelector',
  cniConfig: 'v1alpha1.CNIConfig',
};

/** The paths of keys that Talos' types lack, such as `['networkInterfaces', 0, 'routes', 0, 'interface']`. */
export function foreignFields(map: PlainMap): readonly Path[] {
  return Object.entries(TYPES).flatMap(([key, type]) => {
    const value = map[key];
    const items = Array.isArray(value)
      ? value.map((item, index) => [item, [key, index]] as const)
      : [[value, [key]] as const];

    return items.flatMap(([item, path]) =>
      isRecord(item) ? unknownKeyPaths(item, type).map((inner) => [...path, ...inner]) : [],
    );
  });
}

function unknownKeyPaths(value: PlainMap, type: string): readonly Path[] {
  const [node] = parseDocuments(patchText(value), NEWEST.minor);
  return node === undefined ? [] : unknownKeys(documentTable(NEWEST.minor), type, node).map(({ path }) => path);
}

export function withoutField(value: unknown, [first, ...rest]: Path): unknown {
  if (Array.isArray(value)) return value.map((item, index) => (index === first ? withoutField(item, rest) : item));
  if (!isRecord(value)) return value;

  const entries = Object.entries(value);
  return Object.fromEntries(
    rest.length === 0
      ? entries.filter(([key]) => key !== first)
      : entries.map(([key, inner]) => [key, key === first ? withoutField(inner, rest) : inner]),
  );
}
