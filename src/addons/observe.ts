/** Compares an add-on in the cluster with the cluster file. The result names objects and keys, but never contains their values. */
import { isDeepStrictEqual } from 'node:util';
import { fieldsOf, textField } from '../base/record.ts';
import { editText } from '../kubernetes/addons/conflicts.ts';
import { differsFrom, editedFields, UNKNOWN_EDITOR } from '../kubernetes/addons/edits.ts';
import { KindResolver } from '../kubernetes/addons/kinds.ts';
import {
  objectKey,
  objectText,
  referenceOf,
  stageOf,
  STAGES,
  type ObjectReference,
} from '../kubernetes/addons/manifests.ts';
import type { AddonObservation, ForeignAddon, RunningAddon } from '../kubernetes/addons/observe.ts';
import { ownerOf, ownerText } from '../kubernetes/addons/owner.ts';
import {
  configReaders,
  hasNewConfig,
  hasOlderPods,
  rollsOutAutomatically,
  type ConfigReader,
} from '../kubernetes/addons/stale-pods.ts';
import { unreadyLines } from '../kubernetes/addons/state.ts';
import { SECRETS } from '../kubernetes/kinds/config.ts';
import type { ObjectServer, FieldConflict } from '../kubernetes/port.ts';
import { isOwnObject, type AddonObject, type LiveAddon } from './live-addon.ts';
import { type Recipe, runsNoPods } from './recipe.ts';
import { changedValues, isOtherVersion, releaseChanges } from './release-changes.ts';
import { comparableContent, isSameLogin, secretManifest } from './secrets.ts';
import { settingDigests } from './setting-digests.ts';
import type { AddonSources } from './sources.ts';
import { migratedDigest, recipeText } from './recipes.ts';
import { addonTitle, titleParts, FROM_GIT } from '../kubernetes/addons/inventory.ts';
import { dependsOnRepository } from '../kubernetes/addons/first-sync.ts';
import { observeRoot } from './root-sync.ts';
import { isLoginRefusal } from '../kubernetes/addons/fetch-failure.ts';

export interface ObserveDeps {
  readonly server: ObjectServer;
  readonly sources: Pick<AddonSources, 'secret' | 'isSimulated'> | undefined;
  readonly digest: (text: string) => string;
  readonly signal: AbortSignal;
}

/** Compares the live add-on with its recipe. Undefined if Ichor has never installed the add-on. */
export async function observeAddon(
  addon: LiveAddon,
  recipe: Recipe | undefined,
  tools: ObserveDeps,
): Promise<AddonObservation | undefined> {
  const { inventory, version, otherOwner } = addon;
  if (inventory === undefined) return undefined;

  const objects = maintainedObjects(addon, recipe).toSorted(
    (one, other) => installRank(one.reference) - installRank(other.reference),
  );

  // The sync objects of a release may need the credentials that the GitOps add-on brings later. That add-on waits for them.
  const isGitOps = addon.name === 'gitops';
  const all = objects.flatMap((object) => object.live ?? []);
  const live = isGitOps || recipe?.item !== undefined ? all.filter((object) => !dependsOnRepository(object)) : all;
  const root = isGitOps ? await observeRoot(all.filter(dependsOnRepository), recipe, { ...tools, addon }) : undefined;
  const extras = await compareExtras(addon, recipe, tools, root?.unsynced.some(isLoginRefusal) === true);
  const edits = [...objects.flatMap((object) => findEdits(addon, object, recipe)), ...extras.edits];

  // A restart would roll out a manual edit that is not in the cluster file.
  const stale = edits.length > 0 ? [] : await staleReaders(addon, tools);
  // A later release of the chain is expected to take over CRDs and namespaces.
  const handedOver = recipe !== undefined && runsNoPods(recipe) ? [] : describeHandovers(addon);
  const details = {
    changes: recipe === undefined || otherOwner !== undefined ? [] : releaseChanges(recipe, addon),
    ...extras,
    unsynced: root?.unsynced ?? [],
    edits: edits.map(({ reference, fields }) => editText(reference, fields)),
    editedObjects: edits.map(({ reference }) => objectText(reference)),
    foreignSecrets: extras.foreignSecrets.map(({ object, owner }) => `${object} belongs to ${owner}`),
    foreignSecretObjects: extras.foreignSecrets.map(({ object }) => object),
    readers: addonConfigReaders(addon)
      .filter(rollsOutAutomatically)
      .map((reader) => reader.name),
    stale: stale.filter(rollsOutAutomatically).map((reader) => reader.name),
    staleUntilDeleted: stale.filter((reader) => !rollsOutAutomatically(reader)).map((reader) => reader.name),
  };

  return {
    ...runningAddon(addon),
    title: addonTitle({ ...titleParts(inventory.title), version }),
    digest:
      recipe && runsAsDeclared(addon, recipe)
        ? tools.digest(recipeText(recipe))
        : migratedDigest(inventory.digest, recipe, tools.digest),
    settings: settingDigests(version, addon.release?.values ?? {}, tools.digest),
    proved: inventory.proved ?? [],
    isSyncSimulated: isGitOps && tools.sources?.isSimulated === true ? true : undefined,
    size: otherOwner === undefined ? objects.length : handedOver.length,
    missing: objects.filter(isMissing).map(({ reference }) => objectText(reference)),
    unready: [...unreadyLines(live), ...(root?.awaited ?? [])],
    isSyncDue: inventory.isSyncDue === true ? true : undefined,
    handedOver,
    ...Object.fromEntries(Object.entries(details).filter(([, list]) => list.length > 0)),
  };
}

