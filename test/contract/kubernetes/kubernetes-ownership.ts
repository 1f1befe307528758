/** What a real and a simulated kube-apiserver must both do with who owns which field and object, and what Ichor's add-ons make of it. */
import { describe, expect, test } from 'vitest';
import { applyAddon, type Addon, type AddonOutcome } from '../../../src/kubernetes/addons/apply.ts';
import { handOver } from '../../../src/kubernetes/addons/hand-over.ts';
import { installedAddons, readInventory } from '../../../src/kubernetes/addons/inventory.ts';
import { ownerOf } from '../../../src/kubernetes/addons/owner.ts';
import { removeAddon } from '../../../src/kubernetes/addons/remove.ts';
import { compareManifests, syncManifests } from '../../../src/kubernetes/bootstrap-manifests.ts';
import { readKeptSecrets } from '../../../src/kubernetes/kept-secrets.ts';
import { objects } from '../../../src/kubernetes/objects.ts';
import type {
  KubernetesSession,
  LiveObject,
  Manifest,
  ObjectAddress,
  ObjectServer,
} from '../../../src/kubernetes/port.ts';
import { poll } from '../../support/poll.ts';

export interface ClusterUnderTest {
  readonly session: KubernetesSession;
  /** On a virtual clock nothing goes on by itself. */
  run<T>(task: Promise<T>): Promise<T>;
}

const { signal } = new AbortController();
const place = (name: string, plural = 'configmaps'): ObjectAddress => ({
  apiVersion: 'v1',
  plural,
  namespace: 'default',
  name,
});

const configMap = (name: string, data: Readonly<Record<string, string>>): Manifest => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name, namespace: 'default' },
  data,
});

function deployment(
  name: string,
  containers: readonly Readonly<Record<string, unknown>>[],
  replicas?: number,
): Manifest {
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name, namespace: 'default' },
    spec: {
      ...(replicas === undefined ? {} : { replicas }),
      selector: { matchLabels: { app: name } },
      template: { metadata: { labels: { app: name } }, spec: { containers } },
    },
  };
}

const definition: Manifest = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'pools.example.org' },
  spec: {
    group: 'example.org',
    scope: 'Cluster',
    names: { kind: 'Pool', listKind: 'PoolList', plural: 'pools', singular: 'pool' },
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        schema: { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } },
      },
    ],
  },
};

const pool: Manifest = { apiVersion: 'example.org/v1', kind: 'Pool', metadata: { name: 'one' }, spec: { size: 3 } };

/** Lets somebody else write to each object just before its first patch, as a controller may at any time. */
function withRivalWriter(server: ObjectServer): ObjectServer {
  const written = new Set<string>();
  return {
    ...server,
    patch: async (address, ...rest) => {
      const key = JSON.stringify(address);
      if (!written.has(key)) await server.merge(address, { metadata: { annotations: { rival: 'was here' } } });
      written.add(key);
      return server.patch(address, ...rest);
    },
  };
}

