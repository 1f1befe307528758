/**
 * Tests a changed config's resolvers, gateways and time servers from the node itself. Talos accepts any address for them, and reports a dead
 * resolver as healthy.
 */
import { isIP } from 'node:net';
import { isTalosError } from '../../talos-api/errors.ts';
import { readOne } from '../../talos-api/resources/kind.ts';
import type { ActiveAndStoredConfigs } from '../../talos-api/resources/machine-config.ts';
import { timeServersKind, timeStatusKind } from '../../talos-api/resources/time.ts';
import { configValues } from '../../talos/config-values.ts';
import { effectiveConfig } from '../../talos/effective/effective-config.ts';
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';

export type TestResult =
  | { readonly kind: 'passed' }
  /** The test failed. `waitingFor` completes the message "waiting for …". */
  | { readonly kind: 'failed'; readonly waitingFor: string }
  | { readonly kind: 'untested'; readonly why: string };

interface TestedNode {
  readonly name: string;
  readonly session: TalosNodeSession;
  readonly options: CallOptions & { readonly signal: AbortSignal };
}

type QueryTarget = Omit<TestedNode, 'name'>;

const PASSED: TestResult = { kind: 'passed' };

/** Returns one result for each change in the try-mode config. Stops at the first failure. */
export async function testOutboundNetwork(
  node: TestedNode,
  held: ActiveAndStoredConfigs,
  now: number,
): Promise<readonly TestResult[]> {
  const before = gatewaysAndResolvers(held.persistent?.text ?? held.active.text);
  const after = gatewaysAndResolvers(held.active.text);
  const tests = [
    ...after.gateways.filter((one) => !before.gateways.includes(one)).map((one) => () => testGateway(node, one)),
    ...(after.resolvers.join() === before.resolvers.join() ? [] : [() => testResolvers(node, after.resolvers, now)]),
    () => testTime(node),
  ];
  const results: TestResult[] = [];
  for (const test of tests) if (results.at(-1)?.kind !== 'failed') results.push(await test());

  return results;
}

export function gatewaysAndResolvers(config: string): Readonly<Record<'gateways' | 'resolvers', readonly string[]>> {
  const { links, nameservers } = effectiveConfig(configValues(config) ?? []);
  const gateways = links.flatMap(({ routes }) =>
    routes.flatMap(({ network = '/0', gateway = '' }) => (network.endsWith('/0') && gateway !== '' ? gateway : [])),
  );
  return { gateways, resolvers: nameservers };
}

/** Sending a packet triggers an ARP request for the gateway, which a router answers even if it drops everything else. */
async function testGateway(node: TestedNode, gateway: string): Promise<TestResult> {
  if (isIP(gateway) !== 4)
    return { kind: 'untested', why: `the gateway ${gateway}: Talos does not report IPv6 neighbours` };

  const isKnown = async (): Promise<boolean> => {
    const table = new TextDecoder().decode(await node.session.readFile('/proc/net/arp', node.options));
    const rows = table.split('\n').map((line) => line.split(/\s+/));
    return rows.some(([address, , flags]) => address === gateway && (Number(flags) & ARP_COMPLETE) !== 0);
  };
  if (await isKnown()) return PASSED;

  await timeQueryError(node, gateway);
  return (await isKnown()) ? PASSED : { kind: 'failed', waitingFor: `the gateway ${gateway} to answer ${node.name}` };
}

const ARP_COMPLETE = 0x2;

/**
 * Makes the node send one DNS query; `failure` is undefined if it was answered. The only lookup that Talos does on request is for a time server,
 * so this sends a time query. The server name is unique to bypass caches, and any answer will do.
 */
export async function queryDns(
  node: QueryTarget,
  now: number,
  domain = 'invalid',
): Promise<Record<'asked' | 'failure', string | undefined>> {
  const answer = await timeQueryError(node, `ichor-${Math.round(now)}.${domain}.`);
  const [, asked, outcome] = /lookup \S+?(?: on \[?(\S+?)\]?:53)?: (.*)/.exec(answer ?? '') ?? [];
  return { asked, failure: outcome?.includes('no such host') === true ? undefined : outcome };
}

async function testResolvers(node: TestedNode, resolvers: readonly string[], now: number): Promise<TestResult> {
  const { asked, failure } = await queryDns(node, now);
  if (asked !== undefined && resolvers.length > 0 && ![HOST_DNS, ...resolvers].includes(asked))
    return { kind: 'untested', why: `the name servers: ${node.name} itself still queries ${asked}` };
  if (failure === undefined) return PASSED;
  const names = resolvers.length === 0 ? 'its name servers' : resolvers.join(' or ');
  return { kind: 'failed', waitingFor: `${names} to answer a DNS query from ${node.name}` };
}

const HOST_DNS = '127.0.0.53';

/** Tests that the node reaches a time server. This test always runs, since any network change may cut off the time servers. */
async function testTime(node: TestedNode): Promise<TestResult> {
  const { session, options } = node;
  const status = await readOne(session, timeStatusKind, undefined, options);
  if (status === undefined || status.isOff || !status.isSynced)
    return { kind: 'untested', why: `outbound connectivity: ${node.name} has no time server to ask` };

  const why = await whyNoTimeServer(node, (await readOne(session, timeServersKind, undefined, options)) ?? []);
  if (why === undefined) return PASSED;

  return {
    kind: 'failed',
    waitingFor: `${node.name} to reach a time server (${why}), as a test of outbound connectivity`,
  };
}

/** Undefined if one of the servers answers the node. */
export async function whyNoTimeServer(node: TestedNode, servers: readonly string[]): Promise<string | undefined> {
  let why = 'none is configured';
  for (const server of servers.slice(0, MAX_SERVERS)) {
    const silence = await timeQueryError(node, server);
    if (silence === undefined) return undefined;
    why = `${server}: ${silence}`;
  }

  return why;
}

/** Each dead server takes 5 s to time out, while the try-mode timer keeps running. */
const MAX_SERVERS = 3;

/** The node's error for a time query, if any. Rejects if the call does not reach the node. */
async function timeQueryError({ session, options }: QueryTarget, server: string): Promise<string | undefined> {
  try {
    await session.time({ server }, { ...options, timeoutMs: LOOKUP_MS });
    return undefined;
  } catch (reason) {
    if (!isTalosError(reason, 'failed')) throw reason;
    return reason.message;
  }
}

/** The timeout for a DNS lookup by the node. Go's resolver asks each of three servers twice, for 5 s each. */
const LOOKUP_MS = 35_000;
