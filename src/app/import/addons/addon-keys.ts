/** Adds a running cluster's add-ons to the draft cluster file, and replaces their secrets with references. */
import { notReinstalled } from '../../../addons/reinstalled.ts';
import { merge } from '../../../base/merge.ts';
import { isRecord, type Fields } from '../../../base/record.ts';
import type { Installation } from '../../../kubernetes/installations.ts';
import { withEffectiveNetwork, configOf } from '../../../render/configured.ts';
import type { ImportNote } from '../../../spec/import/note.ts';
import type { DraftWithReferences } from '../../../spec/import/secret-variables.ts';
import { controlPlanes, type Cluster } from '../../../spec/model.ts';
import type { DeployedChart } from '../chain/charts.ts';
import { ImportedSecret } from './reading.ts';

export interface RunningAddons {
  /** The settings for `network.cni`. Values here and in `gitops` may be `undefined` or an `ImportedSecret`. */
  readonly cni?: Fields;
  readonly gitops?: Fields;
  readonly bootstrap?: Fields;
  /** What the GitOps tool deploys. */
  readonly charts?: readonly DeployedChart[];
  readonly installations: readonly Installation[];
  readonly notes: readonly ImportNote[];
}

/** `file` is the encrypted file that stores the secrets. If it is undefined, the secrets come from the environment. */
export function withAddons(
  { draft, variables }: DraftWithReferences,
  addons: RunningAddons | undefined,
  file: string | undefined,
): DraftWithReferences {
  const all = [...variables];
  const refer = (secret: ImportedSecret): Fields => {
    const taken = new Set(all.map(({ name }) => name));
    let { name } = secret;
    while (taken.has(name)) name = `${name}_2`;
    all.push({ name, value: secret.reveal(), file });
    return file === undefined ? { env: name } : { sops: `${file}#${name}` };
  };
  const written = (fields: Fields): Fields =>
    Object.fromEntries(
      Object.entries(fields)
        .filter(([, value]) => value !== undefined)
        .map(([key, value]) => [
          key,
          value instanceof ImportedSecret ? refer(value) : isRecord(value) ? written(value) : value,
        ]),
    );
  const keys = written({
    network: addons?.cni && { cni: addons.cni },
    gitops: addons?.gitops,
    bootstrap: addons?.bootstrap,
  });

  return { draft: { ...draft, values: merge(draft.values, keys) }, variables: all };
}

/** Returns the add-on notes, plus a note that lists other running software that the imported `cluster` would not reinstall. */
export function addonNotes(addons: RunningAddons | undefined, cluster: Cluster | undefined): readonly ImportNote[] {
  if (addons === undefined || cluster === undefined) return addons?.notes ?? [];
  const manifests = controlPlanes(cluster).flatMap((node) => configOf(cluster, node)?.kubernetes.manifests ?? []);
  const lost = notReinstalled(withEffectiveNetwork(cluster), manifests, addons.installations);
  if (lost.length === 0) return addons.notes;
  const reason = 'these keep running, but a rebuild from this file would not reinstall them';
  return [...addons.notes, { kind: 'lost', place: 'Kubernetes', what: lost.join(', '), reason }];
}
