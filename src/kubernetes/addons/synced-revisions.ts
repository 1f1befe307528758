/** Which revision of its repository Flux or Argo CD has applied, as the cluster itself reports it. */
import { resolveFluxReference } from '../installations.ts';
import { revisionsIn, sourcesIn, type ArgoApplication } from '../kinds/argocd.ts';
import { titleOf } from '../kinds/fields.ts';
import type { FluxSource, Kustomization } from '../kinds/flux.ts';
import type { GitOpsObject } from '../kinds/gitops.ts';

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

/** Lists each revision of a source once. A root that has applied nothing yet has no entry. `all` has the roots' sources. */
export function syncedRevisionsOf(
  roots: readonly (Kustomization | ArgoApplication)[],
  all: readonly GitOpsObject[],
): readonly SyncedRevision[] {
  const found = roots.flatMap((root) =>
    root.kind === 'Application' ? ofApplication(root) : ofKustomization(root, all),
  );
  return found.filter(
    (one, index) => found.findIndex(({ url, revision }) => url === one.url && revision === one.revision) === index,
  );
}

/** The applied revision outlasts a reboot, after which the source has lost its artifact. */
function ofKustomization(root: Kustomization, all: readonly GitOpsObject[]): readonly SyncedRevision[] {
  const revision = root.status.lastAppliedRevision;
  if (revision === undefined) return [];

  const { sourceRef } = root.spec;
  const repositories = all.filter((one): one is FluxSource => one.kind.endsWith('Repository'));
  const source = resolveFluxReference(sourceRef, root, repositories);

  return [
    {
      tool: 'flux',
      object: titleOf(root),
      url: withoutLogin(source?.spec.url),
      revision,
      ref: /^(?:refs\/(?:heads|tags)\/)?(.+)@/.exec(revision)?.[1],
      ...(sourceRef?.kind === 'GitRepository' && commits(revision, source?.status.artifact.revision)),
    },
  ];
}

/** `status.sync` has the revision that Argo CD compares with. That is the applied one only while the two are equal. */
function ofApplication(root: ArgoApplication): readonly SyncedRevision[] {
  const { sync, history } = root.status;
  const applied = sync.status === 'Synced' ? { ...root.spec, ...sync } : history.at(-1);
  if (applied === undefined) return [];

  const recorded = sourcesIn(applied);
  const sources = recorded.length > 0 ? recorded : sourcesIn(root.spec);

  return sources.flatMap(({ repoURL, chart, targetRevision: target }, index): readonly SyncedRevision[] => {
    const revision = revisionsIn(applied)[index];
    // The revision of a chart is its version.
    if (!revision || chart !== undefined) return [];

    return [
      {
        tool: 'argocd',
        object: titleOf(root),
        url: withoutLogin(repoURL),
        revision,
        ref: ['', 'HEAD', revision].includes(target) ? undefined : target,
        ...(!revision.includes(':') && commits(revision, revisionsIn(sync)[index])),
      },
    ];
  });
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
