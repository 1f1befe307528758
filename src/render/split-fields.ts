/** Keeps the conversion to the documents of Talos 1.14 independent of how a legacy field is divided among patches. */
import { isMap, isNode, isScalar, isSeq, parseAllDocuments, YAMLMap, type Document } from 'yaml';
import { scalarsAsWritten } from '../base/yaml-text.ts';
import type { Patch } from '../spec/model.ts';
import { patchedValues, type PatchedValue } from '../spec/patched.ts';
import { withAliasesWrittenOut } from './written-out-aliases.ts';
import { manifestName } from '../talos/migrate/rules-cluster.ts';

/** Keys of one map that convert rightly only together: `kubePrism: { enabled: true }` alone would reset the port of an earlier patch. */
interface CompoundField {
  readonly parent: readonly string[];
  readonly keys: RegExp;
  /** If given, only values of the same name affect each other. */
  readonly nameOf?: (text: string) => string;
}

const COMPOUND_FIELDS: readonly CompoundField[] = [
  { parent: ['machine', 'features'], keys: /^kubePrism$/ },
  { parent: ['machine', 'features'], keys: /^hostDNS$/ },
  { parent: ['machine', 'features'], keys: /^kubernetesTalosAPIAccess$/ },
  { parent: ['cluster'], keys: /^discovery$/ },
  { parent: ['cluster'], keys: /^allowSchedulingOnControlPlanes$/ },
  { parent: ['cluster', 'network'], keys: /^cni$/ },
  { parent: ['cluster', 'apiServer', 'extraArgs'], keys: /^(oidc-.*|anonymous-auth)$/ },
  { parent: ['cluster'], keys: /^extraManifests$/, nameOf: manifestName },
];

/** Merges each compound field as Talos would, into the last patch that has it. Returns a patch for each of `patches`. */
export function withFieldsJoined(patches: readonly Patch[]): readonly Patch[] {
  if (patches.length < 2) return patches;

  let result = patches;
  for (const field of COMPOUND_FIELDS) {
    const valuesIn = (patch: Patch): readonly PatchedValue[] =>
      valuesUnder(patch, field.parent).filter(({ keys }) => field.keys.test(keys[field.parent.length] ?? ''));
    const holders = result.filter((patch) => valuesIn(patch).length > 0);
    const names = holders.flatMap((patch) => [...new Set(valuesIn(patch).map(({ text }) => field.nameOf?.(text)))]);
    if (new Set(names).size === names.length || result.some((patch) => deletesFrom(patch, field))) continue;

    const joined = joinInLast(holders, field);
    result = result.map((patch) => joined[holders.indexOf(patch)] ?? patch);
  }

  return result;
}

/** Talos reads these fields beside their documents. The value says how much of the field a document overrides (`config/container/container.go`). */
const SHADOWED_FIELDS: Readonly<Record<string, 'value of key' | 'entry of key' | 'whole'>> = {
  'machine.sysctls': 'value of key',
  'machine.sysfs': 'value of key',
  'machine.env': 'value of key',
  'machine.registries.mirrors': 'entry of key',
  'machine.registries.config': 'entry of key',
  'machine.udev.rules': 'whole',
};

export function mayBeShadowed(field: string): boolean {
  return field in SHADOWED_FIELDS;
}

/** True if Talos would ignore a part of the field in `patch`, because the same field of `converted` has become a document. */
export function isShadowed(field: string, patch: Patch, converted: Patch, isConvertedLater: boolean): boolean {
  const extent = SHADOWED_FIELDS[field];
  if (extent === undefined || (extent === 'value of key' && isConvertedLater)) return false;

  const path = field.split('.');
  const others = valuesUnder(converted, path);

  // A registry's login and its TLS settings become separate documents.
  const depth = path.length + (field === 'machine.registries.config' ? 2 : 1);
  const isWithin = (one: PatchedValue, other: PatchedValue, length: number): boolean =>
    one.keys.slice(0, length).every((key, index) => other.keys[index] === key);

  return valuesUnder(patch, path).some(
    (own) =>
      others.some((other) => isWithin(own, other, depth)) &&
      !others.some((other) => other.text === own.text && isWithin(own, other, Infinity)),
  );
}

function valuesUnder(patch: Patch, path: readonly string[]): readonly PatchedValue[] {
  return patchedValues({ patches: [patch] }).filter(
    ({ kind, keys }) => kind === 'v1alpha1' && path.every((key, index) => keys[index] === key),
  );
}

/** A deletion depends on its place in the order, so nothing may move past it. */
function deletesFrom(patch: Patch, { parent, keys: own }: CompoundField): boolean {
  return valuesUnder(patch, []).some(
    ({ keys }) =>
      keys.at(-1) === '$patch' &&
      keys
        .slice(0, -1)
        .every((key, index) =>
          index < parent.length ? key === parent[index] : index > parent.length || own.test(key),
        ),
  );
}

/** Empty if a patch has the field by a JSON patch, which the conversion reports. */
function joinInLast(holders: readonly Patch[], { parent, keys }: CompoundField): readonly Patch[] {
  const joined = new YAMLMap();
  const patches: Patch[] = [];

  for (const [index, { text, origin }] of holders.entries()) {
    const documents: readonly Document[] = parseAllDocuments(withAliasesWrittenOut(text), {
      customTags: scalarsAsWritten,
    });
    const legacy = documents.find((one) => isMap(one.contents) && !one.has('kind'));
    const map = legacy?.getIn(parent);
    if (legacy === undefined || !isMap(map) || documents.some(({ errors }) => errors.length > 0)) return [];

    const own = new YAMLMap();
    own.items = map.items.filter(({ key }) => isScalar(key) && keys.test(String(key.value)));

    mergeInto(joined, own);
    map.items = map.items.filter((pair) => !own.items.includes(pair));
    if (index === holders.length - 1) map.items.push(...joined.items);
    removeEmptyMaps(legacy, parent);
    const left = documents.filter(({ contents }) => isMap(contents) && contents.items.length > 0);
    patches.push({ text: left.map((one) => one.toString({ lineWidth: 0, directives: false })).join('---\n'), origin });
  }

  return patches;
}

function mergeInto(earlier: YAMLMap, later: YAMLMap): void {
  for (const { key, value } of later.items) {
    const before: unknown = earlier.get(key, true);
    if (isMap(before) && isMap(value)) mergeInto(before, value);
    else if (isSeq(before) && isSeq(value)) before.items.push(...value.items);
    else if (isNode(value) && !(isScalar(value) && value.value === null)) earlier.set(key, value);
  }
}

/** Talos refuses even an empty `cluster.network` beside its document. */
function removeEmptyMaps(document: Document, path: readonly string[]): void {
  const map = document.getIn(path);
  if (path.length === 0 || !isMap(map) || map.items.length > 0) return;
  document.deleteIn(path);
  removeEmptyMaps(document, path.slice(0, -1));
}
