/** The way to the machines of a cluster: how each is dialled, with which credentials, and where it is looked for. */
import { isIP } from 'node:net';
import type { ReachParts } from '../../observe/discovery/node-sessions.ts';
import { createTcpProbe } from '../../observe/discovery/tcp-probe.ts';
import { decodePem } from '../../secrets/bundle.ts';
import { isSameAuthority } from '../../secrets/talosconfig.ts';
import { autoconfiguredIp } from '../../spec/autoconfigured.ts';
import { wantedIp, type Cluster } from '../../spec/model.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { createTalosConnector } from '../../talos-api/sockets.ts';
import type { Surroundings } from '../environment/surroundings.ts';
import { issueCredentials, type Credentials } from '../credentials/secrets.ts';
import { endpointHost, readTalosconfig } from '../credentials/talosconfig-check.ts';
import { selectNodes } from '../project/cluster-file.ts';
import type { Host } from '../environment/host.ts';

/** Where a node answers right now. */
export interface At {
  readonly node: string;
  readonly host: string;
}

export interface WayRequest {
  readonly cluster: Cluster;
  readonly bundle: SecretsBundle;
  readonly surroundings: Surroundings;
  readonly at?: readonly At[] | undefined;
}

export interface OpenedWay {
  readonly way: ReachParts;
  readonly credentials: Credentials;
}

export async function openWay(host: Host, { cluster, bundle, surroundings, at }: WayRequest): Promise<OpenedWay> {
  const credentials = await issueCredentials(bundle, host);
  return {
    credentials,
    way: {
      cluster,
      ...talosNetwork(withDnsNames(surroundings, cluster)),
      credentials: credentials.talos,
      at: await placesOf(cluster, surroundings, at),
      hints: [...(await formerEndpoints(host, cluster, decodePem(bundle.certs.os.crt))), ...autoconfiguredIps(cluster)],
    },
  };
}

export function talosNetwork({
  clock,
  dialer,
  ports,
}: Surroundings): Pick<ReachParts, 'clock' | 'connector' | 'probe'> {
  return {
    clock,
    connector: ports?.talos ?? createTalosConnector({ clock, dialer }),
    probe: ports?.probe ?? createTcpProbe(dialer, clock),
  };
}

/**
 * Connections to the address of a node with a `dnsName` go to that name. Certificates are still checked against the address, so the
 * name may lead through NAT or a VPN and need not be in `certSANs`. A simulation has no names.
 */
export function withDnsNames(surroundings: Surroundings, { nodes }: Cluster): Surroundings {
  const { dialer } = surroundings;
  if (dialer.resolve === undefined) return surroundings;
  const names = new Map(nodes.map((node) => [wantedIp(node), node.dnsName]));
  return { ...surroundings, dialer: { ...dialer, dial: (host, port) => dialer.dial(names.get(host) ?? host, port) } };
}

/** A name that this computer cannot resolve stays a name: a proxy may know it. */
async function placesOf(
  cluster: Cluster,
  { dialer }: Surroundings,
  at: readonly At[] = [],
): Promise<ReadonlyMap<string, string>> {
  const given = at.flatMap(({ node, host }) => selectNodes(cluster, [node]).map(({ name }) => ({ node: name, host })));
  const named = cluster.nodes.flatMap(({ name, address, dnsName }) =>
    address.kind === 'dhcp' && dnsName !== undefined ? [{ node: name, host: dnsName }] : [],
  );
  const places = [...named, ...given].map(async ({ node, host }) => {
    const addresses = (isIP(host) === 0 && (await dialer.resolve?.(host))) || [];
    return [node, addresses.find((one) => isIP(one) === 4) ?? addresses[0] ?? host] as const;
  });
  return new Map(await Promise.all(places));
}

/** An IPv6 network is too large to search; a machine that waits there for its config has the address of its MAC. */
function autoconfiguredIps({ nodes, network }: Cluster): readonly string[] {
  const { subnet = '' } = network;
  return nodes.flatMap(({ identity }) => identity.macs.flatMap((mac) => autoconfiguredIp(subnet, mac) ?? []));
}

/**
 * Where the person's talosconfig says that this very cluster is, as far as the file does not: a cluster whose file was renumbered is
 * found there, and not taken for a new one. Only a place to look at; who answers is judged by its certificate.
 */
async function formerEndpoints(host: Host, cluster: Cluster, authority: string): Promise<readonly string[]> {
  const { config } = await readTalosconfig(host).catch(() => ({ config: undefined }));
  const known = config?.contexts.get(cluster.name);
  if (known === undefined || !isSameAuthority(decodePem(known.ca), authority)) return [];
  const wanted = new Set(cluster.nodes.flatMap((node) => wantedIp(node) ?? []));
  return known.endpoints.map(endpointHost).filter((host) => isIP(host) !== 0 && !wanted.has(host));
}
