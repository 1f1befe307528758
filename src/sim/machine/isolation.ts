/** Updates a machine's cluster membership when its network isolates it, and when it reconnects. */
import { memberOf, updateMember, votersOf } from '../cluster/etcd.ts';
import { setApiServer } from '../cluster/kubernetes.ts';
import { isLostToPeers } from './etcd-peers.ts';
import { acceptsConnections } from './firewall.ts';
import { networkOf, type EffectiveNetwork } from './network.ts';
import { markDownInCluster } from './power.ts';
import type { Isolation, Run } from './state.ts';
import { clusterOf, machineOf, runOf, updateCluster, updateMachine, updateRun, type Turn } from './turn.ts';

const ETCD_PEER_PORT = 2380;

export function reconcileIsolation(turn: Turn): void {
  const run = runOf(turn);
  const network = networkOf(machineOf(turn), run.config?.facts.network, turn.world.seed);
  const isolation = isolationOf(run, network) ?? (isLostToPeers(turn) ? 'etcd' : undefined);
  if (isolation !== undefined) isolate(turn, isolation);
  else if (run.isolation !== undefined) rejoin(turn);
}

/** The addresses that accept a neighbour's new connection to the port. */
export function openAddresses(
  { config }: Pick<Run, 'config'>,
  { addresses }: EffectiveNetwork,
  port: number,
): readonly string[] {
  const firewall = config?.facts.network.firewall;
  const reached = addresses.some(({ isLost, source }) => source !== 'vip' && isLost !== true)
    ? addresses.filter(({ isLost }) => isLost !== true)
    : [];
  if (firewall === undefined) return reached.map(({ ip }) => ip);

  const neighbours = reached.filter(({ source }) => source !== 'vip').map(({ ip, prefix }) => `${ip}/${prefix}`);
  return acceptsConnections(firewall, port, neighbours) ? reached.map(({ ip }) => ip) : [];
}

function isolationOf(run: Run, network: EffectiveNetwork): Isolation | undefined {
  if (network.addresses.every(({ isLost }) => isLost === true)) return 'all';
  const isClosed =
    run.config?.facts.role === 'controlplane' && openAddresses(run, network, ETCD_PEER_PORT).length === 0;
  return isClosed ? 'etcd' : undefined;
}

function isolate(turn: Turn, isolation: Isolation): void {
  if (runOf(turn).isolation !== isolation) updateRun(turn, { isolation });
  const cluster = clusterOf(turn);
  if (cluster === undefined) return;

  const member = memberOf(cluster.etcd, turn.name);
  // A single-member cluster is unaffected by isolation.
  if (member !== undefined && votersOf(cluster.etcd).every(({ id }) => id === member.id)) return;

  const isKnown = Object.values(cluster.kubernetes.nodes).some(
    (node) => node.machine === turn.name && node.isKubeletUp,
  );

  if (isolation === 'all' && (member?.isUp === true || isKnown)) markDownInCluster(turn);
  else if (member?.isUp === true)
    updateCluster(turn, { ...cluster, etcd: updateMember(cluster.etcd, member.id, { isUp: false }) });
}

/** Marks etcd and the API server as reachable again. The kubelet re-registers by itself. */
function rejoin(turn: Turn): void {
  const { isolation: _, ...run } = runOf(turn);
  updateMachine(turn, { run });
  const cluster = clusterOf(turn);
  if (cluster === undefined) return;

  const member = memberOf(cluster.etcd, turn.name);
  const isServing = run.staticPods['kube-apiserver'] === 'running';
  updateCluster(turn, {
    ...cluster,
    etcd:
      member === undefined || run.etcd !== 'running'
        ? cluster.etcd
        : updateMember(cluster.etcd, member.id, { isUp: true }),
    kubernetes:
      isServing && cluster.kubernetes.apiServers[turn.name] === undefined
        ? setApiServer(cluster.kubernetes, turn.name, turn.now)
        : cluster.kubernetes,
  });
}
