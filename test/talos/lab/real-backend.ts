/** Scenarios on the real cluster. */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as wait } from 'node:timers/promises';
import { runningCluster, startCluster, type RealCluster } from '../cluster/cluster.ts';
import { builtIchor } from '../cluster/folder.ts';
import { addressOf, VM } from '../cluster/site.ts';
import type { Backend, Blueprint, Vm, Witness } from './backend.ts';

export async function openRealBackend(blueprint: Blueprint): Promise<Backend> {
  const { cluster } = await startCluster(blueprint);
  return backendOf(cluster, () => cluster.down());
}

/** Uses the cluster of `npm run talos -- up` as it is, and leaves it running. */
export async function attachRealBackend(): Promise<Backend> {
  builtIchor();
  return backendOf(runningCluster(), async () => undefined);
}

function backendOf(cluster: RealCluster, close: Backend['close']): Backend {
  let program = ['ichor'];
  return {
    useProgram: (script) => void (program = script === undefined ? ['ichor'] : [process.execPath, script]),
    folder: cluster.folder,
    machines: cluster,
    site: cluster,
    real: cluster,
    vm: vmOf(cluster),
    witness: witnessOf(cluster),
    ichor(args, onLine, computer) {
      const state = computer === undefined ? [] : ['env', `XDG_STATE_HOME=${join(cluster.folder, computer)}`];
      const child = cluster.spawn([...state, ...program, ...args]);
      for (const input of [child.stdout, child.stderr])
        if (input !== null) createInterface({ input }).on('line', onLine);
      return { ended: once(child, 'close').then(([code]) => code), kill: (signal) => child.kill(signal) };
    },
    wait: (ms) => wait(ms, undefined, { ref: false }),
    close,
  };
}

function vmOf(cluster: RealCluster): Vm {
  const kubectl = (...args: readonly string[]): Promise<string> =>
    cluster.output('kubectl', '--namespace=kube-system', ...args);
  return {
    setFault: (fault) => cluster.vm.setFault(fault),
    chooseInBootMenu: (entry) => cluster.vm.chooseInBootMenu(entry),
    replaceSystemDisk: () => cluster.vm.replaceSystemDisk(),
    boots: () => readFileSync(cluster.consoleOf(VM.name), 'utf8').split('[initramfs] booting Talos').length - 1,
    isInstalling: async () =>
      (await cluster.output('timeout', '30', 'talosctl', '-n', addressOf(VM.name), 'processes')).includes(
        '/installer install',
      ),
    async createFile(path) {
      const folder = dirname(path);
      const command = ['sh', '-c', `echo written > ${path} && sync`];
      const spec = {
        nodeName: VM.name,
        hostNetwork: true,
        containers: [
          { name: 'writer', image: 'busybox', command, volumeMounts: [{ name: 'host', mountPath: folder }] },
        ],
        volumes: [{ name: 'host', hostPath: { path: folder } }],
      };
      const remove = (): Promise<string> => kubectl('delete', 'pod/writer', '--ignore-not-found');
      // An interrupted scenario may have left one.
      await remove();
      await kubectl('run', 'writer', '--image=busybox', '--restart=Never', `--overrides=${JSON.stringify({ spec })}`);
      await kubectl('wait', 'pod/writer', '--for=jsonpath={.status.phase}=Succeeded', '--timeout=3m');
      await remove();
    },
  };
}

function witnessOf(cluster: RealCluster): Witness {
  const talosctl = (node: string, ...args: readonly string[]): Promise<string> =>
    cluster.output('timeout', '30', 'talosctl', '-e', cluster.addressOf(node), '-n', cluster.addressOf(node), ...args);
  const kubectl = (...args: readonly string[]): Promise<string> =>
    cluster.output('kubectl', '--request-timeout=20s', ...args);
  return {
    async resources(node, namespace, type, mode) {
      const access = mode === 'maintenance' ? ['--insecure'] : [];
      const text = await talosctl(node, 'get', type, '--namespace', namespace, '--output', 'json', ...access);
      const found: { metadata: { id: string }; spec: unknown }[] = JSON.parse(`[${text.replaceAll('\n}\n{', '},{')}]`);
      return found.map(({ metadata, spec }) => ({ id: metadata.id, spec }));
    },
    async etcdVoters(node) {
      const rows = (await talosctl(node, 'etcd', 'members')).trim().split('\n').slice(1);
      return rows.flatMap((row) => /^\S+ +\S+ +(\S+) .* false$/.exec(row.trim())?.[1] ?? []).sort();
    },
    readFile: (node, path) => talosctl(node, 'read', path),
    async get(path, node) {
      const server = node === undefined ? [] : [`--server=https://${cluster.addressOf(node)}:6443`];
      try {
        const text = await kubectl(...server, 'get', '--raw', path);
        return text.startsWith('{') ? JSON.parse(text) : text;
      } catch (reason) {
        if (String(reason).includes('(NotFound)')) return undefined;
        throw reason;
      }
    },
    async bloatEtcd(bytes) {
      for (let count = 0; count * 9e5 < bytes; count += 1) {
        const map = {
          apiVersion: 'v1',
          kind: 'ConfigMap',
          metadata: { name: `bloat-${count}` },
          data: { text: 'x'.repeat(9e5) },
        };
        writeFileSync(
          join(cluster.folder, 'object.json'),
          JSON.stringify({ ...map, metadata: { ...map.metadata, labels: { bloat: '' } } }),
        );
        await kubectl('create', '--filename', 'object.json');
      }
      await kubectl('delete', 'configmaps', '--selector', 'bloat', '--wait=false');
    },
    kubectl,
    remove: async (path) => void (await kubectl('delete', '--raw', path)),
    async put(_path, object) {
      writeFileSync(join(cluster.folder, 'object.json'), JSON.stringify(object));
      await kubectl('apply', '--server-side', '--filename', 'object.json');
    },
  };
}
