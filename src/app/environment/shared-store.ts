/** Replaces the file store with the store that the environment names. That store's code is loaded lazily. */
import { hostname } from 'node:os';
import { resolve } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import { once } from '../../base/once.ts';
import { networkDialer } from '../../base/proxy-routes.ts';
import { textField } from '../../base/record.ts';
import { wallClock } from '../../base/system.ts';
import { socketKey } from '../../base/world.ts';
import type { Store } from '../../store/port.ts';
import type { Host } from './host.ts';
import type { Environment } from './environment.ts';

/** Default lease duration. The first two thirds cover an API server restart; the last third gives a stopped run time to uncordon its node. */
const LEASE_SECONDS = 75;

export function withNamedStore(host: Host, environment: Environment): Environment {
  const { env } = host;
  const isSimulated = environment.simulated !== undefined;

  // Simulations use a separate variable, so that a setting for real clusters never makes them contact a real server.
  const [variable, named = 'files'] = isSimulated
    ? ['ICHOR_WORLD_STORE', textField(env, 'ICHOR_WORLD_STORE')]
    : ['ICHOR_STORE', textField(env, 'ICHOR_STORE')];
  if (named === 'files') return environment;

  const namespace = /^kubernetes:([a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?)$/.exec(named)?.[1];
  if (namespace === undefined)
    throw new IchorError('invalid-input', `${variable} is not a valid store`, {
      hint: 'Set it to `kubernetes:NAMESPACE` or `files`.',
    });

  const leaseMs = leaseSecondsOf(env) * 1000;
  const store = lazyStore(
    `namespace ${namespace}`,
    once(() => openStore(host, { namespace, leaseMs, prefix: isSimulated ? 'simulated' : 'ichor' })),
  );
  const volume = textField(env, 'ICHOR_VOLUME');
  if (volume !== undefined && !isSimulated) return { ...environment, store, volume: resolve(host.cwd, volume) };

  const isInPod = textField(env, 'KUBERNETES_SERVICE_HOST') !== undefined;
  return { ...environment, store, isStateLostWithPod: isInPod && volume === undefined };
}

function leaseSecondsOf(env: Host['env']): number {
  const given = textField(env, 'ICHOR_STORE_LEASE');
  if (given === undefined) return LEASE_SECONDS;
  if (/^\d{1,4}$/.test(given) && Number(given) >= 5) return Number(given);
  throw new IchorError('invalid-input', 'ICHOR_STORE_LEASE must be a number of seconds from 5 to 9999', {
    hint: `The default is ${LEASE_SECONDS}.`,
  });
}

async function openStore(
  { env, cwd, random }: Host,
  options: { readonly namespace: string; readonly leaseMs: number; readonly prefix: 'ichor' | 'simulated' },
): Promise<Required<Store>> {
  const { openSockets } = await import('../../kubernetes/sockets.ts');
  const { readAccess } = await import('../../store/kubernetes/access.ts');
  const { createKubernetesStore } = await import('../../store/kubernetes/store.ts');
  const { target, credentials } = readAccess(env, cwd);

  // The store's API server runs in real time, even if the machines are simulated.
  const clock = wallClock;
  return createKubernetesStore({
    ...options,
    clock,
    transport: openSockets(target, credentials, { clock, dialer: networkDialer(env, clock) }),
    server: socketKey(target.host, target.port),
    id: `${hostname().replaceAll(/\s/g, '-')}-${Buffer.from(random.bytes(4)).toString('hex')}`,
  });
}

function lazyStore(place: string, open: () => Promise<Required<Store>>): Store {
  return {
    place,
    isShared: true,
    locks: { acquire: async (...call) => (await open()).locks.acquire(...call) },
    journal: {
      append: async (...call) => (await open()).journal.append(...call),
      runs: async (...call) => (await open()).journal.runs(...call),
      read: async (...call) => (await open()).journal.read(...call),
    },
    notes: (cluster) => ({
      read: async (name) => (await open()).notes(cluster).read(name),
      write: async (name, text) => (await open()).notes(cluster).write(name, text),
    }),
    records: {
      read: async (...call) => (await open()).records.read(...call),
      update: async (cluster, name, change) => (await open()).records.update(cluster, name, change),
    },
    divide: async (...call) => (await open()).divide(...call),
  };
}