/**
 * True if the release of a built-in chart already has the recipe's version and values. The recorded digest can still differ, because it
 * also covers how the cluster file spells them: an import pins the running version and writes out the default values.
 */
function runsAsDeclared(addon: LiveAddon, recipe: Recipe): boolean {
  const { source, objects, secrets = [], latest, written } = recipe;
  const isBuiltInChart = source.kind === 'chart' && latest !== undefined && written?.mirror === undefined;
  const hasOnlyRelease = objects.length + secrets.length + addon.plain.length === 0;

  return (
    isBuiltInChart &&
    hasOnlyRelease &&
    addon.otherOwner === undefined &&
    addon.inventory?.digest?.startsWith(FROM_GIT) === false &&
    addon.version !== undefined &&
    recipe.version === addon.version &&
    releaseChanges(recipe, addon).length === 0
  );
}

export function runningAddon({ name, version, release }: LiveAddon): RunningAddon {
  const revision = release && {
    name: release.name,
    namespace: release.namespace,
    chart: release.chart,
    revision: release.revision,
  };
  const kubeVersion = textField(fieldsOf(fieldsOf(release?.record['chart'])['metadata']), 'kubeVersion') || undefined;

  return {
    name,
    version,
    release: revision,
    kubeVersion,
  };
}

export function foreignAddon(addon: LiveAddon, recipe: Recipe | undefined): ForeignAddon | undefined {
  const { otherOwner, version, release } = addon;
  if (otherOwner === undefined || recipe === undefined) return undefined;

  const values = changedValues(release?.values ?? {}, release === undefined ? {} : (recipe.written?.values ?? {}));
  return {
    ...runningAddon(addon),
    owner: ownerText(otherOwner),
    unready: unreadyLines(addon.core),
    changes: releaseChanges(recipe, addon),
    ignored: [
      ...(isOtherVersion(version, recipe.written?.version) ? [`version ${recipe.written?.version}`] : []),
      ...values.flatMap((change) => /^(?:set|change) (.*)/s.exec(change)?.[1] ?? []),
    ],
  };
}

/** True if the object should exist but does not. Jobs and Pods are exempt, because they may be deleted when they finish. */
export function isMissing({ live, reference }: AddonObject): boolean {
  return live === undefined && !['Job', 'Pod'].includes(reference.kind);
}

/** The objects that Ichor maintains. If the add-on has another owner, these are just Ichor's extras: credentials and sync objects. */
function maintainedObjects(
  { otherOwner, released, plain }: LiveAddon,
  recipe: Recipe | undefined,
): readonly AddonObject[] {
  if (otherOwner === undefined && recipe?.onlySyncs !== true) return [...released, ...plain];

  const extras =
    recipe === undefined
      ? []
      : [...extraObjects(recipe), ...(recipe.secrets ?? []).map((secret) => secretManifest(secret))];
  const keys = new Set(extras.map((object) => objectKey(referenceOf(object))));

  return plain.filter(({ reference }) => keys.has(objectKey(reference)));
}

/** The objects that Ichor still applies when the add-on has another owner. Only the GitOps add-on has any. */
export function extraObjects({ name, objects }: Recipe): Recipe['objects'] {
  return name === 'gitops' ? objects : [];
}

/** Objects that have a new owner but are still in Ichor's inventory. */
function handedOverObjects(addon: LiveAddon): readonly AddonObject[] {
  const listed = new Set(addon.inventory?.objects.map(objectKey));
  return [...addon.released, ...addon.plain].filter(
    ({ reference, live }) => listed.has(objectKey(reference)) && live !== undefined && !isOwnObject(addon, live),
  );
}

function describeHandovers(addon: LiveAddon): readonly string[] {
  return handedOverObjects(addon).flatMap(({ reference, live }) =>
    live === undefined ? [] : `${objectText(reference)} belongs to ${ownerText(ownerOf(live))}`,
  );
}

