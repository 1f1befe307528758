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

const operations = (...list: object[]) => ({ patch: stringify(list), target: { kind: 'HelmRelease' } });
const ofSync = (spec: object) => ({
  'clusters/main/apps.yaml': sync('apps', { path: './apps/main', postBuild, ...spec }),
});
const settings = (data: object, kind = 'ConfigMap', name = 'settings') => ({ kind, metadata: { name }, data });
const SEALED = { ...settings({ SIZE: 'ENC[AES256_GCM,data:AA==]' }, 'Secret', 'sealed'), sops: {} };
const FROM_SEALED = { substituteFrom: [...postBuild.substituteFrom, { kind: 'Secret', name: 'sealed' }] };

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
  const found = findNamedChart({ name: 'net' }, readRepositoryCharts(texts, [], { path }));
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
  ['a JSON patch of the interval', ofMain(operations({ op: 'add', path: '/spec/interval', value: '1h' })), {}],
  ['a JSON patch of a value', ofMain(operations({ op: 'replace', path: '/spec/values/size', value: 3 })), { size: 3 }],
  [
    'a number that is patched over a quoted value',
    {
      'apps/main/kustomization.yaml': overlay(
        { patch: `${stringify(release('net', {})).replace(' {}', '')}  values: { count: "1" }` },
        inline({ values: { count: 2 } }),
      ),
    },
    { count: '2' },
  ],
  ['a quoted variable that is a number', { 'clusters/main/settings.yaml': settings({ HOST: '1' }) }, { host: 1 }],
  [
    'the annotation that turns variables off',
    {
      'apps/main/kustomization.yaml': {
        ...overlay(),
        commonAnnotations: { 'kustomize.toolkit.fluxcd.io/substitute': 'disabled' },
      },
    },
    { host: '${HOST}', size: '${SIZE:=small}' },
  ],
  ['a Kustomization without variables', ofSync({ postBuild: undefined }), { host: '${HOST}', size: '${SIZE:=small}' }],
  [
    "a component that Flux' Kustomization adds",
    {
      ...ofSync({ components: ['../large'] }),
      'apps/large/kustomization.yaml': { kind: 'Component', patches: [inline({ values: { size: 9 } })] },
    },
    { size: 9 },
  ],
  [
    'variables that a parent Kustomization patches in, and that a later one deploys',
    {
      'clusters/main/settings.yaml': sync('settings', { path: './settings' }),
      'settings/kustomization.yaml': { configMapGenerator: [{ name: 'settings', literals: ['HOST=late'] }] },
      'clusters/main/apps.yaml': sync('all', {
        path: './syncs',
        patches: [{ patch: stringify(sync('any', { postBuild })), target: { labelSelector: 'plain notin (true)' } }],
      }),
      'syncs/apps.yaml': sync('apps', { path: './apps/main' }),
    },
    { host: 'late' },
  ],
  [
    "a Kustomization that deploys the cluster's folder and itself",
    {
      ...ofSync({ postBuild: { substitute: { HOST: '${OUTER}' } } }),
      'clusters/main/self.yaml': sync('self', {
        path: './clusters/main',
        postBuild: { substitute: { OUTER: 'outer' } },
      }),
    },
    { host: 'outer' },
  ],
  [
    'a Kustomization of the root of another repository',
    { 'clusters/main/other.yaml': sync('other', { path: './', sourceRef: { name: 'other' }, targetNamespace: 'b' }) },
    {},
  ],
  [
    'an optional ConfigMap that only another cluster has',
    {
      ...ofMain(inline({ valuesFrom: [{ kind: 'ConfigMap', name: 'more', optional: true }] })),
      'clusters/staging/more.yaml': settings({ 'values.yaml': 'more: 1' }, 'ConfigMap', 'more'),
    },
    {},
  ],
  [
    'an optional Secret that is encrypted',
    {
      ...ofMain(inline({ valuesFrom: [{ kind: 'Secret', name: 'sealed', valuesKey: 'SIZE', optional: true }] })),
      'clusters/main/sealed.yaml': SEALED,
    },
    {},
  ],
  ['a post-renderer, which changes no value', ofMain(inline({ postRenderers: [{ kustomize: {} }] })), {}],
  ['an overlay that includes itself', { 'apps/main/kustomization.yaml': { resources: ['.', '../base'] } }, {}],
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
  [
    'defaults that are always substituted',
    { ...ofSync({ postBuild: { substituteStrategy: 'Always' } }), ...ofMain(inline({ values: { host: '${N:=2}' } })) },
    { host: 2 },
  ],
  [
    'an OCIRepository inside the release',
    ofMain(
      inline({ chartRef: null, chart: { kind: 'OCIRepository', spec: { url: 'oci://a/net', ref: { tag: 'v6' } } } }),
    ),
    { version: 'v6' },
  ],
  ['a namesake without a chart', { 'clusters/main/stub.yaml': release('net', {}) }, {}],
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
  ['through clusters/staging/apps.yaml', {}, undefined],
  ['the variable HOST', { 'clusters/main/settings.yaml': settings({}) }, 'clusters/main'],
  [
    'the variable SIZE',
    { ...ofSync({ postBuild: FROM_SEALED }), 'clusters/main/sealed.yaml': SEALED },
    'clusters/main',
  ],
  ['the value of ${HOST%n}', ofMain(inline({ values: { cut: '${HOST%n}' } })), 'clusters/main'],
  ['a patch in apps/main', ofMain(operations({ op: 'remove', path: '/spec/values/absent' })), 'clusters/main'],
  ['the file apps/main/gone.yaml', ofMain({ path: 'gone.yaml' }), 'clusters/main'],
  [
    '`transformers` in apps/main',
    { 'apps/main/kustomization.yaml': { ...overlay(), transformers: ['own.yaml'] } },
    'clusters/main',
  ],
  ['the component https://git.test/c', ofSync({ components: ['https://me:token@git.test/c'] }), 'clusters/main'],
  ['`substituteStrategy`', ofSync({ postBuild: { ...postBuild, substituteStrategy: 'Later' } }), 'clusters/main'],
  ['the version of its digest', withRef({ digest: 'sha256:0' }), 'clusters/main'],
])('%s is named, not guessed', (lacking, changes, path) => {
  expect(() => chartOf(changes, path)).toThrow(lacking);
});

test.each<[string, number, (next: string) => object]>([
  ['200 levels of overlays', 300, (next) => ({ resources: [next] })],
  ['20000 overlays and components', 30, (next) => ({ components: [next, next] })],
])('a build ends at %s', (limit, length, including) => {
  const folders = Array.from({ length }, (_, at) => [`f${at}/kustomization.yaml`, including(`../f${at + 1}`)] as const);

  expect(() => chartOf(Object.fromEntries(folders), 'clusters/main')).toThrow(`f0 includes more than ${limit}`);
});

test.each([
  ['(?i)NET', 1],
  ['(a+)+b', 'small'],
])("the target %s is matched as by Go's regular expressions", (name, size) => {
  const patches = [{ ...inline({ values: { size: 1 } }), target: { name } }];
  const changes = {
    'apps/main/kustomization.yaml': { resources: ['../base', 'long.yaml'], patches },
    'apps/main/long.yaml': settings({}, 'ConfigMap', 'a'.repeat(50)),
  };

  expect(chartOf(changes, 'clusters/main')).toMatchObject({ size });
});
