/** Sets up access to a cluster's machines: connectors, credentials and candidate addresses. */
import { isIP } from 'node:net';
import type { NodeSessionsOptions } from '../../observe/discovery/node-sessions.ts';
import { createTcpProbe } from '../../observe/discovery/tcp-probe.ts';
import { decodePem } from '../../secrets/bundle.ts';
import { isSameAuthority } from '../../secrets/talosconfig.ts';
import { autoconfiguredIp } from '../../spec/autoconfigured.ts';
import { wantedIp, type Cluster } from '../../spec/model.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { createTalosConnector } from '../../talos-api/sockets.ts';
import type { Environment } from '../environment/environment.ts';
import { issueCredentials, type Credentials } from '../credentials/secrets.ts';
import { endpointHost, readTalosconfig } from '../credentials/talosconfig-check.ts';
import { selectNodes } from '../project/cluster-file.ts';
import type { Host } from '../environment/host.ts';
import { secretValuesOf } from '../../secrets/redact.ts';
import type { Silences } from '../../observe/discovery/silences.ts';
import type { SharedReads } from '../../observe/discovery/shared-reads.ts';
import { asReader } from '../credentials/talos-reader.ts';

/** A node's current address, as given with `--at`. */
export interface At {
  readonly node: string;
  readonly host: string;
}

export interface AccessRequest {
  readonly cluster: Cluster;
  readonly bundle: SecretsBundle;
  readonly environment: Environment;
  readonly at?: readonly At[];
  readonly silences?: Silences;
  readonly sharedReads?: SharedReads;
}

export interface OpenedAccess {
  readonly way: NodeSessionsOptions;
  readonly credentials: Credentials;
}

export async function openAccess(
  host: Host,
  { cluster, bundle, environment, at, silences, sharedReads }: AccessRequest,
): Promise<OpenedAccess> {
  // The bundle may be a draft, or have the new secrets of a rotation.
  host.redactor.add(secretValuesOf(bundle));
  const credentials = await issueCredentials(bundle, host, environment.credentials);
  const network = talosNetwork(withDnsNames(environment, cluster));

  return {
    credentials,
    way: {
      cluster,
      ...network,
      ...(silences && { silences, probe: silences.remembering(network.probe) }),
      ...(sharedReads && { connector: sharedReads.over(network.connector) }),
      credentials: credentials.talos,
      at: await resolveNodeAddresses(cluster, environment, at),
      hints: [...(await formerEndpoints(host, cluster, decodePem(bundle.certs.os.crt))), ...autoconfiguredIps(cluster)],
    },
  };
}

export function talosNetwork({
  clock,
  dialer,
  ports,
  credentials,
}: Environment): Pick<NodeSessionsOptions, 'clock' | 'connector' | 'probe'> {
  const connector = ports?.talos ?? createTalosConnector({ clock, dialer });

  return {
    clock,
    connector: credentials?.talos === undefined ? connector : asReader(connector),
    probe: ports?.probe ?? createTcpProbe(dialer, clock),
  };
}

/**
 * Makes the dialer connect to a node's `dnsName` instead of its IP. Certificates are still checked against the IP, so the name may go through
 * NAT or a VPN and need not be in `certSANs`. Has no effect in a simulation.
 */
export function withDnsNames(environment: Environment, { nodes }: Cluster): Environment {
  const { dialer } = environment;
  if (dialer.resolve === undefined) return environment;
  const names = new Map(nodes.map((node) => [wantedIp(node), node.dnsName]));
  return { ...environment, dialer: { ...dialer, dial: (host, port) => dialer.dial(names.get(host) ?? host, port) } };
}

/** Resolves `--at` hosts and the DNS names of DHCP nodes. An unresolvable name is kept, since a proxy may resolve it. */
async function resolveNodeAddresses(
  cluster: Cluster,
  { dialer }: Environment,
  at: readonly At[] = [],
): Promise<ReadonlyMap<string, string>> {
  const given = at.flatMap(({ node, host }) => selectNodes(cluster, [node]).map(({ name }) => ({ node: name, host })));
  const named = cluster.nodes.flatMap(({ name, address, dnsName }) =>
    address.kind === 'dhcp' && dnsName !== undefined ? [{ node: name, host: dnsName }] : [],
  );
  const places = [...named, ...given].map(async ({ node, host }) => {
    const addresses = (isIP(host) === 0 && (await dialer.resolve?.(host))) || [];
    return [
      node,
      addresses.find((one) => isIP(one) === 4) ?? addresses[0] ?? dialer.simulatedAddress?.(host) ?? host,
    ] as const;
  });

  return new Map(await Promise.all(places));
}

/** Derives IPv6 addresses from MACs, as an unconfigured machine does. An IPv6 subnet is too large to scan. */
function autoconfiguredIps({ nodes, network }: Cluster): readonly string[] {
  const { subnet = '' } = network;
  return nodes.flatMap(({ identity }) => identity.macs.flatMap((mac) => autoconfiguredIp(subnet, mac) ?? []));
}

/**
 * Returns this cluster's talosconfig endpoints that are missing from the cluster file. Trying them prevents a cluster whose addresses changed
 * from being mistaken for a new one. They are only hints: certificates are still verified.
 */
async function formerEndpoints(host: Host, cluster: Cluster, authority: string): Promise<readonly string[]> {
  const { config } = await readTalosconfig(host).catch(() => ({ config: undefined }));
  const known = config?.contexts.get(cluster.name);
  if (known === undefined || !isSameAuthority(decodePem(known.ca), authority)) return [];
  const wanted = new Set(cluster.nodes.flatMap((node) => wantedIp(node) ?? []));
  return known.endpoints.map(endpointHost).filter((host) => isIP(host) !== 0 && !wanted.has(host));
}