/** Describes manual edits of an object. Reports none during an unfinished change, when objects match neither the old nor the new manifests. */
function findEdits(addon: LiveAddon, { applied, live, reference }: AddonObject, recipe?: Recipe): readonly Edit[] {
  if (!applied || !live || addon.inventory?.digest === undefined || !isOwnObject(addon, live)) return [];
  const fields = editedFields(applied, live, recipe?.defaultedBy);
  return fields.length === 0 ? [] : [{ reference, fields }];
}

interface Edit {
  readonly reference: ObjectReference;
  readonly fields: readonly FieldConflict[];
}

interface ExtrasState {
  readonly extraChanges: string[];
  readonly secretChanges: NonNullable<AddonObservation['secretChanges']>[number][];
  readonly edits: Edit[];
  readonly notCompared: string[];
  readonly foreignSecrets: { readonly object: string; readonly owner: string }[];
}

/** Some servers accept a token with a line break, as Ichor 0.5 sent it. It is replaced only if the server refuses it. */
async function compareExtras(
  addon: LiveAddon,
  recipe: Recipe | undefined,
  tools: ObserveDeps,
  isRefused: boolean,
): Promise<ExtrasState> {
  const state: ExtrasState = { extraChanges: [], secretChanges: [], edits: [], notCompared: [], foreignSecrets: [] };
  const { server, sources, signal, digest } = tools;
  if (recipe === undefined || sources === undefined || addon.plain.length + addon.released.length === 0) return state;

  if (addon.otherOwner !== undefined) state.extraChanges.push(...changedObjects(addon, recipe));
  const kinds = new KindResolver(server);

  for (const secret of recipe.secrets ?? []) {
    const { data, unread } = await comparableContent(secret, sources);
    const wanted = secretManifest(secret, data);
    const { live, reference } = await kinds.find(referenceOf(wanted), { signal });
    if (live === undefined) continue;

    const name = objectText(reference);
    const present = SECRETS.parse(live).data;
    const keys = Object.keys(data).filter(
      (key) => present[key] !== data[key] && (isRefused || !isSameLogin(secret, key, present[key], data[key])),
    );
    if (!isOwnObject(addon, live)) {
      if (keys.length > 0) state.foreignSecrets.push({ object: name, owner: ownerText(ownerOf(live)) });
      continue;
    }

    const edited = editedFields(wanted, live).filter(({ manager }) => manager !== UNKNOWN_EDITOR);
    if (edited.length > 0) state.edits.push({ reference, fields: edited });

    for (const key of edited.length > 0 ? [] : keys) {
      state.extraChanges.push(`change ${key} in ${name}`);
      state.secretChanges.push({
        key: `${key} in ${name}`,
        from: digest(present[key] ?? ''),
        to: digest(data[key] ?? ''),
      });
    }

    state.notCompared.push(...[...unread].map(([key, error]) => `${key} in ${name} is not compared: ${error.message}`));
  }

  return state;
}

/** Compares Ichor's extra objects one by one. If the add-on has another owner, most of the recipe is unused, so its digest cannot be relied on. */
function changedObjects(addon: LiveAddon, recipe: Recipe): readonly string[] {
  return extraObjects(recipe).flatMap((wanted) => {
    const key = objectKey(referenceOf(wanted));
    const { live, applied } = addon.plain.find(({ reference }) => objectKey(reference) === key) ?? {};
    if (live === undefined || !isOwnObject(addon, live)) return [];

    const isSame =
      applied === undefined
        ? !differsFrom(wanted, live)
        : isDeepStrictEqual(applied, JSON.parse(JSON.stringify(wanted)));

    return isSame ? [] : `change ${objectText(referenceOf(wanted))}`;
  });
}

export function addonConfigReaders({ released, plain }: LiveAddon): readonly ConfigReader[] {
  return configReaders([...released, ...plain].flatMap(({ live }) => live ?? []));
}

/** The workloads whose pods run an outdated config. Empty if the add-on has another owner, which handles restarts. */
export async function staleReaders(
  addon: LiveAddon,
  { server, digest, signal }: ObserveDeps,
): Promise<readonly ConfigReader[]> {
  const stale: ConfigReader[] = [];
  for (const reader of addon.otherOwner === undefined ? addonConfigReaders(addon) : [])
    if (
      hasNewConfig(reader, addon.inventory?.baseline ?? {}, digest) ||
      (await hasOlderPods(server, reader, { signal }))
    )
      stale.push(reader);

  return stale;
}

/** Sorts in install order. Flux sources come first, since their dependents only report that the source is missing. */
function installRank(object: ObjectReference): number {
  return STAGES.indexOf(stageOf(object)) - (object.apiVersion.startsWith('source.toolkit.fluxcd.io/') ? 0.5 : 0);
}
