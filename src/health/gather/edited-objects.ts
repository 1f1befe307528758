/** Finds the objects of Talos' own manifests that somebody has edited. The API server records who has written each field. */
import { fieldsOf } from '../../base/record.ts';
import { KindResolver } from '../../kubernetes/addons/kinds.ts';
import { objectText, referenceOf } from '../../kubernetes/addons/manifests.ts';
import { ownerOf } from '../../kubernetes/addons/owner.ts';
import { objects, text } from '../../kubernetes/objects.ts';
import type { LiveObject, ObjectServer } from '../../kubernetes/port.ts';
import { readBuiltInManifests } from '../../observe/facts/bootstrap-manifests.ts';
import type { TalosNodeSession } from '../../talos-api/port.ts';
import type { ChangedObject } from '../evidence.ts';

export async function readEditedObjects(
  plane: TalosNodeSession,
  server: ObjectServer,
  options: { readonly signal: AbortSignal; readonly timeoutMs: number },
): Promise<readonly ChangedObject[]> {
  const kinds = new KindResolver(server);
  const manifests = [...(await readBuiltInManifests(plane, options)).values()].flat();
  const answers = manifests.map(referenceOf).map(async (reference) => {
    const { live } = await kinds.find(reference, options);
    const editors = live === undefined ? [] : editorsOf(live);
    return editors.length === 0 ? [] : [{ object: objectText(reference), editedBy: editors.join(', ') }];
  });

  return (await Promise.all(answers)).flat();
}

/** Empty for an object that GitOps or Helm has taken over, since Talos' version is then not the one to return to. */
export function editorsOf(live: LiveObject): readonly string[] {
  if (ownerOf(live, { isMarkEnough: true }).kind !== 'talos') return [];

  const edits = objects(live.metadata['managedFields']).filter(
    (entry) =>
      !/^(talos|talosctl|ichor|kube-(apiserver|controller-manager))$/.test(text(entry, 'manager') ?? '') &&
      fieldPaths(entry['fieldsV1']).some((path) => !HARMLESS.test(path)),
  );

  return [...new Set(edits.flatMap((entry) => text(entry, 'manager') ?? []))];
}

/** Labels, annotations and the status of the object, its number of replicas, and the mark of `kubectl rollout restart`. */
const HARMLESS = /^f:(metadata|status)\b|^f:spec f:replicas$|^f:spec f:template f:metadata f:annotations\b/;

function fieldPaths(fields: unknown): readonly string[] {
  return Object.entries(fieldsOf(fields)).flatMap(([key, inner]) => {
    const below = fieldPaths(inner);
    return below.length === 0 ? key : below.map((path) => `${key} ${path}`);
  });
}
