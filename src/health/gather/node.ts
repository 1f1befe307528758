/** Reads a node over the Talos API alone, so it works while Kubernetes and etcd are down. It changes nothing. */
import * as z from 'zod';
import type { Clock } from '../../base/system.ts';
import { defineKind, readAll, readOne, text, texts } from '../../talos-api/resources/kind.ts';
import { readActiveMachineConfig } from '../../talos-api/resources/machine-config.ts';
import type { NodeReadings } from '../evidence.ts';
import { notableLines, withTimestamps, withoutRecovered } from './log-lines.ts';
import { readConnections, readSysctls } from './connections.ts';
import { readResolvers } from './spot-checks.ts';
import { secretsIn } from './running-config.ts';
import { readEach, readLinks, type NodeReading, type Readers } from './node-state.ts';
import { isDataMount } from '../vitals/mount-table.ts';
import type { NodeVitals } from '../vitals/vitals.ts';

export interface NodeSource extends NodeReading {
  readonly clock: Clock;
  readonly isInMaintenance: boolean;
  readonly isContainer: boolean;
  readonly vitals?: NodeVitals;
  readonly mirrors: readonly string[];
  readonly clusterIps: ReadonlySet<string>;
  readonly silentIps?: ReadonlySet<string>;
  /** Receives the secrets in the node's config, so that they can be redacted from logs. */
  readonly onSecrets: (values: readonly string[]) => void;
}

/**
 * The readers that work on a node without a config. Addresses are read again because sockets are matched against them, and a VIP may have
 * moved.
 */
const IN_MAINTENANCE: Readers<NodeSource> = {
  links: readLinks,
  routes: readRoutes,
};

const READERS: Readers<NodeSource> = {
  ...IN_MAINTENANCE,
  // Retry once: Talos fails with "buffer overrun" if its ring buffer wraps during the read.
  logs: (source) => readLogs(source).catch(() => readLogs(source)),
  'name servers': readResolvers,
  connections: (source) => readConnections(source, (ip) => isGateway(source, ip)),
  'kernel settings': readSysctls,
  "the kubelet's DNS settings": readKubeletDns,
  mounts: readDataMounts,
  'CNI configs': async ({ session, options }) => ({
    cniConfigs: ((await session.listFiles('/etc/cni/net.d', options)) ?? []).map(({ path }) => path),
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

  // Skip the kernel log for a container, which has no kernel of its own.
  const all = isContainer ? streams : [...streams, ['kernel', session.dmesg({}, options)] as const];
  const logs = await Promise.all(all.map(async ([id, stream]) => [id, withTimestamps(await linesOf(stream))] as const));

  // Take the node's current time from the last API call in machined's log, which the doctor has just made.
  const now = logs.find(([id]) => id === 'machined')?.[1].findLast((line) => line.text.includes('[/'))?.at;
  const hasWarned = logs.some(([, lines]) => lines.some((line) => line.text.includes('no suitable node IP found')));
  const lacksNodeIp = hasWarned && (await readAll(session, nodeIpKind, options)).length === 0;

  return {
    ...(lacksNodeIp && { lacksNodeIp }),
    logs: Object.fromEntries(logs.map(([id, lines]) => [id, notableLines(id, withoutRecovered(lines, now))])),
    now: now === 0 ? undefined : now,
  };
}

const nodeIpKind = defineKind({
  namespace: 'k8s',
  type: 'NodeIPs.kubernetes.talos.dev',
  schema: z.object({ addresses: texts }),
  map: (spec) => spec,
});

async function linesOf(stream: AsyncIterable<string>): Promise<readonly string[]> {
  const lines: string[] = [];
  for await (const line of stream) lines.push(line);
  return lines;
}

const routeKind = defineKind({
  namespace: 'network',
  type: 'RouteStatuses.net.talos.dev',
  schema: z.object({ dst: text, gateway: text, type: text, table: text }),
  map: (spec) => spec,
});

async function readRoutes({ session, options }: NodeSource): Promise<Partial<NodeReadings>> {
  const all = await readAll(session, routeKind, options);
  return {
    routes: all.flatMap(({ dst, gateway }) => (gateway === '' ? [] : { destination: dst, gateway })),
    blackholes: all.flatMap(({ dst, type, table }) =>
      dst !== '' && table === 'main' && /^(blackhole|unreachable|prohibit)$/.test(type) ? dst : [],
    ),
  };
}

/** Any address may be a gateway if the routes cannot be read. */
function isGateway({ session, options }: NodeSource, ip: string): Promise<boolean> {
  return readAll(session, routeKind, options).then(
    (routes) => routes.some(({ dst, gateway }) => dst === '' && gateway === ip),
    () => true,
  );
}

const kubeletDnsKind = defineKind({
  namespace: 'k8s',
  type: 'KubeletSpecs.kubernetes.talos.dev',
  id: 'kubelet',
  schema: z.object({ config: z.object({ clusterDNS: texts, clusterDomain: text }).nullish() }),
  map: ({ config }) => (config ? { servers: config.clusterDNS, domain: config.clusterDomain } : undefined),
});

async function readKubeletDns({ session, options }: NodeSource): Promise<Partial<NodeReadings>> {
  return { podDns: await readOne(session, kubeletDnsKind, undefined, options) };
}

/** The vitals have them already, and know when not to ask because a mount hangs. */
async function readDataMounts({ session, options, vitals }: NodeSource): Promise<Partial<NodeReadings>> {
  if (vitals?.hasHungMount === true) throw new Error('a network volume hangs');

  const known = vitals?.mounts?.map(({ source, path, sizeBytes = 0, availableBytes = 0 }) => ({
    filesystem: source,
    mountedOn: path,
    sizeBytes,
    availableBytes,
  }));

  return { mounts: (known ?? (await session.mounts(options))).filter(({ mountedOn }) => isDataMount(mountedOn)) };
}
