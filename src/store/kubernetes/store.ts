/** The store in a namespace of a Kubernetes API: Leases for locks and replicas, Secrets for all else. */
import type { Store } from '../port.ts';
import { recordText, recordValue, type Records } from '../records.ts';
import { createStoreApi, type StoreApi, type StoreConnection } from './api.ts';
import { LeaseSharding } from './division.ts';
import { createKubernetesJournal } from './journal.ts';
import { KubernetesLocks, type LeaseContext } from './locks.ts';
import { LeaseExpiryTracker } from './lease-expiry.ts';
import { createSecretTextStore, type SecretTextStore } from './texts.ts';

export function createKubernetesStore(
  options: StoreConnection & Pick<LeaseContext, 'id' | 'leaseMs'>,
): Required<Store> {
  const api = createStoreApi(options);
  const texts = createSecretTextStore(api);
  const deps = { api, leaseExpiry: new LeaseExpiryTracker(api.clock), id: options.id, leaseMs: options.leaseMs };
  const locks = new KubernetesLocks(deps);

  return {
    place: api.place,
    isShared: true,
    locks,
    journal: createKubernetesJournal(api, texts),
    notes: (cluster) => ({
      read: (name) => texts.read(api.nameOf('note', cluster, name)),
      write: async (name, text) => void (await texts.change(api.nameOf('note', cluster, name), () => text)),
    }),
    records: createRecords(api, texts),
    async divide(divisionOptions) {
      const division = new LeaseSharding(deps, locks, divisionOptions);
      await division.start();
      return division;
    },
  };
}

function createRecords(api: StoreApi, texts: SecretTextStore): Records {
  return {
    read: async (cluster, name) => recordValue(await texts.read(api.nameOf('record', cluster, name)), name),
    async update(cluster, name, change) {
      let last = (): ReturnType<typeof change> => change(undefined);
      await texts.change(api.nameOf('record', cluster, name), (before) => {
        const value = change(recordValue(before, name));
        last = () => value;
        return recordText(value, name);
      });

      return last();
    },
  };
}
