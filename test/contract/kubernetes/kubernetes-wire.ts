/** Pages, gzip and Retry-After, the same for the simulated API server and for kube-apiserver. Both listen on loopback. */
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { afterAll, describe, expect, test } from 'vitest';
import { sleep, type Clock } from '../../../src/base/system.ts';
import { directDialer } from '../../../src/base/world.ts';
import { map, objects as itemsOf, parse, text } from '../../../src/kubernetes/objects.ts';
import type { KubernetesCredentials, Manifest } from '../../../src/kubernetes/port.ts';
import { createSocketKubernetesConnector } from '../../../src/kubernetes/sockets.ts';
import { poll } from '../../support/poll.ts';

export interface WireServer {
  readonly port: number;
  readonly credentials: KubernetesCredentials;
  /** A pause on it passes for the server too. */
  readonly clock: Clock;
}

const MAPS = '/api/v1/namespaces/wire/configmaps';

async function ask({ port, credentials }: WireServer, path: string, headers: Readonly<Record<string, string>> = {}) {
  const { caPem: ca, certPem: cert, keyPem: key } = credentials;
  const response = await new Promise<IncomingMessage>((resolve, reject) =>
    get({ host: '127.0.0.1', port, path, headers, ca, cert, key, agent: false }, resolve).on('error', reject),
  );
  return { status: response.statusCode, headers: response.headers, body: await buffer(response) };
}

function definitionOf(plural: string, kind: string): Manifest {
  const version = { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } };
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.wire.example` },
    spec: { group: 'wire.example', scope: 'Cluster', names: { plural, kind }, versions: [version] },
  };
}

export function describeWire(name: string, server: WireServer | undefined): void {
  describe.skipIf(server === undefined)(`the wire: ${name}`, () => {
    if (server === undefined) return;

    const { clock, credentials, port } = server;
    const connector = createSocketKubernetesConnector({ clock, dialer: directDialer });
    const session = connector.connect({ host: '127.0.0.1', port }, credentials);
    const put = (plural: string, object: Manifest) =>
      session.objects.apply(
        { apiVersion: object.apiVersion, plural, ...object.metadata },
        object,
        { manager: 'test', force: true },
        { timeoutMs: 60_000 },
      );
    const putMap = (mapName: string, value = '') =>
      put('configmaps', {
        apiVersion: 'v1',
        kind: 'ConfigMap',
        metadata: { name: mapName, namespace: 'wire', labels: { of: 'test' } },
        data: { value },
      });
    afterAll(() => session.close());

    test('a list with a limit comes in pages in the order of the names, and a wrong token is refused', async () => {
      await put('namespaces', { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'wire' } });
      for (const letter of ['c', 'a', 'b']) await putMap(letter);
      const page = async (token = '') => {
        const list = parse(
          (await ask(server, `${MAPS}?labelSelector=of%3Dtest&limit=2&continue=${token}`)).body.toString(),
        );
        return {
          names: itemsOf(list['items']).map((item) => text(map(item, 'metadata'), 'name')),
          next: text(map(list, 'metadata'), 'continue'),
        };
      };

      const first = await page();

      expect(first.names).toEqual(['a', 'b']);
      expect(await page(first.next)).toEqual({ names: ['c'], next: undefined });
      expect(await ask(server, `${MAPS}?limit=2&continue=wrong`)).toMatchObject({ status: 400 });
    });

    test('a large answer comes in gzip when the client accepts that, and a small one does not', async () => {
      const value = 'é'.repeat(100_000);
      await putMap('large', value);
      const gzip = { 'accept-encoding': 'gzip' };

      const packed = await ask(server, `${MAPS}/large`, gzip);
      const plain = await ask(server, `${MAPS}/large`);
      const small = await ask(server, `${MAPS}/a`, gzip);

      expect([packed, plain, small].map(({ headers }) => headers['content-encoding'])).toEqual([
        'gzip',
        undefined,
        undefined,
      ]);
      expect(gunzipSync(packed.body).equals(plain.body)).toBe(true);
      expect(await session.configMap({ namespace: 'wire', name: 'large' })).toEqual({ data: { value } });
    });

    test('the client reads all of a list that is longer than a page', async () => {
      const names = Array.from({ length: 501 }, (_, index) => `many-${1_000 + index}`);
      await Promise.all(names.map((one) => putMap(one)));

      const found = await session.objects.list({ apiVersion: 'v1', plural: 'configmaps', namespace: 'wire' });

      expect(found.map(({ metadata }) => metadata.name).filter((one) => one.startsWith('many-'))).toEqual(names);
    });

    test('a list of a new kind gets 429 with Retry-After until its cache is filled, and the client waits for that', async () => {
      const established = async (plural: string, kind: string): Promise<void> => {
        await put('customresourcedefinitions', definitionOf(plural, kind));
        await poll(
          `${kind} to be served`,
          async () => {
            if ((await session.objects.kinds('wire.example/v1')).some((one) => one.kind === kind)) return true;
            // This also advances the simulator's time.
            await sleep(clock, 100);
            return false;
          },
          { intervalMs: 0 },
        );
      };
      const answers = [];

      // A real server races with its cache. With an old etcd only `resourceVersion=0` is served from that cache.
      for (const kind of ['Bolt', 'Pin', 'Rivet', 'Screw', 'Nail']) {
        if (answers.at(-1)?.status === 429) break;
        await established(`${kind.toLowerCase()}s`, kind);
        answers.push(await ask(server, `/apis/wire.example/v1/${kind.toLowerCase()}s?resourceVersion=0`));
      }

      await established('nuts', 'Nut');

      expect(answers.at(-1)).toMatchObject({ status: 429, headers: { 'retry-after': '1' } });
      expect(
        await session.objects.list({ apiVersion: 'wire.example/v1', plural: 'nuts', fieldSelector: 'metadata.name=a' }),
      ).toEqual([]);
    });
  });
}
