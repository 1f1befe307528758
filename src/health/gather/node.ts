/** Reads a node over the Talos API alone, so it works while Kubernetes and etcd are down. It changes nothing. */
import * as z from 'zod';
import { messageOf } from '../../base/errors.ts';
import { optional } from '../../base/record.ts';
import { sleep, type Clock } from '../../base/system.ts';
import { readEtcdStatus } from '../../observe/symptoms/etcd.ts';
import { readNodeProblems } from '../../observe/symptoms/node-problems.ts';
import { queryDns } from '../../observe/probes/network-tests.ts';
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';
import { defineKind, readAll, readOne, text, texts } from '../../talos-api/resources/kind.ts';
import { linkKind } from '../../talos-api/resources/links.ts';
import { readActiveMachineConfig } from '../../talos-api/resources/machine-config.ts';
import { addressKind, routeKind } from '../../talos-api/resources/network.ts';
import type { NodeReadings } from '../evidence.ts';
import { notable, timed } from './log-lines.ts';
import { silentNeighbours, stuckConnections, tcpChecksumErrors } from './proc-net.ts';
import { runningConfig, secretsIn } from './running-config.ts';

export interface NodeSource {
  readonly session: TalosNodeSession;
  readonly options: CallOptions & { readonly signal: AbortSignal };
  readonly clock: Clock;
  readonly isInMaintenance: boolean;
  readonly isContainer: boolean;
  /** Gets the secrets of the node's config, which a log may repeat. */
  readonly onSecrets: (values: readonly string[]) => void;
  readonly onUnread: (what: string, why: string) => void;
}

type Reader = (source: NodeSource) => Promise<Partial<NodeReadings>>;

/** A node without a config answers little else. */
const IN_MAINTENANCE: Readonly<Record<string, Reader>> = { links: readLinks };

const READERS: Readonly<Record<string, Reader>> = {
  ...IN_MAINTENANCE,
  services: async ({ session, options }) => ({ problems: await readNodeProblems(session, options) }),
  logs: readLogs,
  'name servers': readResolvers,
  connections: readConnections,
  mounts: async ({ session, options }) => ({
    mounts: (await session.mounts(options)).filter(({ mountedOn }) => /^\/var(\/mnt\/[^/]+)?$/.test(mountedOn)),
  }),
  memory: async ({ session, options }) => ({ memory: await session.memory(options) }),
  etcd: readEtcd,
  config: readConfig,
};

/** What cannot be read is reported and left out. */
export async function readNode(source: NodeSource): Promise<Partial<NodeReadings>> {
  const readers = Object.entries(source.isInMaintenance ? IN_MAINTENANCE : READERS);
  const parts = await Promise.all(
    readers.map(([what, read]) =>
      read(source).catch((reason: unknown) => {
        source.options.signal.throwIfAborted();
        source.onUnread(what, messageOf(reason));
        return {};
      }),
    ),
  );
  return Object.assign({}, ...parts);
}

/** Each pod has a link, an address and a route of its own. */
const OF_PODS = /^(veth|lxc|cali)/;

async function readLinks({ session, options }: NodeSource): Promise<Partial<NodeReadings>> {
  const [links, addresses, routes] = await Promise.all([
    readAll(session, linkKind, options),
    readAll(session, addressKind, options),
    readAll(session, routeKind, options),
  ]);
  return {
    links: links
      .filter(({ name }) => !OF_PODS.test(name))
      .map(({ name, alias, altNames, mtu }) => ({ names: [name, alias, ...altNames].filter(Boolean), mtu })),
    addresses: addresses.filter(({ linkName, scope }) => linkName !== 'lo' && scope !== 'link'),
    routes: routes.filter(({ gateway }) => gateway !== ''),
  };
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
    logs: Object.fromEntries(logs.map(([id, lines]) => [id, notable(id, lines)])),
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

async function readEtcd({ session, options }: NodeSource): Promise<Partial<NodeReadings>> {
  const status = await readEtcdStatus({ session, options, services: await session.serviceList(options) });
  return optional('etcd', status && { sizeBytes: status.dbSizeBytes, usedBytes: status.dbSizeInUseBytes });
}

async function readConfig({ session, options, onSecrets }: NodeSource): Promise<Partial<NodeReadings>> {
  const config = await readActiveMachineConfig(session, options);
  if (config === undefined) return {};
  onSecrets(secretsIn(config.text));
  return { config: runningConfig(config.text) };
}
