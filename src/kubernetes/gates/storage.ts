/**
 * Reads the status objects of replicated storage and databases. The gate around a disruption waits for every trouble, and the health rules report
 * the same ones.
 */
import type { Longhorn } from '../drain/longhorn.ts';
import { map, number, objects as records, text } from '../objects.ts';
import type { KubernetesCallOptions, LiveObject, ObjectServer } from '../port.ts';
import { judgeCeph, MAX_STATUS_AGE_MS } from './ceph.ts';
import { LONGHORN_API, readLonghorn, whyDiskNotReady } from './longhorn-disks.ts';

export interface Verdict {
  /** Stays the same while the trouble lasts. */
  readonly text: string;
  /** The storage's own words, which may hold changing figures. */
  readonly quotes: readonly string[];
  /** Data cannot be read or written. Otherwise the storage only cannot lose another node. */
  readonly isOutage: boolean;
  /** The storage reports an error that Ichor does not know as an outage. */
  readonly isOtherError?: true;
}

export interface StorageTrouble extends Verdict {
  /** `longhorn`, `ceph` or `cnpg` */
  readonly gate: string;
  readonly namespace: string;
  readonly name: string;
}

export interface StorageState {
  readonly troubles: readonly StorageTrouble[];
  readonly longhorn?: Longhorn;
}

interface StorageGate {
  readonly name: string;
  readonly apiVersion: string;
  readonly plural: string;
  /** Undefined when all is well. */
  judge(object: LiveObject, freshSince: number): Verdict | undefined;
}

export const STORAGE_GATES: readonly StorageGate[] = [
  { name: 'longhorn', apiVersion: LONGHORN_API, plural: 'volumes', judge: judgeLonghorn },
  { name: 'ceph', apiVersion: 'ceph.rook.io/v1', plural: 'cephclusters', judge: judgeCeph },
  { name: 'cnpg', apiVersion: 'postgresql.cnpg.io/v1', plural: 'clusters', judge: judgePostgres },
];

type StorageOptions = KubernetesCallOptions & { readonly now: number };
type GateOptions = StorageOptions & { readonly skips?: (gate: string) => boolean };

/** For a gate. It lists every kind whatever discovery says, and reads Longhorn's disks only to explain a troubled volume. */
export async function readGatedStorage(
  server: ObjectServer,
  { skips = () => false, now, ...options }: GateOptions,
): Promise<StorageState> {
  const gates = STORAGE_GATES.filter(({ name }) => !skips(name));
  const troubles = await readTroubles(server, gates, { now, ...options });
  if (troubles.every(({ gate }) => gate !== 'longhorn')) return { troubles };
  return { troubles, longhorn: await readLonghorn(server, options) };
}

/** For the views of health. A cluster without such storage answers one request. */
export async function readStorage(server: ObjectServer, { now, ...options }: StorageOptions): Promise<StorageState> {
  const served = await server.apiVersions(options);
  const gates = STORAGE_GATES.filter(({ apiVersion }) => served.includes(apiVersion));
  const [troubles, longhorn] = await Promise.all([
    readTroubles(server, gates, { now, ...options }),
    served.includes(LONGHORN_API) ? readLonghorn(server, options) : undefined,
  ]);

  return { troubles, longhorn };
}

async function readTroubles(
  server: ObjectServer,
  gates: readonly StorageGate[],
  { now, ...options }: StorageOptions,
): Promise<readonly StorageTrouble[]> {
  const read = async ({ name: gate, apiVersion, plural, judge }: StorageGate): Promise<readonly StorageTrouble[]> => {
    const found = await server.list({ apiVersion, plural }, options);

    // Only Rook dates its status.
    const isDated = gate === 'ceph' && found.length > 0;
    const freshSince = Math.max(now - MAX_STATUS_AGE_MS, isDated ? await lastReturnOfNode(server, options) : 0);

    return found.flatMap((object) => {
      const { name, namespace = 'default' } = object.metadata;
      const verdict = judge(object, freshSince);
      return verdict === undefined ? [] : { ...verdict, gate, namespace, name };
    });
  };

  return (await Promise.all(gates.map(read))).flat();
}

/** When the last Node has become Ready. A status from before that says nothing of the daemons on it. */
async function lastReturnOfNode(server: ObjectServer, options: KubernetesCallOptions): Promise<number> {
  const nodes = await server.list({ apiVersion: 'v1', plural: 'nodes' }, options);
  const times = nodes
    .flatMap((node) => records(map(node, 'status')['conditions']))
    .filter(({ type, status }) => type === 'Ready' && status === 'True')
    .map((condition) => Date.parse(text(condition, 'lastTransitionTime') ?? '') || 0);

  return Math.max(0, ...times);
}

/** Undefined if all is healthy, or no such storage is installed. */
export async function whyStorageWaits(server: ObjectServer, options: GateOptions): Promise<string | undefined> {
  return whyGateIsClosed(await readGatedStorage(server, options));
}

/** Up to three reasons to wait. */
export function whyGateIsClosed({ troubles, longhorn }: StorageState): string | undefined {
  if (troubles.length === 0) return undefined;
  const reasons = troubles.slice(0, 3).map((trouble) => trouble.text);
  const more = troubles.length > 3 ? ` and ${troubles.length - 3} more` : '';
  const disk = longhorn && whyDiskNotReady(longhorn);
  return `${reasons.join('; ')}${more}${disk === undefined ? '' : `; ${disk.why}`}`;
}

/** The robustness `unknown` is normal for an unused volume, which is detached. */
function judgeLonghorn(volume: LiveObject): Verdict | undefined {
  const status = map(volume, 'status');
  const { name } = volume.metadata;
  const robustness = text(status, 'robustness');
  const quotes = messagesOfUnmet(volume, 'Scheduled');
  if (robustness === 'unknown' && text(status, 'state') === 'attached')
    return {
      text: `Longhorn does not report the health of the volume ${name}, which is in use`,
      quotes,
      isOutage: false,
    };

  return robustness === 'degraded' || robustness === 'faulted'
    ? { text: `the Longhorn volume ${name} is ${robustness}`, quotes, isOutage: robustness === 'faulted' }
    : undefined;
}

function judgePostgres(cluster: LiveObject): Verdict | undefined {
  const spec = map(cluster, 'spec');
  const status = map(cluster, 'status');

  // A hibernated cluster is down on purpose.
  const isHibernated = cluster.metadata.annotations?.['cnpg.io/hibernation'] === 'on';
  const wanted = number(spec, 'instances') ?? 1;
  const ready = number(status, 'readyInstances') ?? 0;
  if (isHibernated) return undefined;

  const name = `the PostgreSQL cluster ${cluster.metadata.namespace ?? ''}/${cluster.metadata.name}`;
  const current = text(status, 'currentPrimary');
  const target = text(status, 'targetPrimary');
  if (ready >= wanted)
    return current === target ? undefined : { text: `${name} is switching its primary`, quotes: [], isOutage: false };

  const [message] = messagesOfUnmet(cluster, 'Ready');
  const phase = text(status, 'phase') ?? '';
  const isNew = Object.keys(status).length === 0 || phase === 'Setting up primary';

  return {
    text: `${ready} of ${wanted} instances of ${name} are ready${message === undefined ? '' : ` (${message})`}`,
    quotes: [phase].filter(Boolean),
    isOutage: ready === 0 && !isNew,
  };
}

function messagesOfUnmet(object: LiveObject, wanted: string): readonly string[] {
  return records(map(object, 'status')['conditions'])
    .filter(({ type, status }) => type === wanted && status === 'False')
    .flatMap((condition) => text(condition, 'message') || []);
}
