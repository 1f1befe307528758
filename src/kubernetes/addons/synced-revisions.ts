/** Which revision of its repository Flux or Argo CD has applied, as the cluster itself reports it. */
import { map, objects, text } from '../objects.ts';
import type { LiveObject } from '../port.ts';
import { objectText, referenceOf } from './manifests.ts';

export interface SyncedRevision {
  readonly tool: 'flux' | 'argocd';
  /** The root that has applied it, such as `Kustomization flux-system/flux-system`. */
  readonly object: string;
  /** The source's URL, without a login. */
  readonly url?: string;
  /** As the tool writes it: `refs/heads/main@sha1:…`, `latest@sha256:…`, or a bare commit. */
  readonly revision: string;
  /** The branch or tag, if known. */
  readonly ref?: string;
  /** The full id. Absent if the source is not Git. */
  readonly commit?: string;
  /** Another commit that the tool has fetched, and has not fully applied. */
  readonly fetchedCommit?: string;
}

type Fields = Readonly<Record<string, unknown>>;

/** Lists each revision of a source once. A root that has applied nothing yet has no entry. `all` has the roots' sources. */
export function syncedRevisionsOf(roots: readonly LiveObject[], all: readonly LiveObject[]): readonly SyncedRevision[] {
  const found = roots.flatMap((root) =>
    root.kind === 'Application' ? ofApplication(root) : ofKustomization(root, all),
  );
  return found.filter(
    (one, index) => found.findIndex(({ url, revision }) => url === one.url && revision === one.revision) === index,
  );
}

/** The applied revision outlasts a reboot, after which the source has lost its artifact. */
function ofKustomization(root: LiveObject, all: readonly LiveObject[]): readonly SyncedRevision[] {
  const revision = text(map(root, 'status'), 'lastAppliedRevision');
  if (revision === undefined) return [];

  const { kind, name, namespace = root.metadata.namespace } = map(map(root, 'spec'), 'sourceRef');
  const source: Fields =
    all.find((one) => one.kind === kind && one.metadata.name === name && one.metadata.namespace === namespace) ?? {};
  const fetched = text(map(map(source, 'status'), 'artifact'), 'revision');

  return [
    {
      tool: 'flux',
      object: objectText(referenceOf(root)),
      url: withoutLogin(text(map(source, 'spec'), 'url')),
      revision,
      ref: /^(?:refs\/(?:heads|tags)\/)?(.+)@/.exec(revision)?.[1],
      ...(kind === 'GitRepository' && commits(revision, fetched)),
    },
  ];
}

/** `status.sync` has the revision that Argo CD compares with. That is the applied one only while the two are equal. */
function ofApplication(root: LiveObject): readonly SyncedRevision[] {
  const spec = map(root, 'spec');
  const status = map(root, 'status');
  const sync = map(status, 'sync');
  const applied = text(sync, 'status') === 'Synced' ? sync : (objects(status['history']).at(-1) ?? {});
  const sources = sourcesIn(applied) ?? sourcesIn(spec) ?? [];

  return sources.flatMap((source, index): readonly SyncedRevision[] => {
    const revision = revisionAt(applied, index);
    // The revision of a chart is its version.
    if (!revision || text(source, 'chart') !== undefined) return [];

    const target = text(source, 'targetRevision');
    return [
      {
        tool: 'argocd',
        object: objectText(referenceOf(root)),
        url: withoutLogin(text(source, 'repoURL')),
        revision,
        ref: !target || target === 'HEAD' || target === revision ? undefined : target,
        ...(!revision.includes(':') && commits(revision, revisionAt(sync, index))),
      },
    ];
  });
}

function sourcesIn(fields: Fields): readonly Fields[] | undefined {
  return [objects(fields['sources']), objects([fields['source']])].find(({ length }) => length > 0);
}

function revisionAt(fields: Fields, index: number): string | undefined {
  const { revisions } = fields;
  return Array.isArray(revisions) ? String(revisions[index] ?? '') : text(fields, 'revision');
}

function commits(applied: string, fetched = ''): Pick<SyncedRevision, 'commit' | 'fetchedCommit'> {
  const [commit, newer] = [applied, fetched].map((one) => /(?:^|[:/])([0-9a-f]{40}|[0-9a-f]{64})$/.exec(one)?.[1]);
  return { commit, fetchedCommit: newer === commit ? undefined : newer };
}

/** The user name of an HTTP URL may be a token. That of SSH is none. */
function withoutLogin(url: string | undefined): string | undefined {
  return url?.replace(/^(\w+:\/\/)([^/]*)@/, (all, scheme: string, login: string) =>
    scheme === 'ssh://' && !login.includes(':') ? all : scheme,
  );
}
