/** The sync status reported by Argo CD and Flux. Sync problems are reported but do not fail a run, since fixing them is up to those tools. */
import { unsyncedObjects, type UnsyncedObject } from '../../kubernetes/addons/sync-state.ts';
import { APPLICATION_SETS, APPLICATIONS } from '../../kubernetes/kinds/argocd.ts';
import { titleOf } from '../../kubernetes/kinds/fields.ts';
import {
  BUCKETS,
  GIT_REPOSITORIES,
  HELM_CHARTS,
  HELM_RELEASES,
  HELM_REPOSITORIES,
  KUSTOMIZATIONS,
  OCI_REPOSITORIES,
} from '../../kubernetes/kinds/flux.ts';
import { listGitOpsObjects } from '../../kubernetes/kinds/gitops.ts';
import { skipped, succeeded, waiting, type HealthCheck, type Verdict } from '../check.ts';
import { askKubernetes } from '../ask-kubernetes.ts';
import { fetchAdvice } from '../fetch-advice.ts';
import { withResourceHealth } from '../../kubernetes/addons/argo-health.ts';

/** A Kustomization may only repeat the failure of its HelmRelease, so it comes later. */
const KINDS = [APPLICATIONS, HELM_RELEASES, KUSTOMIZATIONS];

/** Sources are listed only when they are not in sync, since a Kustomization reports just that its source is missing. */
const SOURCES = [GIT_REPOSITORIES, OCI_REPOSITORIES, HELM_REPOSITORIES, HELM_CHARTS, BUCKETS, APPLICATION_SETS];

export const gitOps: HealthCheck = {
  name: 'gitops',
  title: 'GitOps is in sync',
  stage: 'ready',
  check: (input) =>
    askKubernetes(input, async ({ objects }) => {
      const { signal } = input;
      const [sources, synced] = await Promise.all([
        listGitOpsObjects(objects, SOURCES, { signal }),
        listGitOpsObjects(objects, KINDS, { signal }),
      ]);
      const all = await withResourceHealth(objects, [...sources, ...synced], signal);

      const advice = new Map(all.map((one) => [titleOf(one), fetchAdvice(input.cluster, one)]));
      const unsynced = unsyncedObjects(all, input.now).map((one) => ({
        ...one,
        advice: advice.get(one.object) ?? one.advice,
      }));
      const listed = new Set(unsynced.map(({ object }) => object));
      const inSync = synced.map(titleOf).filter((name) => !listed.has(name));
      if (unsynced.length + inSync.length === 0) return skipped('neither Argo CD nor Flux is syncing this cluster');

      return { ...verdictOn(unsynced, inSync), ...(unsynced.length > 0 && { unsynced }) };
    }),
};

function verdictOn(unsynced: readonly UnsyncedObject[], inSync: readonly string[]): Verdict {
  const evidence = [...unsynced.map(lineOf), ...inSync.map((name) => `${name}: in sync`)];
  const late = unsynced.filter(({ state }) => state !== 'suspended');
  const total = late.length + inSync.length;
  const suspended = unsynced.length === late.length ? '' : `, ${unsynced.length - late.length} suspended`;
  const count = `${inSync.length} of ${total} in sync${suspended}`;
  const [first] = late;
  if (first === undefined) return succeeded(count, evidence);

  const unmet = late.map(lineOf);
  if (first.state === 'failed')
    return { ...waiting(`${late.length} of ${total} not in sync: ${lineOf(first)}`, evidence), unmet };

  const tool = first.object.startsWith('Application ') ? 'Argo CD' : 'Flux';
  const work = late.some(({ isNew }) => isNew) ? 'installing' : 'syncing';
  return { ...waiting(`${tool} is still ${work}: ${count}`, evidence), unmet, isInProgress: true };
}

function lineOf({ object, why }: UnsyncedObject): string {
  return `${object}: ${why}`;
}
