/** Stores the config server's decisions, as an audit trail and as the next server's initial state. */
import * as z from 'zod';
import type { Journal } from '../../store/journal.ts';
import type { ConfigServerEvent } from './event.ts';
import { applyDeliveryEvent, type DeliveryStates } from './delivery-state.ts';

/** All servers of a cluster share one file, whether they run in sequence or concurrently. */
const RUN_ID = 'config-server';

/** Only events that grant or deliver a config are stored. Storing mere requests would let anybody fill the disk. */
const STORED_EVENT_KINDS = [
  'armed',
  'approved',
  'sending',
  'served',
  'not-delivered',
  'installed',
] as const satisfies readonly ConfigServerEvent['kind'][];

const record = z.object({
  cluster: z.string(),
  time: z.number(),
  kind: z.enum(STORED_EVENT_KINDS),
  node: z.string(),
  until: z.number().optional(),
  by: z.enum(['window', 'code']).optional(),
  machine: z
    .object({
      uuid: z.string().optional(),
      mac: z.string().optional(),
      serial: z.string().optional(),
      address: z.string(),
      neighbour: z.string().optional(),
    })
    .optional(),
});

export interface ServerJournal {
  /** The state when the journal was opened. */
  readonly deliveries: DeliveryStates;
  /** Reads the current state from the records of all the cluster's servers. */
  latest(): Promise<DeliveryStates>;
  keep(event: ConfigServerEvent): Promise<void>;
}

/** `id` distinguishes the cluster from an earlier one with the same name. */
export async function openServerJournal(
  journal: Journal,
  cluster: { readonly name: string; readonly id: string },
): Promise<ServerJournal> {
  /** Events that are still being written, which a concurrent `latest` could miss. */
  const pendingEvents = new Set<ConfigServerEvent>();
  let seq = 0;

  async function latest(): Promise<DeliveryStates> {
    const records = await journal.read(cluster.name, RUN_ID);
    seq = Math.max(seq, records.length);
    let deliveries: DeliveryStates = new Map();

    for (const found of records) {
      const { success, data } = record.safeParse(found);
      if (success && data.cluster === cluster.id) deliveries = applyDeliveryEvent(deliveries, data);
    }

    for (const event of pendingEvents) deliveries = applyDeliveryEvent(deliveries, event);
    return deliveries;
  }

  return {
    deliveries: await latest(),
    latest,
    async keep(event) {
      if (!STORED_EVENT_KINDS.some((kind) => kind === event.kind)) return;

      pendingEvents.add(event);
      seq += 1;
      const kept = { ...event, runId: RUN_ID, seq, cluster: cluster.id };

      try {
        await journal.append(cluster.name, kept);
      } finally {
        // Even after a failed write, the journal retains the event in order.
        pendingEvents.delete(event);
      }
    },
  };
}
