/** Notes what changes in a cluster from poll to poll, so that an alert can say what came just before its fault. */
import { shortCommit } from '../../base/git-history.ts';
import { joinWithAnd, nodesInProse } from '../../base/node-names.ts';
import type { Evidence } from '../../health/evidence.ts';
import { APPLICATIONS, revisionsIn } from '../../kubernetes/kinds/argocd.ts';
import { conditionOf, namespacedName, titleOf } from '../../kubernetes/kinds/fields.ts';
import { HELM_RELEASES, KUSTOMIZATIONS } from '../../kubernetes/kinds/flux.ts';
import { listKind } from '../../kubernetes/kinds/kind.ts';
import type { ObjectServer } from '../../kubernetes/port.ts';

export interface Change {
  /** A clause, such as "Flux applied commit 1a2b3c4". */
  readonly text: string;
  /** It happened between these two times. */
  readonly after: number;
  readonly at: number;
}

/** What each object of Flux and Argo CD has last applied, as the text of a change. */
type Revisions = ReadonlyMap<string, string>;

/** A change counts as a possible cause if the fault began at most this much later. */
const SUSPECT_MS = 10 * 60_000;
/** A fault can be found, and its alert can fire, long after it began. */
const KEPT_MS = 60 * 60_000;
const MAX_NAMED = 3;

export class ChangeLog {
  #changes: readonly Change[] = [];
  #polledAt: number | undefined;
  #revisions: { readonly at: number; readonly byObject: Revisions } | undefined;
  #configs: ReadonlyMap<string, { readonly bootId: string | undefined; readonly changedAt: number }> = new Map();

  /** `revisions` is undefined if they could not be read. `runs` are the commands that have changed the cluster since the last poll. */
  next(
    evidence: Pick<Evidence, 'at' | 'nodes'>,
    revisions: Revisions | undefined,
    runs: readonly string[],
  ): readonly Change[] {
    const { at } = evidence;
    const after = this.#polledAt ?? at;
    const edited = this.#editedNodes(evidence);
    const texts = [
      ...runs.map((run) => `${run} ran`),
      // A short run on another computer, or talosctl, shows only in its effect.
      ...(runs.length === 0 && edited.length > 0 ? [`the machine config of ${nodesInProse(edited)} changed`] : []),
    ];

    this.#changes = [
      ...this.#changes.filter((change) => at - change.at < KEPT_MS),
      ...texts.map((text) => ({ text, after, at })),
      ...this.#newRevisions(revisions, at),
    ];
    this.#polledAt = at;

    return this.#changes;
  }

  #newRevisions(byObject: Revisions | undefined, at: number): readonly Change[] {
    const before = this.#revisions;
    if (byObject === undefined) return [];

    this.#revisions = { at, byObject };
    if (before === undefined) return [];

    const texts = [...byObject].flatMap(([object, text]) => (before.byObject.get(object) === text ? [] : text));

    return [...new Set(texts)].map((text) => ({ text, after: before.at, at }));
  }

  #editedNodes({ nodes }: Pick<Evidence, 'nodes'>): readonly string[] {
    const before = this.#configs;
    const entries = nodes.flatMap(({ name, facts: { bootId }, config }) =>
      config?.changedAt === undefined ? [] : [[name, { bootId, changedAt: config.changedAt }] as const],
    );
    this.#configs = new Map(entries);

    return entries.flatMap(([name, { bootId, changedAt }]) => {
      const known = before.get(name);
      return known !== undefined && known.bootId === bootId && known.changedAt !== changedAt ? name : [];
    });
  }
}

/** A sentence on what changed in the minutes before `since`, the latest first. It claims no more than that. */
export function possibleCauseText(changes: readonly Change[], since: number): string | undefined {
  const suspects = changes.filter(({ after, at }) => after <= since && since - at <= SUSPECT_MS);
  const texts = [...new Set(suspects.toReversed().map(({ text }) => text))].slice(0, MAX_NAMED);

  return texts.length === 0 ? undefined : `Possible cause: shortly before this began, ${joinWithAnd(texts)}.`;
}

/** Flux has applied nothing if it could not fetch or build the revision. */
const NOT_APPLIED = /^(ArtifactFailed|BuildFailed|DependencyNotReady)$/;

export async function readRevisions(server: Pick<ObjectServer, 'list'>, signal: AbortSignal): Promise<Revisions> {
  const [kustomizations, releases, applications] = await Promise.all([
    listKind(server, KUSTOMIZATIONS, { signal }),
    listKind(server, HELM_RELEASES, { signal }),
    listKind(server, APPLICATIONS, { signal }),
  ]);
  const revisions = new Map<string, string>();

  // A revision that breaks an application fails its health check, and so never becomes `lastAppliedRevision`.
  for (const object of kustomizations) {
    const { lastAppliedRevision, lastAttemptedRevision = lastAppliedRevision } = object.status;
    const revision = NOT_APPLIED.test(conditionOf(object, 'Ready')?.reason ?? '')
      ? lastAppliedRevision
      : lastAttemptedRevision;
    if (revision !== undefined) revisions.set(titleOf(object), `Flux applied ${revisionText(revision)}`);
  }

  for (const object of releases) {
    const version = object.status.lastAttemptedRevision;
    if (version !== undefined)
      revisions.set(titleOf(object), `Flux installed chart ${version} for ${namespacedName(object)}`);
  }

  for (const object of applications) {
    const synced = revisionsIn(object.status.operationState.syncResult).filter(Boolean);
    if (synced.length > 0) revisions.set(titleOf(object), `Argo CD applied ${joinWithAnd(synced.map(revisionText))}`);
  }

  return revisions;
}

/** Flux writes `main@sha1:COMMIT`, and Argo CD a commit or a chart's version. */
function revisionText(revision: string): string {
  const [, commit] = /(?:^|sha1:)([\da-f]{40})$/.exec(revision) ?? [];

  return commit === undefined
    ? `revision ${revision.replace(/(sha256:\w{12})\w+/, '$1')}`
    : `commit ${shortCommit(commit)}`;
}
