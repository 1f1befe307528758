/** The store on a real API server, with no other rights than those of `ichor export deployment`. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { afterAll, describe, expect, onTestFailed, onTestFinished, test } from 'vitest';
import { chooseEnvironment } from '../../src/app/environment/world.ts';
import { wallClock } from '../../src/base/system.ts';
import { directDialer } from '../../src/base/world.ts';
import { openSockets } from '../../src/kubernetes/sockets.ts';
import { readAccess } from '../../src/store/kubernetes/access.ts';
import { describeSharedStore } from '../contract/store/shared-store.ts';
import { CommandFolder, silentContext } from '../support/cli-in-process.ts';
import { Sandbox } from '../support/cli.ts';
import { whyNoLan } from '../support/lan.ts';
import { netbooted } from '../support/netbooted.ts';
import { poll } from '../support/poll.ts';
import { noteSkip } from '../support/real.ts';
import { startStoreCluster, type StoreCluster } from '../support/store-cluster.ts';

const SPEC = `ichor: 1
name: lab
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [10.0.4.1] }
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
  w-1: { role: worker, address: 10.0.4.111, mac: "00:23:24:00:00:11", install: { disk: { serial: S2 } } }
`;
const PATIENCE = { timeout: 300_000, interval: 500 };

const started = await startStoreCluster();
const noLan = whyNoLan();
if (noLan !== undefined) {
  if (process.env['CI'] === 'true') throw new Error(noLan);
  noteSkip(noLan);
}
if (started === undefined) test.skip('the store on a real API server', () => {});
else
  await describeOn(started).catch(async (reason: unknown) => {
    await started.close();
    throw reason;
  });

async function describeOn(cluster: StoreCluster): Promise<void> {
  const pod = await cluster.deploy('ichor', '--volume', 'backups', '--', '.');
  const { target, credentials } = readAccess(pod.env, '/');
  const sockets = { clock: wallClock, dialer: directDialer };
  const account = openSockets(target, credentials, sockets);
  const admin = openSockets(target, cluster.credentials, sockets);
  const send = (as: typeof admin, method: 'GET' | 'POST', path: string, body?: object) =>
    as.send({ method, path, ...(body && { body: JSON.stringify(body) }) }, new AbortController().signal, () => {});

  // The authorizer learns of a new Role a moment later.
  const untilAllowed = async (namespace: string): Promise<void> => {
    await poll(
      'the role to take effect',
      async () => (await send(account, 'GET', `/api/v1/namespaces/${namespace}/secrets/x`)).status !== 403,
    );
  };
  const storeOf = (env: Record<string, string>) =>
    chooseEnvironment(silentContext('/nowhere', { ICHOR_STORE: pod.store, ...env }).context, undefined).store;
  await untilAllowed('ichor-store');
  let count = 0;

  afterAll(async () => {
    for (const transport of [account, admin]) transport.close();
    await cluster.close();
  });

  describeSharedStore('kube-apiserver', {
    transport: account,
    async namespace() {
      const name = `store-${(count += 1)}`;
      await send(admin, 'POST', '/api/v1/namespaces', { metadata: { name } });

      for (const object of pod.objects.filter(({ kind }) => kind.startsWith('Role'))) {
        const path = `/apis/${object.apiVersion}/namespaces/${name}/${object.kind.toLowerCase()}s`;
        await send(admin, 'POST', path, { ...object, metadata: { name: object.metadata.name } });
      }

      await untilAllowed(name);
      return name;
    },
  });

  describe('`ichor export deployment`', () => {
    test('its pod is admitted under the restricted level, which refuses a lesser one', async () => {
      const create = (name: string, spec: object) =>
        send(admin, 'POST', '/api/v1/namespaces/ichor/pods', { metadata: { name, ...pod.template.metadata }, spec });
      const lesser = { ...pod.template.spec, containers: [{ ...pod.container, securityContext: {} }] };

      expect(await create('exported', pod.template.spec)).toMatchObject({ status: 201 });
      expect(await create('lesser', lesser)).toMatchObject({
        status: 403,
        body: expect.stringContaining('restricted'),
      });
    });

    test.each([
      '/api/v1/namespaces/ichor/secrets/ichor',
      '/api/v1/namespaces/ichor-store/secrets',
      '/api/v1/namespaces/ichor-store/configmaps/x',
      '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases',
      '/api/v1/nodes',
    ])('its account may not read %s', async (path) => {
      expect(await send(account, 'GET', path)).toMatchObject({ status: 403 });
    });

    test('a running process uses the token that is on disk now', async () => {
      const { records } = storeOf(pod.env);
      onTestFinished(() => pod.setToken(pod.token));
      await records.update('lab', 'note', () => 1);

      pod.setToken('expired');
      await expect(records.read('lab', 'note')).rejects.toMatchObject({
        code: 'permission-denied',
        hint: expect.stringContaining('Role'),
      });

      pod.setToken(cluster.kubectl(['create', 'token', 'ichor', '--namespace', 'ichor']).stdout);

      expect(await records.read('lab', 'note')).toBe(1);
    });
  });

  describe("a person's commands, by a kubeconfig", () => {
    async function folder(): Promise<CommandFolder> {
      const made = new CommandFolder();
      const secrets = new Sandbox();
      onTestFinished(() => [made, secrets].forEach((one) => one.remove()));
      await secrets.writeSecrets();
      writeFileSync(made.path('cluster.yaml'), SPEC.replace('secrets.yaml', secrets.path('secrets.yaml')));

      // No machine: a command that got past the lock would find none.
      writeFileSync(made.path('world.json'), JSON.stringify({ v: 1, speed: 1, pid: 1, sockets: {} }));
      return made;
    }

    const env = { ICHOR_WORLD: 'world.json', ICHOR_WORLD_STORE: pod.store, ICHOR_STORE_KUBECONFIG: cluster.kubeconfig };

    test('`apply` is refused while a pod changes the cluster', async () => {
      const here = await folder();
      const inPod = silentContext(here.path(), { ...pod.env, ICHOR_WORLD_STORE: pod.store }).context;
      const owner = { pid: 7, host: 'ichor-5d9c', since: 1, command: 'ichor watch --apply' };
      const attempt = await chooseEnvironment(inPod, 'world.json').store.locks.acquire('lab', owner);
      onTestFinished(() => (attempt.kind === 'held' ? attempt.lock.release() : undefined));

      expect(await here.run(['apply', '--yes'], env)).toMatchObject({
        code: 4,
        stderr: expect.stringContaining('lab is being changed by `ichor watch --apply` (process 7 on ichor-5d9c)'),
      });
    });

    test('a namespace that does not exist is named', async () => {
      const result = await (await folder()).run(['apply', '--yes'], { ...env, ICHOR_WORLD_STORE: 'kubernetes:typo' });

      expect(result).toMatchObject({ code: 1, stderr: expect.stringContaining('Create the namespace typo') });
    });
  });

  test.skipIf(noLan !== undefined)(
    'two boot servers without common files give a wiping boot and a config once, and neither while the store is away',
    async () => {
      const { sandbox, simulator, lan, close } = await netbooted({ spec: SPEC, leases: [], addresses: ['10.0.4.3'] });
      for (const machine of ['cp-1', 'w-1']) await simulator.command({ machine, power: 'off' });
      const link = await relayInto(lan.bootServer, sandbox.path('store.sock'), cluster.port);
      const a = '10.0.4.2';
      const b = '10.0.4.3';
      const servers = [a, b].map((address) => {
        // A simulation keeps its files beside the world file.
        spawnSync('cp', [simulator.world, sandbox.path(`${address}.json`)]);
        const env = { ...pod.env, ICHOR_WORLD: `${address}.json`, ICHOR_WORLD_STORE: pod.store };

        return sandbox.start(
          `serve netboot --listen ${address}:8080 --ipxe ipxe --arm cp-1 --output json`.split(' '),
          env,
        );
      });
      onTestFailed(() => servers.forEach((server) => console.error(server.output())));
      onTestFinished(async () => {
        for (const server of servers) server.process.kill('SIGKILL');
        link.close();
        await close();
      });
      const curl = async (...args: readonly string[]): Promise<string> => {
        const [program = '', ...before] = lan.bootServer;
        const child = spawn(program, [...before, 'curl', '-ks', '--noproxy', '*', ...args]);
        return (await child.stdout.toArray()).join('');
      };
      const script = (at: string) => curl(`http://${at}:8080/ipxe?mac=00:23:24:00:00:11`);
      const token = async (at: string, uuid: string): Promise<string> => {
        const code = JSON.parse(
          await curl('-d', `uuid=${uuid}&mac=00:23:24:00:00:11`, `https://${at}:8443/device/code`),
        );
        return (
          JSON.parse(await curl('-d', `device_code=${code.device_code}`, `https://${at}:8443/token`)).access_token ?? ''
        );
      };
      const fetchConfig = (at: string, bearer: string) =>
        curl(
          '-o',
          '/dev/null',
          '-w',
          '%{http_code}',
          '-H',
          `authorization: Bearer ${bearer}`,
          `https://${at}:8443/config`,
        );
      for (const server of servers) await server.waitFor('"listening"');
      for (const at of [a, b]) expect(await script(at)).toContain('#!ipxe');

      servers[0]?.process.stdin?.write('reinstall w-1\n');

      await expect.poll(() => script(b), PATIENCE).toContain('talos.experimental.wipe');
      const tokens = [await token(a, 'one'), await token(b, 'other')] as const;
      link.cut(true);
      expect(await script(b)).toContain('the state store is unreachable');
      expect(await fetchConfig(b, tokens[1])).toBe('503');

      link.cut(false);
      expect([await fetchConfig(a, tokens[0]), await fetchConfig(b, tokens[1])]).toEqual(['200', '204']);
      const initramfs = /\S+\/initramfs\.xz/.exec(await script(a))?.[0] ?? '';
      await curl('-o', '/dev/null', new URL(initramfs, `http://${a}:8080/`).href);
      const { journal } = chooseEnvironment(
        silentContext(sandbox.folder, { ...pod.env, ICHOR_WORLD_STORE: pod.store }).context,
        simulator.world,
      ).store;
      await expect
        .poll(async () => JSON.stringify(await journal.read('lab', 'netboot')), PATIENCE)
        .toContain('isWiped');

      const last = await script(b);
      expect(last).toContain('initramfs.xz');
      expect(last).not.toContain('wipe');
    },
  );
}

/** Makes a port of this network appear in another network namespace, by way of a Unix socket. */
async function relayInto(launcher: readonly string[], path: string, port: number) {
  const open = new Set<Socket>();
  let isCut = false;
  const outer = createServer((socket) => {
    if (isCut) return void socket.destroy();
    const server = connect(port, '127.0.0.1').on('error', () => socket.destroy());
    open.add(socket.on('error', () => {}).on('close', () => server.destroy()));
    socket.pipe(server).pipe(socket);
  }).listen(path);
  const code = `net.createServer((one) => { const other = net.connect(process.argv[1]); stream.pipeline(one, other, one, () => {}); }).listen(${port}, '127.0.0.1', () => console.log('ready'))`;
  const [program = '', ...before] = launcher;
  const inner = spawn(program, [...before, process.execPath, '-e', code, path]);
  await once(inner.stdout, 'data');

  return {
    cut(now: boolean): void {
      isCut = now;
      for (const socket of open) socket.destroy();
    },
    close(): void {
      inner.kill('SIGKILL');
      outer.close();
    },
  };
}
