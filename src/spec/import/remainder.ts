/** Turns the settings that cluster file keys cannot express into patches, each written once for all machines that share it. */
import { documentOf, type Document } from '../../talos/documents-text.ts';
import { isBundleField } from '../../talos/settings/secret-fields.ts';
import { isRecord, valueAt } from '../patch-facts.ts';
import { configChanges, patchesOf, type Change } from './config-patch.ts';
import { isLong } from './long-patches.ts';
import { configDifferences } from './differences.ts';
import { jsonText, sameJson, type DraftNode, type DraftPatch, type SpecDraft } from './draft.ts';
import { plainObject } from './machine-configs.ts';
import { withSwitchesOff } from './off-by-default.ts';
import { recordList } from './plain-yaml.ts';
import { isControlledByKey, settingPathText, sharingScopeOf } from './settings.ts';
import { patchYaml } from './talhelper/links.ts';
import { STOCK_IMAGE } from './image-references.ts';
import { isNestedWith } from '../../talos/settings/setting.ts';

export interface ConfigComparison {
  /** The config rendered from the imported keys alone. */
  readonly rendered: readonly Document[];
  readonly original: readonly Document[];
  /** The network card that the cluster file selects, if the original config selects "any physical link". */
  readonly card: string | undefined;
  /** False if `rendered` used a different secrets bundle. Differences in secrets are then ignored. */
  readonly hasBundle: boolean;
}

/** The changes that turn the rendered config into the original. Omits changes that have no effect or would pin a version. */
export function remainingChanges({
  rendered,
  original: written,
  card,
  hasBundle,
}: ConfigComparison): readonly Change[] {
  const original = withSwitchesOff(card === undefined ? written : withCard(written, rendered), rendered);
  const differences = configDifferences('', original, rendered);
  const meansSame = ({ document, path }: Change): boolean => {
    const own = path.join('.');
    const touched = differences.filter((one) => isNestedWith(one, { document, path: own }));
    return touched.length > 0 && touched.every(({ isSameMeaning }) => isSameMeaning);
  };

  return configChanges(rendered, original).filter(
    (change) =>
      !meansSame(change) &&
      !overridesClusterFileKey(change) &&
      (hasBundle || !isBundleField(change.document, change.path)),
  );
}

/** True if a patch with this change would permanently override `talos`, `kubernetes`, `image`, `install` or `certSANs`. */
function overridesClusterFileKey(change: Change): boolean {
  const isImage =
    change.path.at(-1) === 'image' && (change.kind === 'delete' || STOCK_IMAGE.test(String(change.value)));
  const isInstall =
    isControlledByKey('install', change) ||
    /^machine\.install($|\.(extraKernelArgs|grubUseUKICmdline))/.test(settingPathText(change));
  return isImage || isInstall || isControlledByKey('certSANs', change);
}

/** Replaces "any physical link" in the original with the rendered config's selector. */
function withCard(original: readonly Document[], rendered: readonly Document[]): readonly Document[] {
  const devicesIn = (documents: readonly Document[]) =>
    recordList(valueAt(documents.find(({ kind }) => kind === undefined)?.value, 'machine', 'network', 'interfaces'));
  const interfaces = devicesIn(original).map((device, index) =>
    sameJson(device['deviceSelector'], { physical: true })
      ? { ...device, deviceSelector: devicesIn(rendered)[index]?.['deviceSelector'] }
      : device,
  );

  return original.map((document) => {
    const { machine } = document.value;
    if (document.kind !== undefined || !isRecord(machine) || !isRecord(machine['network'])) return document;
    const network = { ...machine['network'], interfaces };
    return documentOf(plainObject({ ...document.value, machine: { ...machine, network } }));
  });
}

/** `changes` is keyed by node. Changes shared by the same set of nodes become one patch, which can then move to a class or the cluster. */
export function withPatches(
  draft: SpecDraft,
  changes: ReadonlyMap<string, readonly Change[]>,
  origin: Pick<DraftPatch, 'isForeign'> = {},
): SpecDraft {
  const holders = new Map<string, DraftNode[]>();
  for (const node of draft.nodes)
    for (const text of (changes.get(node.name) ?? []).map(jsonText))
      holders.set(text, [...(holders.get(text) ?? []), node]);

  const isAlone = draft.nodes.length === 1;
  const nodes = draft.nodes.map((node) => {
    const groups = new Map<string, ChangeGroup>();
    for (const change of changes.get(node.name) ?? []) {
      const nodesWithChange = holders.get(jsonText(change)) ?? [];
      const reach = sharingScopeOf(change, { role: node.role, isAlone });
      const isEverywhere = nodesWithChange.length === draft.nodes.length && reach !== 'these';

      // If an existing worker has the change, it is known to be valid for workers.
      const own =
        isEverywhere && nodesWithChange.some(({ role }) => role === 'worker')
          ? 'any-role'
          : isEverywhere || reach === 'these'
            ? reach
            : undefined;
      const isOfRole = own === 'any-role' || (node.role === 'controlplane' && reach === undefined);
      const key = jsonText([
        change.kind,
        isLong(jsonText(change)),
        own,
        nodesWithChange.length === 1 && isOfRole,
        nodesWithChange.map(({ name }) => name),
      ]);
      const group = groups.get(key) ?? { reach: own, isOfRole, size: nodesWithChange.length, changes: [] };
      groups.set(key, { ...group, changes: [...group.changes, change] });
    }

    return withGroups(node, [...groups.values()], origin);
  });

  return { ...draft, nodes };
}

interface ChangeGroup {
  readonly reach: DraftPatch['reach'];
  /** True if the changes belong in the role's class even when the role has only one node. */
  readonly isOfRole: boolean;
  /** The number of nodes that share these changes. */
  readonly size: number;
  readonly changes: readonly Change[];
}

/** Deletions come first, because a list is replaced by deleting it and setting it again. */
function withGroups(node: DraftNode, groups: readonly ChangeGroup[], origin: Pick<DraftPatch, 'isForeign'>): DraftNode {
  const isDeletion = ({ changes }: ChangeGroup): number => Number(changes[0]?.kind === 'delete');
  const ordered = groups.toSorted(
    (left, right) =>
      isDeletion(right) - isDeletion(left) || right.size - left.size || Number(right.isOfRole) - Number(left.isOfRole),
  );
  const patchesIn = (some: readonly ChangeGroup[]): readonly DraftPatch[] =>
    some.flatMap(({ reach, changes }) =>
      patchesOf(changes).map((fragment) => ({
        text: patchYaml(fragment),
        ...origin,
        reach,
      })),
    );

  // The old project's patches come first, because the remaining changes were computed with those patches applied.
  if (node.patches.length > 0) return { ...node, patches: [...node.patches, ...patchesIn(ordered)] };

  const isShared = (group: ChangeGroup): boolean =>
    (group.isOfRole || group.size > 1) &&
    !ordered.some((other) => !other.isOfRole && other.size === 1 && replaces(other, group));

  return {
    ...node,
    sharedPatches: [...node.sharedPatches, ...patchesIn(ordered.filter(isShared))],
    patches: patchesIn(ordered.filter((group) => !isShared(group))),
  };
}

/** True if `deleting` deletes a path that `setting` sets. */
function replaces(deleting: ChangeGroup, setting: ChangeGroup): boolean {
  const places = new Set(setting.changes.map(({ document, path }) => jsonText([document, path])));
  return deleting.changes.some(
    ({ kind, document, path }) => kind === 'delete' && places.has(jsonText([document, path])),
  );
}
