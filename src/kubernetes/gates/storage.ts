/**
 * Checks whether replicated storage and databases can lose another node, before a node goes down and after it is back. Reads their own status
 * objects, and waits for any recovery.
 */
import { map, number, objects as records, text } from '../objects.ts';
import type { KubernetesCallOptions, LiveObject, ObjectServer } from '../port.ts';
import { readLonghorn, whyDiskNotReady } from './longhorn-disks.ts';

interface StorageGate {
  readonly name: string;
  readonly apiVersion: string;
  readonly plural: string;
  /** The problem; undefined when all is well. */
  judge(object: LiveObject): string | undefined;
}

export const STORAGE_GATES: readonly StorageGate[] = [
  { name: 'longhorn', apiVersion: 'longhorn.io/v1beta2', plural: 'volumes', judge: judgeLonghorn },
  { name: 'ceph', apiVersion: 'ceph.rook.io/v1', plural: 'cephclusters', judge: judgeCeph },
  { name: 'cnpg', apiVersion: 'postgresql.cnpg.io/v1', plural: 'clusters', judge: judgePostgres },
];

/** Up to three reasons to wait. Undefined if all is healthy, or no such storage is installed. */
export async function whyStorageWaits(
  server: ObjectServer,
  { skips = () => false, ...options }: KubernetesCallOptions & { readonly skips?: (gate: string) => boolean },
): Promise<string | undefined> {
  const gates = STORAGE_GATES.filter(({ name }) => !skips(name));
  const lists = await Promise.all(gates.map(({ apiVersion, plural }) => server.list({ apiVersion, plural }, options)));
  const reasons = lists.flatMap((found, index) => found.flatMap((object) => gates[index]?.judge(object) ?? []));
  const more = reasons.length > 3 ? ` and ${reasons.length - 3} more` : '';
  if (reasons.length === 0) return undefined;
  const volumes = lists[gates.findIndex(({ name }) => name === 'longhorn')] ?? [];
  const disk = volumes.some(judgeLonghorn) ? whyDiskNotReady(await readLonghorn(server, options)) : undefined;
  return `${reasons.slice(0, 3).join('; ')}${more}${disk === undefined ? '' : `; ${disk.why}`}`;
}

/** The Longhorn volume's problem, if any. The robustness `unknown` is normal for an unused volume, which is detached. */
function judgeLonghorn(volume: LiveObject): string | undefined {
  const robustness = text(map(volume, 'status'), 'robustness');
  if (robustness === 'unknown' && text(map(volume, 'status'), 'state') === 'attached')
    return `Longhorn does not report the health of the volume ${volume.metadata.name}, which is in use`;
  return robustness === 'degraded' || robustness === 'faulted'
    ? `the Longhorn volume ${volume.metadata.name} is ${robustness}`
    : undefined;
}

/** Codes of `ceph health detail` that forbid taking another host down. Others, such as a recent crash, can remain for weeks. */
const CEPH_CODES =
  /^(PG_|OSD_|OSDMAP_FLAGS|MON_DOWN|OBJECT_|MDS_ALL_DOWN|MDS_DEGRADED|POOL_FULL|SLOW_OPS|MGR_DOWN|FS_DEGRADED)/;
/** Codes that do not affect redundancy. */
const CEPH_HARMLESS = /^(PG_NOT_(DEEP_)?SCRUBBED|OSD_SLOW_PING)/;

function judgeCeph(cluster: LiveObject): string | undefined {
  const ceph = map(map(cluster, 'status'), 'ceph');
  const health = text(ceph, 'health');
  if (health === undefined) return `Rook does not report the health of the Ceph cluster ${cluster.metadata.name}`;
  const found = Object.keys(map(ceph, 'details')).filter((code) => CEPH_CODES.test(code) && !CEPH_HARMLESS.test(code));
  if (health === 'HEALTH_OK' || (health === 'HEALTH_WARN' && found.length === 0)) return undefined;
  return `the Ceph cluster ${cluster.metadata.name} reports ${[health, ...found].join(' ')}`;
}

function judgePostgres(cluster: LiveObject): string | undefined {
  const [spec, status] = [map(cluster, 'spec'), map(cluster, 'status')];
  // A hibernated cluster is down on purpose.
  const isHibernated = cluster.metadata.annotations?.['cnpg.io/hibernation'] === 'on';
  const [wanted, ready] = [number(spec, 'instances') ?? 1, number(status, 'readyInstances') ?? 0];
  if (isHibernated) return undefined;
  const name = `the PostgreSQL cluster ${cluster.metadata.namespace ?? ''}/${cluster.metadata.name}`;
  const [current, target] = [text(status, 'currentPrimary'), text(status, 'targetPrimary')];
  if (ready >= wanted) return current === target ? undefined : `${name} is switching its primary`;
  const why = records(status['conditions']).find(({ type, status: state }) => type === 'Ready' && state === 'False');
  const message = why === undefined ? undefined : text(why, 'message');
  return `${ready} of ${wanted} instances of ${name} are ready${message === undefined ? '' : ` (${message})`}`;
}
