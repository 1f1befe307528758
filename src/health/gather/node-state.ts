/** Reads a node's cheap evidence sources. A caching session already has most of the answers. */
import * as z from 'zod';
import { readEtcdStatus } from '../../observe/symptoms/etcd.ts';
import { readNodeProblems } from '../../observe/symptoms/node-problems.ts';
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';
import { defineKind, readAll, text } from '../../talos-api/resources/kind.ts';
import { linkKind } from '../../talos-api/resources/links.ts';
import { readActiveMachineConfig } from '../../talos-api/resources/machine-config.ts';
import { addressKind } from '../../talos-api/resources/network.ts';
import type { NodeReadings } from '../evidence.ts';
import { readFailingControllers } from './failing-controllers.ts';
import { runningConfig } from './running-config.ts';
import { isRefusedIn } from '../../observe/machine-config/refused-config.ts';
import type { NodeProblem } from '../../observe/symptoms/problem.ts';
import { unlessNotPermitted } from '../../base/not-permitted.ts';

export interface NodeReading {
  readonly session: TalosNodeSession;
  readonly options: CallOptions & { readonly signal: AbortSignal };
  /** Reports a failed read. Throws if the command was stopped. */
  readonly onUnread: (what: string, reason: unknown) => void;
}

export type Readers<Source> = Readonly<Record<string, (source: Source) => Promise<Partial<NodeReadings>>>>;

/** Runs all readers. A failed read is reported and omitted. */
export async function readEach<Source extends NodeReading>(
  readers: Readers<Source>,
  source: Source,
): Promise<Partial<NodeReadings>> {
  const readings = Object.entries(readers).map(([what, read]) =>
    read(source).catch((reason: unknown) => source.onUnread(what, reason)),
  );
  return Object.assign({}, ...(await Promise.all(readings)));
}

const READERS: Readers<NodeReading> = {
  links: readLinks,
  services: readProblems,
  controllers: readFailingControllers,
  memory: async ({ session, options }) => ({ memory: await session.memory(options) }),
  async etcd({ session, options }) {
    const status = await readEtcdStatus({ session, options, services: await session.serviceList(options) });
    return { etcd: status && { sizeBytes: status.dbSizeBytes, usedBytes: status.dbSizeInUseBytes } };
  },
  async config({ session, options }) {
    const config = await readActiveMachineConfig(session, options);
    return { config: config && { ...runningConfig(config.text), changedAt: config.updatedMs } };
  },
};

export function readNodeState(source: NodeReading): Promise<Partial<NodeReadings>> {
  return readEach(READERS, source);
}

async function readProblems({ session, options }: NodeReading): Promise<Partial<NodeReadings>> {
  const problems = await readNodeProblems(session, options);
  if (problems.every(({ refused }) => refused === undefined)) return { problems };

  const config = await readActiveMachineConfig(session, options).catch(unlessNotPermitted);
  const running = config?.text ?? '';

  // Talos starts the kubelet afresh with each change, so its crash is current even if the error names no flag.
  const isStillSet = (one: NodeProblem): boolean =>
    isRefusedIn([running], one) ||
    (one.service === 'kubelet' && one.refused !== undefined && one.refused.flag === undefined);

  return { problems: problems.map((one) => (isStillSet(one) ? { ...one, isStillSet: true } : one)) };
}

const kubeSpanPeerKind = defineKind({
  namespace: 'kubespan',
  type: 'KubeSpanPeerStatuses.kubespan.talos.dev',
  schema: z.object({ label: text, state: text, lastUsedEndpoint: text }),
  map: ({ label, state, lastUsedEndpoint }, { id }) => ({ id, name: label, state, endpoint: lastUsedEndpoint }),
});

const kubeSpanRoutesKind = defineKind({
  namespace: 'kubespan',
  type: 'KubeSpanPeerSpecs.kubespan.talos.dev',
  schema: z.object({ allowedIPs: z.array(z.string()).nullish() }),
  // Every peer has its mesh address in `allowedIPs`, so a routed peer has more than one entry.
  map: ({ allowedIPs }, { id }) => ({ id, isRouted: (allowedIPs ?? []).length > 1 }),
});

async function readKubeSpanPeers({
  session,
  options,
}: Pick<NodeReading, 'session' | 'options'>): Promise<NodeReadings['kubeSpanPeers']> {
  const [peers, routes] = await Promise.all([
    readAll(session, kubeSpanPeerKind, options),
    readAll(session, kubeSpanRoutesKind, options),
  ]);
  return peers.map(({ id, ...peer }) => ({
    ...peer,
    isUnrouted: routes.some((one) => one.id === id && !one.isRouted) || undefined,
  }));
}

/** Matches the links of pods. Each pod has its own link, address and route. */
const POD_LINK = /^(veth|lxc|cali)/;

export async function readLinks({ session, options }: NodeReading): Promise<Partial<NodeReadings>> {
  const [links, addresses] = await Promise.all([
    readAll(session, linkKind, options),
    readAll(session, addressKind, options),
  ]);
  const hasKubeSpan = links.some(({ name }) => name === 'kubespan');
  const bonds = links.filter(({ kind }) => kind === 'bond');
  const bondPortsDown = links
    .filter(({ hasCarrier }) => !hasCarrier)
    .flatMap((port) =>
      bonds.filter(({ index }) => index === port.masterIndex).map(({ name }) => `${port.name} of ${name}`),
    );

  return {
    ...(bondPortsDown.length > 0 && { bondPortsDown }),
    ...(hasKubeSpan && { kubeSpanPeers: await readKubeSpanPeers({ session, options }) }),
    links: links
      .filter(({ name }) => !POD_LINK.test(name))
      .map(({ name, alias, altNames, mtu, hardwareAddress }) => ({
        names: [name, alias, ...altNames].filter(Boolean),
        mtu,
        mac: hardwareAddress,
      })),
    addresses: addresses.filter(({ linkName, scope }) => linkName !== 'lo' && scope !== 'link'),
  };
}
