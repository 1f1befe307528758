/** Load, memory, disk space, uptime and etcd's size for the page, and a node's pods. */
import type { NodeLoad, NodePods } from '../../app/nodes/node-usage.ts';
import type { PollResult } from '../../app/watch/state.ts';
import { isDataMount } from '../../health/vitals/mount-table.ts';
import { nodeIn, valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import type { NodeUsage, PodsView, UsageView } from './model.ts';

/** Limits load queries, so that an open page does not double the cost of watching a large cluster. */
const MAX_LOAD_QUERIES = 100;

/** The nodes that are asked for their load, control planes first. */
export function nodesToQueryForLoad({ evidence }: PollResult): readonly string[] {
  return evidence.nodes
    .toSorted((left, right) => Number(right.isControlPlane) - Number(left.isControlPlane))
    .slice(0, MAX_LOAD_QUERIES)
    .map(({ name }) => name);
}

export function usageView(result: PollResult, loads: ReadonlyMap<string, NodeLoad | undefined>): UsageView {
  const { nodes } = result.evidence;
  const text = `Load and disk space are read from at most ${MAX_LOAD_QUERIES} nodes. For any other node, open its page.`;

  return {
    nodes: nodes
      .filter(({ reached }) => reached.kind === 'secure')
      .map(({ name }) => nodeUsage(result, name, loads.get(name))),
    notes: nodes.length > MAX_LOAD_QUERIES ? [{ tone: 'idle', text }] : [],
  };
}

export function nodeUsage({ evidence, observation }: PollResult, name: string, load: NodeLoad | undefined): NodeUsage {
  const { memory, etcd, config, facts } = evidence.nodes.find((node) => node.name === name) ?? {};
  const cpu = evidence.kubernetes?.nodes?.find((node) => node.name === facts?.kubernetesNode?.name)?.allocatable['cpu'];

  return {
    name,
    load: load?.load,
    // Round up, since the kubelet reserves part of a CPU (`3950m`).
    processors: cpu === undefined ? undefined : Math.ceil(Number.parseFloat(cpu) / (cpu.endsWith('m') ? 1000 : 1)),
    uptimeMs: load?.uptimeMs,
    memory: memory && { usedBytes: memory.totalBytes - memory.availableBytes, totalBytes: memory.totalBytes },
    etcd: etcd && config && { usedBytes: etcd.sizeBytes, totalBytes: config.etcdQuotaBytes },
    disk: fullestVolume(load, nodeIn(observation, name)),
  };
}

function fullestVolume(load: NodeLoad | undefined, seen: NodeObservation | undefined): NodeUsage['disk'] {
  const volumes = (seen && valueOf(seen.facts.volumes)) ?? [];
  return load?.mounts
    ?.filter((mount) => isDataMount(mount.mountedOn) && mount.sizeBytes > 0)
    .map(({ mountedOn, sizeBytes, availableBytes }) => ({
      volume: volumes.find(({ mountedAt }) => mountedAt === mountedOn)?.id ?? mountedOn,
      mountedAt: mountedOn,
      usedBytes: sizeBytes - availableBytes,
      totalBytes: sizeBytes,
    }))
    .toSorted((left, right) => right.usedBytes / right.totalBytes - left.usedBytes / left.totalBytes)[0];
}

export function podsView({ unready, others }: NodePods, now: number): PodsView {
  type Pod = PodsView['pods'][number];
  return {
    pods: [
      ...unready.map(({ name, reason, unreadyMs, messages }): Pod => ({
        name,
        word: reason === 'Running' ? 'not ready' : reason,
        tone: /BackOff|Err|OOM/.test(reason) ? 'bad' : 'warning',
        since: unreadyMs === undefined ? undefined : now - unreadyMs,
        message: messages[0] ?? '',
      })),
      ...others.map(({ name, state, since }): Pod => ({
        name,
        word: state,
        tone: state === 'ready' ? 'good' : 'idle',
        since,
        message: '',
      })),
    ],
  };
}
