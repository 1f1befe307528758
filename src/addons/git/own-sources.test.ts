import { expect, test } from 'vitest';
import { stringify } from 'yaml';
import { readRepositoryCharts } from './repository-charts.ts';

const OWN = 'https://git.test/home/ops';
const OTHER = 'https://git.test/vendor/operator';

const object = (apiVersion: string, kind: string) => (name: string, spec: object) => ({
  apiVersion,
  kind,
  metadata: { name },
  spec,
});
const repository = (name: string, url: string) => object('source.toolkit.fluxcd.io/v1', 'GitRepository')(name, { url });
const sync = (source: string, path: string) =>
  object('kustomize.toolkit.fluxcd.io/v1', 'Kustomization')(path, {
    path,
    sourceRef: { kind: 'GitRepository', name: source },
  });
const application = (repoURL: string, path: string) =>
  object('argoproj.io/v1alpha1', 'Application')(path, { source: { repoURL, path } });

/** The folders that are deployed if the cluster's folder has these objects. */
function deployedFolders(objects: readonly object[], repo: string | undefined): readonly string[] {
  const settings = stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'settings' } });
  const files = new Map([
    ['cluster/all.yaml', objects.map((one) => stringify(one)).join('---\n')],
    ...['apps', 'infra', 'deploy'].map((folder) => [`${folder}/settings.yaml`, settings] as const),
  ]);

  const { deployed } = readRepositoryCharts(files, [], { path: 'cluster', repo });
  return [...deployed.keys()].map((file) => file.split('/')[0] ?? '');
}

const USUAL = sync('flux-system', 'apps');
const SECOND = sync('second', 'deploy');
const OF_HOME = [repository('home', OWN), sync('home', 'apps'), sync('home', 'infra')];

test.each([
  ['another repository', [USUAL, SECOND, repository('second', OTHER)], OWN, false],
  ['another repository, as the only source in Git', [SECOND, repository('second', OTHER)], OWN, false],
  ['another repository, without a URL in the file', [USUAL, SECOND, repository('second', OTHER)], undefined, false],
  [
    'another repository, beside a source with more paths',
    [...OF_HOME, SECOND, repository('second', OTHER)],
    undefined,
    false,
  ],
  ['this repository over SSH', [USUAL, SECOND, repository('second', 'ssh://git@git.test/home/ops.git')], OWN, true],
  [
    'the URL of the usual source',
    [USUAL, SECOND, repository('flux-system', OWN), repository('second', OWN)],
    undefined,
    true,
  ],
  ['a source that is not in Git', [USUAL, SECOND], OWN, true],
  ['a URL with a variable', [USUAL, SECOND, repository('second', '${URL}')], OWN, true],
  ["the source of the cluster's folder", [sync('second', 'cluster'), SECOND, repository('second', OTHER)], OWN, true],
  ['another repository in Argo CD', [application(OWN, 'apps'), application(OTHER, 'deploy')], OWN, false],
  ['this repository in Argo CD', [application('git@git.test:home/ops.git', 'deploy')], OWN, true],
])('a path of %s', (_, objects, repo, isFollowed) => {
  expect(deployedFolders(objects, repo).includes('deploy')).toBe(isFollowed);
});
