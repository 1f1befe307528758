/** What a cluster really does, as programs other than Ichor see it. */
import { writeFileSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import { join } from 'node:path';

export interface TalosResource {
  readonly id: string;
  /** The time, only for comparing with another. */
  readonly created: string;
  readonly spec: unknown;
}

/** Asks the cluster without Ichor's judgement: on the real one through talosctl and kubectl. */
export interface Witness {
  /** `type` in full: `KubeletSpecs.kubernetes.talos.dev`. */
  resources(node: string, namespace: string, type: string, mode?: 'maintenance'): Promise<readonly TalosResource[]>;
  /** Names of the voting members, sorted. */
  etcdVoters(node: string): Promise<readonly string[]>;
  readFile(node: string, path: string): Promise<string>;
  /** A path of the Kubernetes API, at the endpoint or at one control plane; undefined if there is no such object. */
  get(path: string, node?: string): Promise<unknown>;
  /** Reads the bundle again, where it does not use the files that `ichor talosconfig` and `ichor kubeconfig` write. */
  renew?(): Promise<void>;
  /** Grows etcd's file to about this size with data that is then out of date. */
  bloatEtcd(bytes: number): Promise<void>;
  /** Deletes the object at this path. */
  remove(path: string): Promise<void>;
  /** Runs a kubectl command. The simulator's witness knows only those of `simulated-kubectl.ts`. */
  kubectl(...args: readonly string[]): Promise<unknown>;
  /** Server-side apply. */
  put(path: string, object: object): Promise<void>;
}

/** Each program resolves with its standard output, and rejects if it fails. */
export interface Programs {
  readonly talosctl: (node: string, ...args: readonly string[]) => Promise<string>;
  readonly kubectl: (...args: readonly string[]) => Promise<string>;
  readonly addressOf: (node: string) => string;
  /** An absolute path, for the files that kubectl reads. */
  readonly folder: string;
}

export function programWitness({ talosctl, kubectl, addressOf, folder }: Programs): Witness {
  return {
    async resources(node, namespace, type, mode) {
      const access = mode === 'maintenance' ? ['--insecure'] : [];
      const text = await talosctl(node, 'get', type, '--namespace', namespace, '--output', 'json', ...access);
      const found: { metadata: { id: string; created: string }; spec: unknown }[] = JSON.parse(
        `[${text.replaceAll('\n}\n{', '},{')}]`,
      );
      return found.map(({ metadata, spec }) => ({ id: metadata.id, created: metadata.created, spec }));
    },
    async etcdVoters(node) {
      const rows = (await talosctl(node, 'etcd', 'members')).trim().split('\n').slice(1);
      return rows.flatMap((row) => /^\S+ +\S+ +(\S+) .* false$/.exec(row.trim())?.[1] ?? []).sort();
    },
    readFile: (node, path) => talosctl(node, 'read', path),
    async get(path, node) {
      const server = node === undefined ? [] : [`--server=${apiServerAt(addressOf(node))}`];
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
          join(folder, 'object.json'),
          JSON.stringify({ ...map, metadata: { ...map.metadata, labels: { bloat: '' } } }),
        );
        await kubectl('create', '--filename', join(folder, 'object.json'));
      }
      await kubectl('delete', 'configmaps', '--selector', 'bloat', '--wait=false');
    },
    kubectl,
    remove: async (path) => void (await kubectl('delete', '--raw', path)),
    async put(_path, object) {
      writeFileSync(join(folder, 'object.json'), JSON.stringify(object));
      await kubectl('apply', '--server-side', '--filename', join(folder, 'object.json'));
    },
  };
}

export function apiServerAt(ip: string): string {
  return `https://${isIPv6(ip) ? `[${ip}]` : ip}:6443`;
}
