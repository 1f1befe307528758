/** A snapshot of one machine, with all the surrounding state that its API responses depend on. */
import { memberOf, type EtcdMember } from '../cluster/etcd.ts';
import { floatingAddresses, type KubernetesNode } from '../cluster/kubernetes.ts';
import type { Latencies } from '../latencies.ts';
import { networkOf, type EffectiveNetwork } from './network.ts';
import type { Machine, Run } from './state.ts';
import { clusterOfMachine, type ClusterState, type World } from './turn.ts';

export interface MachineView {
  readonly name: string;
  readonly machine: Machine;
  readonly run?: Run;
  readonly cluster?: ClusterState;
  readonly network: EffectiveNetwork;
  readonly member?: EtcdMember;
  readonly node?: KubernetesNode;
  readonly world: World;
  readonly now: number;
  readonly latencies: Latencies;
}

export interface Moment {
  readonly world: World;
  readonly now: number;
  readonly latencies: Latencies;
}

export function viewOf(name: string, moment: Moment): MachineView | undefined {
  const { world, now, latencies } = moment;
  const machine = world.machines[name];
  if (machine === undefined) return undefined;

  const { run } = machine;
  const cluster = clusterOfMachine(world, machine);
  const member = cluster === undefined ? undefined : memberOf(cluster.etcd, name);
  const plain = networkOf(machine, run?.config?.facts.network, world.seed);
  const vips = cluster === undefined ? [] : floatingAddresses(cluster.kubernetes, name);
  const vipLink = run?.config?.facts.network.vip?.link ?? plain.addresses[0]?.link ?? plain.links[0]?.name ?? 'eth0';
  const network =
    vips.length === 0
      ? plain
      : {
          ...plain,
          addresses: [
            ...plain.addresses,
            ...vips.map((ip) => ({ ip, prefix: 32, link: vipLink, source: 'vip' as const })),
          ],
        };
  const node = cluster?.kubernetes.nodes[network.hostname];

  return {
    name,
    machine,
    network,
    world,
    now,
    latencies,
    run,
    cluster,
    member,
    node: node?.machine === name ? node : undefined,
  };
}

/** This machine, followed by the other machines of its cluster that it knows through discovery. */
export function clusterViews(view: MachineView): readonly MachineView[] {
  const key = view.run?.config?.facts.clusterKey;
  const names = Object.keys(view.world.machines).filter(
    (name) => name !== view.name && view.world.machines[name]?.run?.config?.facts.clusterKey === key,
  );
  return [view, ...names.map((name) => viewOf(name, view)).filter((other) => other !== undefined)];
}