/** Without a cluster its tests are skipped, each by its name. */
export function describeOwnership(name: string, cluster: (() => ClusterUnderTest) | undefined): void {
  const on = <T>(task: (server: ObjectServer) => Promise<T>): Promise<T> => {
    if (cluster === undefined) throw new Error(`there is no ${name}`);
    const { session, run } = cluster();
    return run(task(session.objects));
  };
  const apply = async (
    addon: Omit<Addon, 'name' | 'title'> & { readonly name?: string },
    force = false,
  ): Promise<AddonOutcome> => {
    const whole = { name: 'test', title: 'test', ...addon };
    return poll(
      'the kinds of the add-on to be served',
      async () => {
        const outcome = await on((server) => applyAddon(server, whole, { signal, force }));
        return (outcome.kind !== 'waiting' || !outcome.waitingFor.includes('to be served')) && outcome;
      },
      { intervalMs: 0 },
    );
  };
  const get = (address: ObjectAddress): Promise<LiveObject | undefined> => on((server) => server.get(address));

  describe.skipIf(cluster === undefined)(`who owns what: ${name}`, () => {
    test('a field that is not applied any more goes, unless somebody else has it', async () => {
      const as = (manager: string) => ({ manager, force: false });
      await on((server) => server.apply(place('fields'), configMap('fields', { a: '1', b: '2', c: '3' }), as('one')));
      await on((server) => server.apply(place('fields'), configMap('fields', { c: '3', d: '4' }), as('two')));
      const answer = await on((server) => server.apply(place('fields'), configMap('fields', { a: '1' }), as('one')));

      expect(answer).toMatchObject({ kind: 'applied', object: { data: { a: '1', c: '3', d: '4' } } });
      expect((await get(place('fields')))?.['data']).toEqual({ a: '1', c: '3', d: '4' });
    });

    test('what a manifest of Talos drops goes, also from objects that were not applied, and a Secret follows it', async () => {
      const web = (env: readonly unknown[]) => deployment('made', [{ name: 'web', image: 'web:1', env }], 0);
      const secret = (data: Readonly<Record<string, string>>): Manifest => ({
        ...configMap('made', data),
        kind: 'Secret',
      });
      const a = { name: 'A', value: '1' };
      const made = [
        [place('made'), configMap('made', { a: '1', b: '2' }), configMap('made', { a: '1' })],
        [place('made', 'secrets'), secret({ a: 'b2xk' }), secret({ a: 'bmV3' })],
        [{ ...place('made', 'deployments'), apiVersion: 'apps/v1' }, web([a, { name: 'B', value: '2' }]), web([a])],
      ] as const;

      for (const [address, before] of made) {
        await on((server) => server.apply(address, before, { manager: 'talos', force: true }));
        const [entry] = objects((await get(address))?.metadata.managedFields);
        const value = [{ ...entry, operation: 'Update' }];
        await on((server) => server.patch(address, [{ op: 'replace', path: '/metadata/managedFields', value }]));
      }

      const manifests = made.map(([, , after]) => after);

      const changed = await on((server) => syncManifests(withRivalWriter(server), manifests, {}));

      expect(changed).toHaveLength(3);
      expect((await get(made[0][0]))?.['data']).toEqual({ a: '1' });
      expect((await get(made[1][0]))?.['data']).toEqual({ a: 'bmV3' });
      expect(JSON.stringify((await get(made[2][0]))?.['spec'])).toMatch(/^(?!.*"B").*"A"/);

      const looks = await on((server) => compareManifests(server, manifests, {}));
      expect(looks.map(({ state, isCreated }) => [state, isCreated])).toEqual(made.map(() => ['same', undefined]));
    });

    test('another value for a field of somebody else is a conflict that names both, and force takes the field', async () => {
      const as = (manager: string, force = false) => ({ manager, force });
      await on((server) => server.apply(place('conflict'), configMap('conflict', { a: '1' }), as('one')));
      const other = configMap('conflict', { a: '2' });

      expect(await on((server) => server.apply(place('conflict'), other, as('two')))).toEqual({
        kind: 'conflict',
        fields: [{ field: '.data.a', manager: 'one' }],
      });
      expect((await get(place('conflict')))?.['data']).toEqual({ a: '1' });

      await on((server) => server.apply(place('conflict'), other, as('two', true)));
      await on((server) => server.apply(place('conflict'), configMap('conflict', {}), as('one')));
      expect((await get(place('conflict')))?.['data']).toEqual({ a: '2' });
    });

    test('containers are told apart by their names', async () => {
      const address = { ...place('web', 'deployments'), apiVersion: 'apps/v1' };
      const web = { name: 'web', image: 'web:1' };
      const sidecar = { name: 'sidecar', image: 'sidecar:1' };
      await on((server) => server.apply(address, deployment('web', [web]), { manager: 'one', force: false }));
      await on((server) => server.apply(address, deployment('web', [sidecar]), { manager: 'two', force: false }));
      await on((server) =>
        server.apply(address, deployment('web', [{ name: 'web', image: 'web:2' }]), { manager: 'one', force: false }),
      );

      expect(await get(address)).toMatchObject({
        spec: {
          template: {
            spec: {
              containers: [
                { name: 'web', image: 'web:2' },
                { name: 'sidecar', image: 'sidecar:1' },
              ],
            },
          },
        },
      });
    });

    test('an entry in managedFields is taken out for the version that was read, and changes no value', async () => {
      await on((server) =>
        server.apply(place('entry'), configMap('entry', { a: '1' }), { manager: 'one', force: false }),
      );
      const live = await get(place('entry'));
      const version = live?.metadata.resourceVersion;
      const out = (resourceVersion: unknown) => [
        { op: 'test' as const, path: '/metadata/resourceVersion', value: resourceVersion },
        { op: 'replace' as const, path: '/metadata/managedFields', value: [{}] },
      ];

      await expect(on((server) => server.patch(place('entry'), out('1')))).rejects.toMatchObject({ code: 'failed' });
      const patched = await on((server) => server.patch(place('entry'), out(version)));
      expect(patched).toMatchObject({ data: { a: '1' } });
      expect(patched.metadata['managedFields'] ?? []).toEqual([]);
    });

    test('another object of the same name is not removed', async () => {
      await on((server) => server.apply(place('uid'), configMap('uid', {}), { manager: 'one', force: false }));
      await on((server) => server.remove(place('uid'), '00000000-0000-0000-0000-000000000000'));
      const live = await get(place('uid'));

      expect(live?.kind).toBe('ConfigMap');
      await on((server) => server.remove(place('uid'), live?.metadata.uid ?? ''));
      expect(await get(place('uid'))).toBeUndefined();
      await on((server) => server.remove(place('uid'), live?.metadata.uid ?? ''));
    });

    test('an add-on is applied, applied again without a change, and what it drops is removed', async () => {
      const first = configMap('kept', { a: '1' });
      const second = configMap('dropped', { a: '1' });
      const done = { kind: 'applied', leftAlone: [], kept: [] };

      expect(await apply({ digest: 'd1', objects: [first, second] })).toEqual(done);
      const before = await get(place('kept'));
      expect(await apply({ digest: 'd1', objects: [first, second] })).toEqual(done);
      expect((await get(place('kept')))?.metadata.resourceVersion).toBe(before?.metadata.resourceVersion);
      expect(ownerOf(before ?? raise())).toEqual({ kind: 'ichor', addon: 'test' });

      expect(await apply({ digest: 'd2', objects: [first] })).toEqual(done);
      expect(await get(place('dropped'))).toBeUndefined();
      const inventory = await on((server) => readInventory(server, 'test'));
      expect(inventory).toMatchObject({ digest: 'd2', objects: [{ kind: 'ConfigMap', name: 'kept' }] });
    });

    test('a custom object waits until its kind is served, and its definition outlives the add-on', async () => {
      const outcome = await apply({ name: 'custom', digest: 'd', objects: [pool, definition] });
      const address = { apiVersion: 'example.org/v1', plural: 'pools', name: 'one' };

      expect(outcome).toMatchObject({ kind: 'applied' });
      expect(await get(address)).toMatchObject({ spec: { size: 3 } });
      expect(await apply({ name: 'custom', digest: 'e', objects: [] })).toMatchObject({
        kept: [{ kind: 'CustomResourceDefinition', name: 'pools.example.org' }],
      });
      expect(await get(address)).toBeUndefined();
    });

    test('what somebody else made is left alone, said to be theirs, and never removed', async () => {
      const theirs = configMap('theirs', { a: 'theirs' });
      await on((server) => server.apply(place('theirs'), theirs, { manager: 'kubectl', force: false }));

      expect(await apply({ name: 'polite', digest: 'd', objects: [configMap('theirs', { a: 'ours' })] })).toEqual({
        kind: 'applied',
        kept: [],
        leftAlone: [
          {
            object: { apiVersion: 'v1', kind: 'ConfigMap', namespace: 'default', name: 'theirs' },
            owner: { kind: 'other', managers: ['kubectl'] },
          },
        ],
      });

      await apply({ name: 'polite', digest: 'e', objects: [] });
      expect((await get(place('theirs')))?.['data']).toEqual({ a: 'theirs' });
    });

    test('what GitOps has taken over since is not changed and not removed', async () => {
      await apply({ name: 'handed', digest: 'd', objects: [configMap('handed', { a: '1' })] });
      const labels = {
        'kustomize.toolkit.fluxcd.io/name': 'apps',
        'kustomize.toolkit.fluxcd.io/namespace': 'flux-system',
      };
      const taken = configMap('handed', { a: 'from Git' });
      await on((server) =>
        server.apply(
          place('handed'),
          { ...taken, metadata: { ...taken.metadata, labels } },
          { manager: 'kustomize-controller', force: true },
        ),
      );

      const outcome = await apply({ name: 'handed', digest: 'e', objects: [configMap('handed', { a: '2' })] });
      expect(outcome).toMatchObject({
        leftAlone: [{ owner: { kind: 'flux', by: 'Kustomization', name: 'flux-system/apps' } }],
      });

      await apply({ name: 'handed', digest: 'f', objects: [] });
      expect((await get(place('handed')))?.['data']).toEqual({ a: 'from Git' });
    });

    test('what GitOps has taken over is let go of, so that a field that Git drops later goes', async () => {
      await apply({ name: 'given', digest: 'd', objects: [configMap('given', { a: '1', b: '2' })] });
      const labels = { 'kustomize.toolkit.fluxcd.io/name': 'apps' };
      const fromGit = (data: Readonly<Record<string, string>>): Manifest => {
        const object = configMap('given', data);
        return { ...object, metadata: { ...object.metadata, labels } };
      };
      const how = { manager: 'kustomize-controller', force: true };
      await on((server) => server.apply(place('given'), fromGit({ a: '1', b: '2' }), how));

      const given = await on((server) => handOver(withRivalWriter(server), 'given', signal));
      await on((server) => server.apply(place('given'), fromGit({ a: '1' }), how));

      expect(given).toMatchObject([{ kind: 'ConfigMap', name: 'given' }]);
      expect(await get(place('given'))).toMatchObject({ data: { a: '1' } });
      expect((await get(place('given')))?.['data']).toEqual({ a: '1' });
      expect(await on((server) => readInventory(server, 'given'))).toMatchObject({ digest: 'd', objects: [] });
      expect(await on((server) => handOver(server, 'given', signal))).toEqual([]);
    });

    test('a field that a person has changed is not overwritten unasked', async () => {
      const wanted = configMap('edited', { a: '1' });
      await apply({ name: 'edited', digest: 'd', objects: [wanted] });
      await on((server) =>
        server.apply(place('edited'), configMap('edited', { a: 'by hand' }), { manager: 'kubectl-edit', force: true }),
      );

      await expect(apply({ name: 'edited', digest: 'd', objects: [wanted] })).rejects.toMatchObject({
        code: 'refused',
        message: 'ConfigMap default/edited: kubectl-edit has changed .data.a since Ichor applied it',
        hint: expect.stringContaining('--confirm overwrite:addon/edited'),
      });

      await apply({ name: 'edited', digest: 'd', objects: [wanted] }, true);
      expect((await get(place('edited')))?.['data']).toEqual({ a: '1' });
    });

    test('an add-on is taken away in reverse, and its definitions stay; killed anywhere, the next run ends it', async () => {
      const theirs = configMap('removed-theirs', {});
      for (let writes = 0; writes < 4; writes += 1) {
        const objects = [definition, pool, configMap('removed', { a: '1' }), theirs];
        await on((server) => server.apply(place('removed-theirs'), theirs, { manager: 'kubectl', force: false }));
        await apply({ name: 'removed', digest: 'd', objects });
        const killed = on((server) => removeAddon(dyingAfter(server, writes), 'removed', signal));
        await killed.catch(() => undefined);
        const outcome = await on((server) => removeAddon(server, 'removed', signal));

        expect(outcome, `killed after ${writes} writes`).toMatchObject({ kind: 'removed' });
        expect(await get({ apiVersion: 'example.org/v1', plural: 'pools', name: 'one' })).toBeUndefined();
        expect(await get(place('removed'))).toBeUndefined();
        expect(await get(place('removed-theirs'))).toBeDefined();
        expect(await on((server) => installedAddons(server))).not.toContain('removed');
      }
    });

    test('Secrets are kept without what only their cluster means, and are given back where they are missing', async () => {
      const secret = (name: string, value: string): Manifest => {
        const metadata = {
          name,
          namespace: 'default',
          labels: { seal: 'active' },
          annotations: { 'ichor.dev/addon': 'x' },
        };
        return { apiVersion: 'v1', kind: 'Secret', metadata, data: { key: Buffer.from(value).toString('base64') } };
      };
      const how = { manager: 'kubectl', force: true };
      for (const name of ['seal-1', 'seal-2', 'other'])
        await on((server) => server.apply(place(name, 'secrets'), secret(name, 'old'), how));

      const kept = await on((server) => readKeptSecrets(server, ['default/seal-*'], signal));
      await expect(on((server) => readKeptSecrets(server, ['default/none'], signal))).rejects.toMatchObject({
        message: expect.stringContaining('default/none'),
      });

      const lost = await get(place('seal-1', 'secrets'));
      await on((server) => server.remove(place('seal-1', 'secrets'), lost?.metadata.uid ?? ''));
      await on((server) => server.apply(place('seal-2', 'secrets'), secret('seal-2', 'new'), how));
      await apply({ name: 'kept-secrets', digest: 'd', objects: kept, onlyMissing: true });

      expect(kept.map(({ kind, metadata }) => `${kind} ${metadata.name}`)).toEqual([
        'Namespace default',
        'Secret seal-1',
        'Secret seal-2',
      ]);
      expect(Object.keys(kept[1]?.metadata ?? {}).toSorted()).toEqual(['labels', 'name', 'namespace']);
      expect(await get(place('seal-1', 'secrets'))).toMatchObject({ data: secret('', 'old')['data'] });
      expect(await get(place('seal-2', 'secrets'))).toMatchObject({ data: secret('', 'new')['data'] });
      expect(await on((server) => readInventory(server, 'kept-secrets'))).toMatchObject({ digest: 'd', objects: [] });
    });

    test('a run that was killed after any of its writes is finished by the next, with the same result', async () => {
      const objects = ['k1', 'k2'].map((name) => configMap(name, { a: '1' }));
      const old = { name: 'killed', digest: 'old', objects: [configMap('k0', {}), configMap('k1', { a: '0' })] };

      for (let writes = 0; writes < 6; writes += 1) {
        await apply(old);
        const killed = on((server) =>
          applyAddon(
            dyingAfter(server, writes),
            { title: '', name: 'killed', digest: 'new', objects },
            { signal, force: false },
          ),
        );
        await killed.catch(() => undefined);
        await apply({ name: 'killed', digest: 'new', objects });

        expect(await get(place('k0')), `killed after ${writes} writes`).toBeUndefined();
        expect((await get(place('k1')))?.['data']).toEqual({ a: '1' });
        expect((await get(place('k2')))?.['data']).toEqual({ a: '1' });
        expect(await on((server) => readInventory(server, 'killed'))).toMatchObject({ digest: 'new' });
      }
    });
  });
}

/** Takes so many writes, and none after that. */
function dyingAfter(server: ObjectServer, writes: number): ObjectServer {
  let left = writes;
  const count = (): void => {
    left -= 1;
    if (left < 0) throw new Error('killed');
  };

  return {
    ...server,
    async apply(...call) {
      count();
      return server.apply(...call);
    },
    async remove(...call) {
      count();
      return server.remove(...call);
    },
  };
}

function raise(): never {
  throw new Error('there is no such object');
}
