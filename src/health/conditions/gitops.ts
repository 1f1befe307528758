/** The sync status reported by Argo CD and Flux. Sync problems are reported but do not fail a run, since fixing them is up to those tools. */
import { objectText, referenceOf } from '../../kubernetes/addons/manifests.ts';
import { unsyncedObjects, type UnsyncedObject } from '../../kubernetes/addons/sync-state.ts';
import type { LiveObject, ObjectSelection } from '../../kubernetes/port.ts';
import { skipped, succeeded, waiting, type HealthCheck, type Verdict } from '../check.ts';
import { askKubernetes } from '../ask-kubernetes.ts';
import { fetchAdvice } from '../fetch-advice.ts';
import { withResourceHealth } from '../../kubernetes/addons/argo-health.ts';
import { APPLICATION_SETS } from '../../kubernetes/addons/first-sync.ts';

/** A Kustomization may only repeat the failure of its HelmRelease, so it comes later. */
const KINDS = [
  { apiVersion: 'argoproj.io/v1alpha1', plural: 'applications' },
  { apiVersion: 'helm.toolkit.fluxcd.io/v2', plural: 'helmreleases' },
  { apiVersion: 'kustomize.toolkit.fluxcd.io/v1', plural: 'kustomizations' },
] as const;

/** Sources are listed only when they are not in sync, since a Kustomization reports just that its source is missing. */
const SOURCES = ['gitrepositories', 'ocirepositories', 'helmrepositories', 'helmcharts', 'buckets'].map((plural) => ({
  apiVersion: 'source.toolkit.fluxcd.io/v1',
  plural,
}));

export const gitOps: HealthCheck = {
  name: 'gitops',
  title: 'GitOps is in sync',
  stage: 'ready',
  check: (input) =>
    askKubernetes(input, async ({ objects }) => {
      const list = async (kinds: readonly ObjectSelection[]): Promise<readonly LiveObject[]> =>
        (await Promise.all(kinds.map((kind) => objects.list(kind, { signal: input.signal })))).flat();
      const [sources, synced] = await Promise.all([list([...SOURCES, APPLICATION_SETS]), list(KINDS)]);
      const all = await withResourceHealth(objects, [...sources, ...synced], input.signal);
      const advice = new Map(all.map((live) => [objectText(referenceOf(live)), fetchAdvice(input.cluster, live)]));
      const unsynced = unsyncedObjects(all, input.now).map((one) => ({
        ...one,
        advice: advice.get(one.object) ?? one.advice,
      }));
      const listed = new Set(unsynced.map(({ object }) => object));
      const inSync = synced.map((live) => objectText(referenceOf(live))).filter((name) => !listed.has(name));
      if (unsynced.length + inSync.length === 0) return skipped('neither Argo CD nor Flux syncs anything here');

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
