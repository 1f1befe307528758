/** Reads a node over the Talos API alone, so it works while Kubernetes and etcd are down. It changes nothing. */
import * as z from 'zod';
import { optional } from '../../base/record.ts';
import { sleep, type Clock } from '../../base/system.ts';
import { queryDns } from '../../observe/probes/network-tests.ts';
import { defineKind, readAll, readOne, text, texts } from '../../talos-api/resources/kind.ts';
import { readActiveMachineConfig } from '../../talos-api/resources/machine-config.ts';
import { routeKind } from '../../talos-api/resources/network.ts';
import type { NodeReadings } from '../evidence.ts';
import { notable, timed, withoutRecovered } from './log-lines.ts';
import { silentNeighbours, stuckConnections, tcpChecksumErrors } from './proc-net.ts';
import { secretsIn } from './running-config.ts';
import { readEach, readLinks, type NodeReading, type Readers } from './node-state.ts';

export interface NodeSource extends NodeReading {
  readonly clock: Clock;
  readonly isInMaintenance: boolean;
  readonly isContainer: boolean;
  /** Gets the secrets of the node's config, which a log may repeat. */
  readonly onSecrets: (values: readonly string[]) => void;
}

/** A node without a config answers little else. The addresses are read again, since sockets are judged by them and a VIP moves. */
const IN_MAINTENANCE: Readers<NodeSource> = {
  links: readLinks,
  routes: async ({ session, options }) => ({
    routes: (await readAll(session, routeKind, options)).filter(({ gateway }) => gateway !== ''),
  }),
};

const READERS: Readers<NodeSource> = {
  ...IN_MAINTENANCE,
  // Talos fails a read with "buffer overrun" when its ring buffer wraps meanwhile.
  logs: (source) => readLogs(source).catch(() => readLogs(source)),
  'name servers': readResolvers,
  connections: readConnections,
  mounts: async ({ session, options }) => ({
    mounts: (await session.mounts(options)).filter(({ mountedOn }) => /^\/var(\/mnt\/[^/]+)?$/.test(mountedOn)),
  }),
  async config({ session, options, onSecrets }) {
    onSecrets(secretsIn((await readActiveMachineConfig(session, options))?.text ?? ''));
    return {};
  },
};

export function readNode(source: NodeSource): Promise<Partial<NodeReadings>> {
  return readEach(source.isInMaintenance ? IN_MAINTENANCE : READERS, source);
}

const LOGS = /^(machined|controller-runtime|etcd|kubelet|cri|ext-.*)$/;
const TAIL_LINES = 2_000;

async function readLogs({ session, options, isContainer }: NodeSource): Promise<Partial<NodeReadings>> {
  const ids = (await session.logIds(options)).filter((id) => LOGS.test(id));
  const streams = ids.map((id) => [id, session.logs({ id, tailLines: TAIL_LINES }, options)] as const);
  // A container has no kernel of its own.
  const all = isContainer ? streams : [...streams, ['kernel', session.dmesg({}, options)] as const];
  const logs = await Promise.all(all.map(async ([id, stream]) => [id, timed(await linesOf(stream))] as const));
  // machined has just logged the doctor's own calls.
  const now = logs.find(([id]) => id === 'machined')?.[1].findLast((line) => line.text.includes('[/'))?.at;
  return {
    logs: Object.fromEntries(logs.map(([id, lines]) => [id, notable(id, withoutRecovered(lines, now))])),
    ...optional('now', now === 0 ? undefined : now),
  };
}

async function linesOf(stream: AsyncIterable<string>): Promise<readonly string[]> {
  const lines: string[] = [];
  for await (const line of stream) lines.push(line);
  return lines;
}

const resolverKind = defineKind({
  namespace: 'network',
  type: 'ResolverSpecs.net.talos.dev',
  id: 'resolvers',
  schema: z.object({ dnsServers: texts, layer: text }),
  map: ({ dnsServers, layer }) => ({ servers: dnsServers, layer }),
});

async function readResolvers({ session, options }: NodeSource): Promise<Partial<NodeReadings>> {
  return optional('resolvers', await readOne(session, resolverKind, undefined, options));
}

/** The second SYN goes out after a second, and the kernel gives up on a neighbour after three. */
const SAMPLE_GAP_MS = 1_500;
const SAMPLES = 3;

/** The DNS query also makes the node ask for its gateway, so the ARP table is read last. */
async function readConnections(source: NodeSource): Promise<Partial<NodeReadings>> {
  const { session, options, clock } = source;
  const table = async (name: string): Promise<string> =>
    new TextDecoder().decode(await session.readFile(`/proc/net/${name}`, options));
  const sample = async (index: number): Promise<readonly string[]> => {
    await sleep(clock, index * SAMPLE_GAP_MS, options.signal);
    // A node without IPv6 has no tcp6.
    return Promise.all([table('snmp'), table('tcp'), table('tcp6').catch(() => '')]);
  };
  const [{ failure = '' }, ...samples] = await Promise.all([
    queryDns(source, clock.now()),
    ...Array.from({ length: SAMPLES }, (_, index) => sample(index)),
  ]);
  const errors = samples.map(([snmp = '']) => tcpChecksumErrors(snmp));
  return {
    dnsError: failure,
    silentNeighbours: silentNeighbours(await table('arp')),
    stuckConnections: samples.flatMap(([, ...tables]) => tables.flatMap(stuckConnections)),
    checksumErrors: Math.max(...errors) - Math.min(...errors),
  };
}
