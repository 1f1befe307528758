import { expect, test } from 'vitest';
import { stringify } from 'yaml';
import { findNamedChart } from './named-chart.ts';
import { readRepositoryCharts } from './repository-charts.ts';

const object = (apiVersion: string, kind: string) => (name: string, spec: object) => ({
  apiVersion,
  kind,
  metadata: { name },
  spec,
});
const sync = object('kustomize.toolkit.fluxcd.io/v1', 'Kustomization');
const release = object('helm.toolkit.fluxcd.io/v2', 'HelmRelease');
const source = object('source.toolkit.fluxcd.io/v1', 'OCIRepository');
const postBuild = { substituteFrom: [{ kind: 'ConfigMap', name: 'settings' }] };
const overlay = (...patches: object[]) => ({ resources: ['../base'], patches });
const inline = (spec: object) => ({ patch: stringify(release('net', spec)) });
const withRef = (ref: object) => ({ 'apps/base/source.yaml': source('net', { url: 'oci://charts.test/net', ref }) });
const ofMain = (...patches: object[]) => ({ 'apps/main/kustomization.yaml': overlay(...patches) });

/** Two clusters share one base. */
function chartOf(changes: Record<string, object>, path?: string) {
  const files: Record<string, object> = {
    'apps/base/kustomization.yaml': { resources: ['release.yaml', 'source.yaml'] },
    'apps/base/release.yaml': release('net', {
      chartRef: { kind: 'OCIRepository', name: 'net' },
      values: { host: '${HOST}', size: '${SIZE:=small}' },
    }),
    ...withRef({ tag: '1.0.0' }),
  };
  for (const name of ['main', 'staging']) {
    files[`clusters/${name}/apps.yaml`] = sync('apps', { path: `./apps/${name}`, postBuild });
    files[`clusters/${name}/settings.yaml`] = {
      kind: 'ConfigMap',
      metadata: { name: 'settings' },
      data: { HOST: name },
    };
    files[`apps/${name}/kustomization.yaml`] = overlay();
  }
  const texts = new Map(Object.entries({ ...files, ...changes }).map(([file, value]) => [file, stringify(value)]));
  const found = findNamedChart({ name: 'net' }, readRepositoryCharts(texts, [], path), path);
  return { version: found.version, ...found.source.values };
}

const OF_STAGING = { 'apps/staging/kustomization.yaml': overlay(inline({ values: { size: 'tiny' } })) };

test.each([
  ['variables of the same name in another cluster', {}, {}],
  [
    'a variable of another application',
    { 'clusters/main/db.yaml': sync('db', { path: './db', postBuild: { substitute: { SIZE: 'large' } } }) },
    {},
  ],
  ["another cluster's patch", OF_STAGING, {}],
  [
    'a patch in a file',
    {
      ...ofMain({ path: 'net.yaml' }),
      'apps/main/net.yaml': release('net', { values: { size: null, of: '${HOST}' } }),
    },
    { size: undefined, of: 'main' },
  ],
  [
    'a patch of the source',
    ofMain({ patch: stringify(source('net', { ref: { tag: '2.0.0' } })) }),
    { version: '2.0.0' },
  ],
  ['a patch of another release', ofMain({ ...inline({ values: { size: 1 } }), target: { name: 'db.*' } }), {}],
  ['a JSON patch of the interval', ofMain({ patch: '- { op: remove, path: /spec/interval }' }), {}],
  [
    "Flux' patch on top of an overlay",
    {
      ...ofMain(inline({ values: { size: 1, more: 1 } })),
      'clusters/main/apps.yaml': sync('apps', {
        path: './apps/main',
        postBuild,
        patches: [inline({ values: { size: 2 } })],
      }),
    },
    { size: 2, more: 1 },
  ],
  ['a range beside a tag', withRef({ tag: '1.0.0', semver: '2.x' }), { version: '2.x' }],
  [
    'a value with a target path',
    {
      ...ofMain(inline({ valuesFrom: [{ kind: 'ConfigMap', name: 'one', valuesKey: 'count', targetPath: 'a.b' }] })),
      'clusters/main/one.yaml': { kind: 'ConfigMap', metadata: { name: 'one' }, data: { count: '3' } },
    },
    { a: { b: 3 } },
  ],
])('a cluster gets what Flux would install, with %s', (_, changes, expected) => {
  expect(chartOf(changes, 'clusters/main')).toEqual({ version: '1.0.0', host: 'main', size: 'small', ...expected });
});

test.each([
  ['the variable HOST', {}, undefined],
  ['a patch in apps/staging', { ...OF_STAGING, ...ofMain(inline({ values: { size: 1 } })) }, undefined],
  ['a patch in apps/main', ofMain({ patch: '- { op: remove, path: /spec/values/size }' }), 'clusters/main'],
  ['the version of its digest', withRef({ digest: 'sha256:0' }), 'clusters/main'],
])('%s is named, not guessed', (lacking, changes, path) => {
  expect(() => chartOf(changes, path)).toThrow(lacking);
});
