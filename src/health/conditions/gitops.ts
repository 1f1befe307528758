/** The sync status reported by Argo CD and Flux. Sync problems are reported but do not fail a run, since fixing them is up to those tools. */
import { objectText } from '../../kubernetes/addons/manifests.ts';
import { stateOf } from '../../kubernetes/addons/state.ts';
import type { LiveObject, ObjectSelection } from '../../kubernetes/port.ts';
import { skipped, succeeded, waiting, type HealthCheck } from '../check.ts';
import { askKubernetes } from '../ask-kubernetes.ts';

const KINDS = [
  { apiVersion: 'argoproj.io/v1alpha1', plural: 'applications' },
  { apiVersion: 'kustomize.toolkit.fluxcd.io/v1', plural: 'kustomizations' },
  { apiVersion: 'helm.toolkit.fluxcd.io/v2', plural: 'helmreleases' },
] as const;

/** Sources are listed only when they fail, since a Kustomization reports just that its source is missing. */
const SOURCES = ['gitrepositories', 'ocirepositories', 'helmrepositories'].map((plural) => ({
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
      const [sources, synced] = await Promise.all([list(SOURCES), list(KINDS)]);
      const found = [...sources.filter((source) => stateOf(source).kind !== 'current'), ...synced];
      if (found.length === 0) return skipped('neither Argo CD nor Flux syncs anything here');
      const seen = found.map((object) => {
        const { name, namespace } = object.metadata;
        const state = stateOf(object);
        const text = objectText({ ...object, name, ...(namespace === undefined ? {} : { namespace }) });
        return state.kind === 'current'
          ? { text: `${text}: in sync` }
          : { text: `${text}: ${state.why}`, isLate: true };
      });
      const evidence = seen.map(({ text }) => text);
      const unsyncedObjects = seen.filter(({ isLate }) => isLate === true);
      const [first] = unsyncedObjects;
      if (first === undefined) return succeeded(`${found.length} of ${found.length} in sync`, evidence);
      return {
        ...waiting(`${unsyncedObjects.length} of ${found.length} not in sync: ${first.text}`, evidence),
        unmet: unsyncedObjects.map(({ text }) => text),
      };
    }),
};
