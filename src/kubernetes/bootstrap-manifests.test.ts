import { expect, test } from 'vitest';
import { serverSideApply } from '../sim/cluster/managed-fields.ts';
import { compareManifests, syncManifests } from './bootstrap-manifests.ts';
import type { ServerSideApplyOptions, LiveObject, Manifest, ObjectServer } from './port.ts';

type Server = Pick<ObjectServer, 'get' | 'kinds' | 'apply'>;

/** An in-memory namespace that uses the simulator's field ownership rules. */
function memory(): {
  readonly server: ObjectServer;
  readonly write: (object: Manifest, manager: string) => void;
  image: (name: string) => unknown;
} {
  const objects = new Map<string, LiveObject>();
  const live = (value: object, name: string): LiveObject =>
    Object.assign({ apiVersion: '', kind: '', metadata: { name, uid: name, resourceVersion: '1' } }, value);
  const put = (
    object: Manifest,
    { manager, force, dryRun }: ServerSideApplyOptions,
  ): ReturnType<ObjectServer['apply']> => {
    const { name } = object.metadata;
    const outcome = serverSideApply(objects.get(name), { ...object }, { manager, time: '2026-01-01T00:00:00Z' }, force);
    if ('conflicts' in outcome) return Promise.resolve({ kind: 'conflict', fields: outcome.conflicts });
    const next = live(outcome.object, name);
    if (dryRun !== true) objects.set(name, next);
    return Promise.resolve({ kind: 'applied', object: next });
  };
  const server: Server = {
    get: async ({ name }) => objects.get(name),
    kinds: async () => [{ kind: 'ConfigMap', plural: 'configmaps', isNamespaced: true }],
    apply: (_place, object, how) => put(object, how),
  };

  return {
    server: Object.assign(Object.create(null), server),
    write: (object, manager) => void put(object, { manager, force: true }),
    image: (name) => objects.get(name)?.['data'],
  };
}

function map(
  name: string,
  data: Readonly<Record<string, string>>,
  annotations?: Readonly<Record<string, string>>,
): Manifest {
  const metadata = { name, namespace: 'kube-system', ...(annotations === undefined ? {} : { annotations }) };
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata, data };
}

test('an object is updated from its manifest only if Talos still owns it', async () => {
  const { server, write, image } = memory();
  write(map('behind', { version: '1' }), 'talos');
  write(map('same', { version: '2' }), 'talos');
  write(map('edited', { version: '1' }), 'talos');
  write(map('edited', { version: 'mine' }), 'kubectl-edit');
  write(map('argo', { version: '1' }), 'talos');
  write(
    map('argo', { version: '1' }, { 'argocd.argoproj.io/tracking-id': 'net:/ConfigMap:kube-system/argo' }),
    'argocd-controller',
  );
  const manifests = ['behind', 'same', 'edited', 'argo', 'removed'].map((name) => map(name, { version: '2' }));

  const before = await compareManifests(server, manifests, {});
  const changed = await syncManifests(server, manifests, {});

  expect(before.map(({ state, why }) => [state, why])).toEqual([
    ['behind', undefined],
    ['same', undefined],
    ['edited', 'kubectl-edit has changed .data.version'],
    ['foreign', 'it belongs to Argo CD (Application net)'],
    ['absent', undefined],
  ]);
  expect(changed).toEqual(['ConfigMap kube-system/behind']);
  expect(['behind', 'edited', 'argo', 'removed'].map(image)).toEqual([
    { version: '2' },
    { version: 'mine' },
    { version: '1' },
    undefined,
  ]);
});

test('an object annotated for Helm is left alone, unless the annotation comes from its manifest', async () => {
  const { server, write } = memory();
  const mark = { 'meta.helm.sh/release-name': 'net' };
  write(map('marked', { version: '1' }), 'talos');
  write(map('marked', { version: '1' }, mark), 'kubectl-annotate');
  write(map('rendered', { version: '1' }, mark), 'talos');

  const looks = await compareManifests(
    server,
    [map('marked', { version: '2' }), map('rendered', { version: '2' }, mark)],
    {},
  );

  expect(looks).toMatchObject([
    { state: 'foreign', why: 'it belongs to Helm (release default/net)' },
    { state: 'behind' },
  ]);
});

test.each([
  ['first', undefined],
  ['next', { 'deployment.kubernetes.io/revision': '1' }],
])('an object is not behind because its controller notes the %s revision during the comparison', async (_, before) => {
  const { server, write } = memory();
  const manifest = map('web', { version: '1' });
  write(manifest, 'talos');
  write(map('web', {}, before), 'kube-controller-manager');
  const get: ObjectServer['get'] = async (place) => {
    const live = await server.get(place);
    write(map('web', {}, { 'deployment.kubernetes.io/revision': '2' }), 'kube-controller-manager');
    return live;
  };

  expect(await compareManifests({ ...server, get }, [manifest], {})).toMatchObject([{ state: 'same' }]);
});
