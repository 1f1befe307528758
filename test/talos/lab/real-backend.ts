/** Scenarios on the real cluster. */
import { once } from 'node:events';
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as wait } from 'node:timers/promises';
import { startCluster, type RealCluster } from '../cluster/cluster.ts';
import { addressOf } from '../cluster/site.ts';
import type { Backend, Blueprint, Witness } from './backend.ts';

export async function openRealBackend(blueprint: Blueprint): Promise<Backend> {
  const { cluster } = await startCluster(blueprint);
  return {
    folder: cluster.folder,
    machines: cluster,
    real: cluster,
    witness: witnessOf(cluster),
    ichor(args, onLine, computer) {
      const state = computer === undefined ? [] : ['env', `XDG_STATE_HOME=${join(cluster.folder, computer)}`];
      const child = cluster.spawn([...state, 'ichor', ...args]);
      for (const input of [child.stdout, child.stderr])
        if (input !== null) createInterface({ input }).on('line', onLine);
      return { ended: once(child, 'close').then(([code]) => code), kill: (signal) => child.kill(signal) };
    },
    wait: (ms) => wait(ms, undefined, { ref: false }),
    async close(keepAs) {
      await cluster.down();
      if (keepAs !== undefined) cpSync(join(cluster.folder, 'nodes'), keepAs, { recursive: true });
    },
  };
}

function witnessOf(cluster: RealCluster): Witness {
  const talosctl = (node: string, ...args: readonly string[]): Promise<string> =>
    cluster.output('timeout', '30', 'talosctl', '-e', addressOf(node), '-n', addressOf(node), ...args);
  const kubectl = (...args: readonly string[]): Promise<string> =>
    cluster.output('kubectl', '--request-timeout=20s', ...args);
  return {
    async resources(node, namespace, type) {
      const text = await talosctl(node, 'get', type, '--namespace', namespace, '--output', 'json');
      const found: { metadata: { id: string }; spec: unknown }[] = JSON.parse(`[${text.replaceAll('\n}\n{', '},{')}]`);
      return found.map(({ metadata, spec }) => ({ id: metadata.id, spec }));
    },
    async etcdVoters(node) {
      const rows = (await talosctl(node, 'etcd', 'members')).trim().split('\n').slice(1);
      return rows.flatMap((row) => /^\S+ +\S+ +(\S+) .* false$/.exec(row.trim())?.[1] ?? []).sort();
    },
    readFile: (node, path) => talosctl(node, 'read', path),
    async get(path, node) {
      const server = node === undefined ? [] : [`--server=https://${addressOf(node)}:6443`];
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
    async put(_path, object) {
      writeFileSync(join(cluster.folder, 'object.json'), JSON.stringify(object));
      await kubectl('apply', '--server-side', '--filename', 'object.json');
    },
  };
}
