/**
 * Reads the status objects of replicated storage and databases. The gate around a disruption waits for every trouble, and the health rules report
 * the same ones.
 */
import { longhornOf, type Longhorn } from '../drain/longhorn.ts';
import type { KubernetesCallOptions, ObjectServer, Manifest } from '../port.ts';
import { judgeCeph, MAX_STATUS_AGE_MS } from './ceph.ts';
import { whyDiskNotReady } from './longhorn-disks.ts';
import { listingOnce, type Kind, type ObjectOf, type ListOnce } from '../kinds/kind.ts';
import { NODES } from '../kinds/cluster.ts';
import { conditionOf, namespacedName, type ObjectCondition } from '../kinds/fields.ts';
import {
  LONGHORN_API,
  LONGHORN_VOLUMES,
  listLonghorn,
  CEPH_CLUSTERS,
  POSTGRES_CLUSTERS,
} from '../kinds/replicated-storage.ts';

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
  readTroubles(list: ListOnce, now: number): Promise<readonly StorageTrouble[]>;
}

/** `judge` returns undefined when all is well. */
function gateOf<T extends Pick<Manifest, 'metadata'>>(
  gate: string,
  kind: Kind<T>,
  judge: (object: T, list: ListOnce, now: number) => Verdict | undefined | Promise<Verdict | undefined>,
): StorageGate {
  async function readTroubles(list: ListOnce, now: number): Promise<readonly StorageTrouble[]> {
    const troubles = (await list(kind)).map(async (object) => {
      const { name, namespace = 'default' } = object.metadata;
      const verdict = await judge(object, list, now);

      return verdict === undefined ? [] : [{ ...verdict, gate, namespace, name }];
    });

    return (await Promise.all(troubles)).flat();
  }

  return { name: gate, apiVersion: kind.apiVersion, readTroubles };
}

export const STORAGE_GATES: readonly StorageGate[] = [
  gateOf('longhorn', LONGHORN_VOLUMES, judgeLonghorn),
  // Only Rook dates its status.
  gateOf('ceph', CEPH_CLUSTERS, async (cluster, list, now) =>
    judgeCeph(cluster, Math.max(now - MAX_STATUS_AGE_MS, await lastReturnOfNode(list))),
  ),
  gateOf('cnpg', POSTGRES_CLUSTERS, judgePostgres),
];

type StorageOptions = KubernetesCallOptions & { readonly now: number };
type GateOptions = StorageOptions & { readonly skips?: (gate: string) => boolean };

/** For a gate. It lists every kind whatever discovery says, and reads Longhorn's disks only to explain a troubled volume. */
export async function readGatedStorage(
  server: ObjectServer,
  { skips = () => false, now, ...options }: GateOptions,
): Promise<StorageState> {
  const gates = STORAGE_GATES.filter(({ name }) => !skips(name));
  const list = listingOnce(server, options);
  const troubles = await troublesBehind(gates, list, now);
  if (troubles.every(({ gate }) => gate !== 'longhorn')) return { troubles };

  return { troubles, longhorn: longhornOf(await listLonghorn(list)) };
}

/** For the views of health. A cluster without such storage answers one request. */
export async function readStorage(server: ObjectServer, { now, ...options }: StorageOptions): Promise<StorageState> {
  const served = await server.apiVersions(options);
  const gates = STORAGE_GATES.filter(({ apiVersion }) => served.includes(apiVersion));
  const list = listingOnce(server, options);
  const [troubles, longhorn] = await Promise.all([
    troublesBehind(gates, list, now),
    served.includes(LONGHORN_API) ? listLonghorn(list).then(longhornOf) : undefined,
  ]);

  return { troubles, longhorn };
}

async function troublesBehind(
  gates: readonly StorageGate[],
  list: ListOnce,
  now: number,
): Promise<readonly StorageTrouble[]> {
  return (await Promise.all(gates.map((gate) => gate.readTroubles(list, now)))).flat();
}

/** When the last Node has become Ready. A status from before that says nothing of the daemons on it. */
async function lastReturnOfNode(list: ListOnce): Promise<number> {
  const times = (await list(NODES))
    .flatMap((node) => conditionOf(node, 'Ready') ?? [])
    .filter(({ status }) => status === 'True')
    .map(({ lastTransitionTime }) => lastTransitionTime);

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
function judgeLonghorn(volume: ObjectOf<typeof LONGHORN_VOLUMES>): Verdict | undefined {
  const { name } = volume.metadata;
  const { robustness, state } = volume.status;
  const quotes = messagesOfUnmet(conditionOf(volume, 'Scheduled'));
  if (robustness === 'unknown' && state === 'attached')
    return {
      text: `Longhorn does not report the health of the volume ${name}, which is in use`,
      quotes,
      isOutage: false,
    };

  return robustness === 'degraded' || robustness === 'faulted'
    ? { text: `the Longhorn volume ${name} is ${robustness}`, quotes, isOutage: robustness === 'faulted' }
    : undefined;
}

function judgePostgres(cluster: ObjectOf<typeof POSTGRES_CLUSTERS>): Verdict | undefined {
  const { instances: wanted } = cluster.spec;
  const { readyInstances: ready, currentPrimary: current, targetPrimary: target, phase } = cluster.status;

  // A hibernated cluster is down on purpose.
  if (cluster.metadata.annotations['cnpg.io/hibernation'] === 'on') return undefined;

  const name = `the PostgreSQL cluster ${namespacedName(cluster)}`;

  if (ready >= wanted)
    return current === target ? undefined : { text: `${name} is switching its primary`, quotes: [], isOutage: false };

  const [message] = messagesOfUnmet(conditionOf(cluster, 'Ready'));
  const isNew = (phase === '' && message === undefined) || phase === 'Setting up primary';

  return {
    text: `${ready} of ${wanted} instances of ${name} are ready${message === undefined ? '' : ` (${message})`}`,
    quotes: [phase].filter(Boolean),
    isOutage: ready === 0 && !isNew,
  };
}

function messagesOfUnmet(condition: ObjectCondition | undefined): readonly string[] {
  return condition?.status === 'False' && condition.message !== '' ? [condition.message] : [];
}
