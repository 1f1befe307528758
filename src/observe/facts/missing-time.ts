/** Reads whether a machine in maintenance mode lacks time. Once it is installed, etcd and the kubelet would wait for it. */
import { isContainer } from '../../catalog/platforms.ts';
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';
import { readAll, readIfKnown, readOne } from '../../talos-api/resources/kind.ts';
import { addressKind, resolversKind, routeKind } from '../../talos-api/resources/network.ts';
import { timeServersKind, timeStatusKind, usesNtsKind } from '../../talos-api/resources/time.ts';
import type { FactReaders } from './fact-reader.ts';
import { read, unread, type MissingTime } from './observation.ts';

/** Allows for the link, a DHCP lease and a few lost packets. Talos repeats a failed query after a second. */
const FIRST_SYNC_MS = 60_000;

export const missingTimeFact: FactReaders<'missingTime'> = {
  async missingTime({ node, session, mode, options }) {
    if (mode !== 'maintenance') return unread('it is not in maintenance mode');
    if (node !== undefined && isContainer(node)) return unread('a container uses the clock of its host');
    return read((await readMissingTime(session, options)) ?? null, 'TimeStatuses');
  },
};

/** Returns undefined if the machine's time is in sync, or if it reports nothing about it. */
export async function readMissingTime(
  session: TalosNodeSession,
  options: CallOptions,
): Promise<MissingTime | undefined> {
  const status = await readIfKnown(session, timeStatusKind, options);
  if (status === undefined || status.isSynced) return undefined;

  const [waitedMs, servers = [], usesNts = false, nameservers = [], addresses, routes] = await Promise.all([
    readStatusAgeMs(session, options),
    readOne(session, timeServersKind, undefined, options),
    readOne(session, usesNtsKind, undefined, options),
    readOne(session, resolversKind, undefined, options),
    readAll(session, addressKind, options),
    readAll(session, routeKind, options),
  ]);
  if (waitedMs === undefined) return undefined;

  return {
    isOverdue: waitedMs >= FIRST_SYNC_MS,
    servers,
    usesNts,
    nameservers,
    addresses: addresses.map(({ address }) => address),
    gateways: routes
      .filter(({ destination, gateway }) => destination === '' && gateway !== '')
      .map(({ gateway }) => gateway),
  };
}

/** Measures by the machine's own clock, which may be hours off. A watch tells that time in the maintenance mode of every Talos version. */
async function readStatusAgeMs(session: TalosNodeSession, options: CallOptions): Promise<number | undefined> {
  const { namespace, type } = timeStatusKind;
  let since: number | undefined;

  for await (const event of session.watchResources({ namespace, type }, { timeoutMs: 10_000, ...options })) {
    if (event.kind === 'created') since = event.resource.metadata.updatedMs;
    if (event.kind === 'bootstrapped')
      return since === undefined || event.atMs === undefined ? undefined : event.atMs - since;
  }

  return undefined;
}

export function missingTimeText({ servers, usesNts }: Pick<MissingTime, 'servers' | 'usesNts'>): string {
  return `gets no time from ${servers.join(' or ')}${usesNts ? ' over NTS' : ''}`;
}
