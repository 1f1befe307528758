/** Preflight checks for problems that would make an add-on change fail halfway. */
import { IchorError } from '../base/errors.ts';
import { conflictError } from '../kubernetes/addons/conflicts.ts';
import { differsFrom, editedFields, UNKNOWN_EDITOR } from '../kubernetes/addons/edits.ts';
import { objectKey, objectText } from '../kubernetes/addons/manifests.ts';
import type { ImmutableChange } from '../kubernetes/addons/observe.ts';
import { FIELD_MANAGER, ownerOf, ownerText, type Owner } from '../kubernetes/addons/owner.ts';
import type { FieldConflict, NamespacedName, ObjectServer } from '../kubernetes/port.ts';
import { isInRelease } from './helm/release.ts';
import { isOwnObject, type AddonObject, type LiveAddon } from './live-addon.ts';
import { NOTHING_CHANGED } from '../base/no-change.ts';

const IMMUTABLE = /immutable|are forbidden|cannot change|may not change/;

/** Finds changes to immutable fields by server-side dry runs. Other errors are left to the real change, since a CRD may be about to change. */
export async function immutableChanges(
  server: ObjectServer,
  wanted: readonly AddonObject[],
  signal: AbortSignal,
): Promise<readonly ImmutableChange[]> {
  const found: ImmutableChange[] = [];
  for (const { address, live, applied, reference } of wanted) {
    if (!address || !live || !applied || live.kind === 'CustomResourceDefinition') continue;

    // Keep a Secret's live data, because a chart generates new random values at each rendering.
    const object = live.kind === 'Secret' ? { ...applied, data: live['data'] } : applied;
    if (!differsFrom(object, live)) continue;

    await server
      .apply(address, object, { manager: FIELD_MANAGER, force: true, dryRun: true }, { signal })
      .catch((reason: unknown) => {
        if (!(reason instanceof IchorError) || signal.aborted) throw reason;
        const fields = [...reason.message.matchAll(/(?:: \[?|, )([\w.[\]]+): (?:Forbidden|Invalid value)/g)].map(
          ([, field]) => field,
        );
        if (IMMUTABLE.test(reason.message))
          found.push({ object: reference, field: [...new Set(fields)].join(', ') || 'a field' });
      });
  }

  return found;
}

export function immutableText({ object, field }: ImmutableChange): { readonly message: string; readonly hint: string } {
  const namespace = object.namespace === undefined ? '' : ` -n ${object.namespace}`;
  const cost =
    object.kind === 'StorageClass'
      ? 'Existing volumes stay as they are.'
      : 'Deleting the object also deletes its pods or data.';

  return {
    message: `the change would modify ${field} of ${objectText(object)}, which is immutable`,
    hint: `Undo the change, or run \`kubectl delete ${object.kind.toLowerCase()} ${object.name}${namespace}\` and then \`ichor apply\`, which recreates the object. ${cost}`,
  };
}

/** The manual edits that the new revision would undo. Edits that now match the cluster file do not count. */
export function lostEdits(addon: LiveAddon, { applied, live, reference }: AddonObject): readonly FieldConflict[] {
  if (applied === undefined || live === undefined) return [];
  const before = addon.released.find((object) => objectKey(object.reference) === objectKey(reference))?.applied;
  const removed = before === undefined || addon.latest !== addon.release ? [] : editedFields(before, live);
  return editedFields(applied, live).filter(
    ({ field, manager }) => manager !== UNKNOWN_EDITOR || removed.some((edit) => edit.field === field),
  );
}

export function refuseEdits(addon: LiveAddon, wanted: readonly AddonObject[]): void {
  for (const object of wanted) {
    const edits = lostEdits(addon, object);
    if (edits.length > 0) throw conflictError(addon.name, object.reference, edits);
  }
}

/**
 * Throws if the release needs an object that has another owner, since Helm cannot skip an object. Namespaces are exempt: they are shared, and
 * never deleted with the release.
 */
export function refuseForeignObjects(addon: LiveAddon, wanted: readonly AddonObject[], release: NamespacedName): void {
  for (const { live, reference } of wanted) {
    if (!live || live.kind === 'Namespace' || isOwnObject(addon, live) || isInRelease(live, release)) continue;
    // `bootstrap.crds` installs a chart's CRDs ahead of its release.
    if (isChainCrd(ownerOf(live))) continue;

    throw new IchorError(
      'refused',
      `the Helm release ${release.name} needs ${objectText(reference)}, which belongs to ${ownerText(ownerOf(live))}`,
      {
        hint: `${NOTHING_CHANGED} Turn that object off in the values, or adopt the object with \`--confirm adopt:addon/${addon.name}\`.`,
      },
    );
  }
}

function isChainCrd(owner: Owner): boolean {
  return owner.kind === 'ichor' && owner.addon.startsWith('crds-');
}
