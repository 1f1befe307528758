import { KUBERNETES_API_PORT } from '../../base/kubernetes-port.ts';
import { issueCredentials, openBundle } from '../../app/credentials/secrets.ts';
import { openAccess } from '../../app/nodes/access.ts';
import { openNode } from '../../app/nodes/open-node.ts';
import { findNode, selectNodes } from '../../app/project/cluster-file.ts';
import { IchorError } from '../../base/errors.ts';
import { socketKey } from '../../base/world.ts';
import { refuseDuringTry } from '../../lifecycle/core/index.ts';
import { FIRST_ANSWER_MS } from '../../observe/discovery/connect.ts';
import { NodeSessions } from '../../observe/discovery/node-sessions.ts';
import { createTcpProbe } from '../../observe/discovery/tcp-probe.ts';
import { createKubeconfig, renderKubeconfig } from '../../secrets/kubeconfig.ts';
import { createTalosContext, renderTalosconfig } from '../../secrets/talosconfig.ts';
import { controlPlanes, wantedIp, type Cluster } from '../../spec/model.ts';
import { TALOS_API_PORT } from '../../talos-api/port.ts';
import { createTalosConnector } from '../../talos-api/sockets.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { requireCluster } from '../cluster-file.ts';
import { nodesNamedIn, refuseUnsafeTalosctlCommand } from '../cluster/own-commands.ts';
import {
  shortLivedCredentialOptions,
  isReachableByExternalProgram,
  refuseSimulated,
  runRealProgram,
} from '../cluster/real-program.ts';
import type { IchorContext } from '../context.ts';
import { openEnvironment, type Environment } from '../world.ts';
import type { ProgramFlags } from './talosctl.ts';

export async function runTalosctl(this: IchorContext, flags: ProgramFlags, ...words: string[]): Promise<void> {
  const [node = '', ...args] = words;
  const cluster = await requireCluster(this, flags.file);
  const [spec] = selectNodes(cluster, [node]);
  refuseUnsafeTalosctlCommand(node, args);
  const environment = openEnvironment(this, flags);
  const bundle = await openBundle(this, cluster);
  const known = flags.at?.find((at) => findNode(cluster, at.node) === spec)?.host ?? (spec && wantedIp(spec));
  const address = known ?? (await findAddress(this, { cluster, bundle, environment }, node));
  await refuseIfInTryMode(this, { bundle, environment, node, address });
  for (const other of nodesNamedIn(args, cluster)) await refuseIfInTryMode(this, { bundle, environment, ...other });

  // Reach a control plane directly, and a worker through the control planes, which forward calls.
  const endpoints = spec?.role === 'controlplane' ? [address] : controlPlaneIps(cluster);
  for (const endpoint of endpoints) refuseSimulated(environment, 'talosctl', endpoint, TALOS_API_PORT);
  const context = await createTalosContext(bundle, {
    ...shortLivedCredentialOptions(this),
    endpoints,
    nodes: [address],
  });
  await runRealProgram(this, {
    program: 'talosctl',
    args,
    config: renderTalosconfig(cluster.name, context),
  });
}

export async function runKubectl(this: IchorContext, flags: ProgramFlags, ...args: string[]): Promise<void> {
  const cluster = await requireCluster(this, flags.file);
  const environment = openEnvironment(this, flags);
  const bundle = await openBundle(this, cluster);
  const endpoint = await findServer(this, cluster, environment);
  refuseSimulated(environment, 'kubectl', endpoint.host, endpoint.port);
  const entry = await createKubeconfig(bundle, {
    ...shortLivedCredentialOptions(this),
    clusterName: cluster.name,
    endpoint: endpoint.url,
  });
  await runRealProgram(this, { program: 'kubectl', args, config: renderKubeconfig(entry) });
}

interface NodeTarget {
  readonly bundle: SecretsBundle;
  readonly environment: Environment;
  readonly node: string;
  readonly address: string;
}

/**
 * Refuses while the node runs a config in try mode, since a patch or dry run would make that config permanent. An unreachable node is ignored:
 * talosctl cannot reach it either.
 */
async function refuseIfInTryMode(
  context: IchorContext,
  { bundle, environment: { clock, dialer }, node, address }: NodeTarget,
): Promise<void> {
  const { talos } = await issueCredentials(bundle, context);
  using session = createTalosConnector({ clock, dialer }).secure({ node, host: address, port: TALOS_API_PORT }, talos);

  try {
    await refuseDuringTry({ name: node, session, options: { signal: context.signal, timeoutMs: FIRST_ANSWER_MS } });
  } catch (reason) {
    if (reason instanceof IchorError && reason.code === 'refused') throw reason;
    context.signal.throwIfAborted();
  }
}

/** Searches for a node that has no address in the cluster file. */
async function findAddress(
  context: IchorContext,
  options: { readonly cluster: Cluster; readonly bundle: SecretsBundle; readonly environment: Environment },
  node: string,
): Promise<string> {
  const { way } = await openAccess(context, options);
  using reach = new NodeSessions(way);

  return (await openNode(reach, options.cluster, node, context.signal)).reached.address;
}

/** Returns the cluster endpoint, or a reachable control plane if the VIP or load balancer is down. */
async function findServer(
  { signal }: IchorContext,
  { endpoint, ...cluster }: Cluster,
  environment: Environment,
): Promise<Cluster['endpoint']> {
  const probe = createTcpProbe(environment.dialer, environment.clock);
  const isThere = isReachableByExternalProgram(environment, endpoint.host, endpoint.port);
  if (isThere && (await probe.look(endpoint.host, endpoint.port, signal)) === 'open') return endpoint;

  const hosts = controlPlaneIps({ ...cluster, endpoint });
  const states = await Promise.all(hosts.map((host) => probe.look(host, KUBERNETES_API_PORT, signal)));
  const host = hosts[states.indexOf('open')];
  if (host === undefined) return endpoint;

  return { url: `https://${socketKey(host, KUBERNETES_API_PORT)}`, host, port: KUBERNETES_API_PORT };
}

function controlPlaneIps(cluster: Cluster): readonly string[] {
  return controlPlanes(cluster).flatMap((node) => wantedIp(node) ?? []);
}
