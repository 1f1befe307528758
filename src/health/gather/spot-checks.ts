/** Cheap readings for faults that hit all nodes alike, so a few nodes stand for the cluster. */
import { isIPv4 } from 'node:net';
import * as z from 'zod';
import { groupBy } from '../../base/node-names.ts';
import { queryDns } from '../../observe/probes/network-tests.ts';
import { defineKind, readOne, text, texts } from '../../talos-api/resources/kind.ts';
import type { HealthInput, OpenNode } from '../check.ts';
import type { NodeEvidence, NodeReadings } from '../evidence.ts';
import { readEach, type NodeReading } from './node-state.ts';
import { isNetworkPod, readContainerLogs } from './pod-logs.ts';

const SPOT_CHECKED_NODES = 3;

export function spotCheckedNodes({ nodes }: HealthInput): readonly OpenNode[] {
  return nodes.filter((node) => node.kind === 'open').slice(0, SPOT_CHECKED_NODES);
}

/** Talos takes tenths of a second to list containers, so ask ahead. The node's session keeps the answer for `readSpotChecks`. */
export function prefetchSpotChecks(input: HealthInput): void {
  for (const { session } of spotCheckedNodes(input)) session.containers({ signal: input.signal }).catch(() => []);
}

interface Source extends NodeReading {
  readonly now: number;
  /** The URLs of the node's registry mirrors. */
  readonly mirrors: readonly string[];
}

export function readSpotChecks(source: Source): Promise<Partial<NodeReadings>> {
  return readEach({ 'name servers': testNameServers, 'logs of system pods': readRefusedPods }, source);
}

/** A spot-checked node stands only for those with the same name servers. This adds the DNS test of a few nodes for each other list. */
export function withOtherNameServers(
  input: HealthInput,
  nodes: readonly NodeEvidence[],
  readingOf: (node: string) => Omit<Source, 'session' | 'mirrors'>,
): Promise<readonly NodeEvidence[]> {
  const checked = new Set(spotCheckedNodes(input).map(({ spec }) => spec.name));
  const configured = nodes.filter(({ config }) => config !== undefined);
  const untested = [...groupBy(configured, ({ config }) => String(config?.nameServers)).values()]
    .filter((group) => !group.some(({ name }) => checked.has(name)))
    .flatMap((group) => group.slice(0, SPOT_CHECKED_NODES));

  return Promise.all(
    nodes.map(async (node) => {
      const open = untested.includes(node) ? input.nodes.find(({ spec }) => spec.name === node.name) : undefined;
      if (open?.kind !== 'open') return node;
      const source = { ...readingOf(node.name), session: open.session, mirrors: node.config?.mirrors ?? [] };
      return { ...node, ...(await readEach({ 'name servers': testNameServers }, source)) };
    }),
  );
}

const resolverKind = defineKind({
  namespace: 'network',
  type: 'ResolverSpecs.net.talos.dev',
  id: 'resolvers',
  schema: z.object({ dnsServers: texts, layer: text }),
  map: ({ dnsServers, layer }) => ({ servers: dnsServers, layer }),
});

export async function readResolvers({ session, options }: NodeReading): Promise<Partial<NodeReadings>> {
  return { resolvers: await readOne(session, resolverKind, undefined, options) };
}

async function testNameServers(source: Source): Promise<Partial<NodeReadings>> {
  const { resolvers } = await readResolvers(source);
  // A site without internet may need no DNS, and leaves Talos' public servers in place.
  if (resolvers === undefined || resolvers.layer === 'default') return {};
  // Nor does a site whose mirrors all have IP addresses.
  if (source.mirrors.length > 0 && mirrorNames(source).length === 0) return {};
  return { resolvers, dnsError: await whyNoDnsAnswer(source) };
}

/**
 * Empty if a name server answers. A failure takes two queries, since one may be lost. The second is below a mirror's name, which even a
 * server without internet can answer.
 */
export async function whyNoDnsAnswer(source: Source): Promise<string> {
  if ((await queryDns(source, source.now)).failure === undefined) return '';
  const domain = mirrorNames(source).find((name) => name.includes('.'));
  return (await queryDns(source, source.now + 1, domain)).failure ?? '';
}

function mirrorNames({ mirrors }: Source): readonly string[] {
  return mirrors.flatMap((url) => /^https?:\/\/([\w.-]+)/.exec(url)?.[1] ?? []).filter((host) => !isIPv4(host));
}

/** How client-go reports the status 401, with and without a body. */
const UNAUTHORIZED = /\bUnauthorized\b|asked for the client to provide credentials/;

async function readRefusedPods({ session, options }: Source): Promise<Partial<NodeReadings>> {
  // The call fails while containerd is down, which other rules report.
  const containers = await session.containers(options).catch(() => []);
  const pods = [...new Set(containers.map(({ pod }) => pod))].filter(isNetworkPod).map(async (pod) => {
    const lines = await readContainerLogs({ session, options }, containers, pod);
    return { pod, lines: lines.filter((line) => UNAUTHORIZED.test(line.text)) };
  });

  return { refusedPods: (await Promise.all(pods)).filter(({ lines }) => lines.length > 0) };
}
