/** Adds the vitals to the evidence of `status`. A watcher keeps one reader, which then reads what is expensive only now and then. */
import pLimit from 'p-limit';
import type { PortProbe } from '../../observe/discovery/tcp-probe.ts';
import type { Evidence, NodeEvidence } from '../evidence.ts';
import type { GatherOptions } from '../gather/gather.ts';
import { UnreadLog } from '../gather/unread-log.ts';
import { isUp } from '../search.ts';
import { silentServersOf } from './dead-volumes.ts';
import { Forecaster } from './forecasts.ts';
import type { History } from './history.ts';
import { isDue, type Pace, type Stamp } from './pace.ts';
import { readClusterVitals, type ClusterSource } from './read-cluster.ts';
import { sampleNode, type NodeSample } from './read-node.ts';
import { nextBoots, type NoticeOf } from './restarts.ts';
import { volumeUsageOf } from './volume-usage.ts';

export interface VitalsSource extends Pick<GatherOptions, 'sessions'> {
  readonly signal: AbortSignal;
  /** Only a watcher contacts Services, and follows the nodes' events. */
  readonly probe?: PortProbe;
  readonly noticeOf?: NoticeOf;
}

interface KeptSample extends NodeSample {
  readonly bootId: string | undefined;
  readonly kernelReadAt: Stamp;
  /** Present while a mount hangs. */
  readonly hang?: { readonly retryAt: number; readonly pauseMs: number };
}

const NODE_PACE: Pace = { polls: 2, ms: 60_000 };
const KERNEL_PACE: Pace = { polls: 4, ms: 120_000 };
const CONNECT_EVERY_MS = 60_000;
const HANG_PAUSES_MS = { first: 60_000, longest: 15 * 60_000 };
const PARALLEL = 32;

export class VitalsReader {
  readonly #forecaster = new Forecaster();
  #history: History;
  #samples: ReadonlyMap<string, KeptSample> = new Map();
  #polls = 0;
  #sampledAt: Stamp | undefined;
  #connectedAt = -Infinity;

  constructor(history: History) {
    this.#history = history;
  }

  get history(): History {
    return this.#history;
  }

  async addTo(basics: Evidence, source: VitalsSource): Promise<Evidence> {
    const { at: now } = basics;
    const { sessions, signal, noticeOf = () => 'unknown' } = source;
    const log = new UnreadLog(signal, basics);
    const stamp = { at: now, poll: (this.#polls += 1) };
    const isSampling = isDue(this.#sampledAt, stamp, NODE_PACE);
    if (isSampling) this.#sampledAt = stamp;

    const boots = nextBoots(this.#history.boots, basics, noticeOf);
    await this.#sampleNodes(basics.nodes, { ...source, log, stamp, isSampling, boots });
    const nodes = basics.nodes.map((node) => withSample(node, this.#samples.get(node.name), boots[node.name]));

    const server = basics.kubernetes && sessions.kubernetes()?.objects;
    const cluster =
      server &&
      (await readClusterVitals(
        { server, nodes, now, signal, log, accepts: this.#connector(source, now) },
        this.#history,
      ));

    const claimed = cluster?.facts.claimedVolumes;
    const before = this.#history.forecasts;
    const forecasts =
      isSampling && claimed ? this.#forecaster.next(before, volumeUsageOf(nodes, claimed), now) : before;
    this.#history = { ...this.#history, ...cluster?.history, at: now, boots, forecasts };

    return {
      ...basics,
      sources: [...basics.sources, 'vitals'],
      nodes,
      kubernetes: basics.kubernetes && { ...basics.kubernetes, ...cluster?.facts },
      volumeForecasts: Object.fromEntries(Object.entries(forecasts).map(([volume, { fullAt }]) => [volume, fullAt])),
      ...log.evidence,
    };
  }

  #connector({ probe, signal }: VitalsSource, now: number): ClusterSource['accepts'] {
    if (probe === undefined || Math.abs(now - this.#connectedAt) < CONNECT_EVERY_MS) return undefined;

    this.#connectedAt = now;

    return async ({ host, port }) => {
      const state = await probe.look(host, port, signal);
      signal.throwIfAborted();

      return state === 'open';
    };
  }

  async #sampleNodes(nodes: readonly NodeEvidence[], sampling: Sampling): Promise<void> {
    const entries = await pLimit(PARALLEL).map(nodes, async (node) => {
      const kept = this.#samples.get(node.name);
      const sample = isUp(node)
        ? await nextSample(node, kept?.bootId === sampling.boots[node.name]?.id ? kept : undefined, sampling)
        : kept;

      return sample === undefined ? [] : [[node.name, sample] as const];
    });

    this.#samples = new Map(entries.flat());
  }
}

interface Sampling extends VitalsSource {
  readonly log: UnreadLog;
  readonly stamp: Stamp;
  readonly isSampling: boolean;
  readonly boots: History['boots'];
}

async function nextSample(
  node: NodeEvidence,
  earlier: KeptSample | undefined,
  { sessions, signal, log, stamp, isSampling, boots }: Sampling,
): Promise<KeptSample | undefined> {
  if (earlier !== undefined && !isSampling) return earlier;

  const session = await sessions.talos(node.name, signal, true);
  if (session === undefined) return undefined;

  const isBooting = node.facts.stage?.ready !== true;
  const skipsKernel = earlier !== undefined && !isBooting && !isDue(earlier.kernelReadAt, stamp, KERNEL_PACE);
  const isStillHung = earlier?.hang !== undefined && stamp.at < earlier.hang.retryAt;
  const reading = { session, options: { signal }, onUnread: log.notesFor(node.name) };
  const sample = await sampleNode(node, reading, { earlier, skipsKernel, isStillHung });

  return {
    ...sample,
    bootId: boots[node.name]?.id,
    kernelReadAt: skipsKernel ? earlier.kernelReadAt : stamp,
    hang: nextHang(earlier, sample, stamp.at),
  };
}

/** Each try that hangs blocks a thread on the node, so the pauses grow. They end when the kernel says that a server is back. */
function nextHang(earlier: KeptSample | undefined, sample: NodeSample, now: number): KeptSample['hang'] {
  if (sample.vitals.hasHungMount !== true) return undefined;
  if (earlier?.hang === undefined) return { retryAt: now + HANG_PAUSES_MS.first, pauseMs: HANG_PAUSES_MS.first };
  if (silentServersOf(sample).size < silentServersOf(earlier).size) return { ...earlier.hang, retryAt: now };
  if (now < earlier.hang.retryAt) return earlier.hang;

  const pauseMs = Math.min(2 * earlier.hang.pauseMs, HANG_PAUSES_MS.longest);

  return { retryAt: now + pauseMs, pauseMs };
}

function withSample(
  node: NodeEvidence,
  sample: NodeSample | undefined,
  boot: History['boots'][string] | undefined,
): NodeEvidence {
  if (sample === undefined || !isUp(node)) return node;

  const { vitals, storageLog } = sample;

  return {
    ...node,
    vitals: { ...vitals, restart: boot?.restart },
    ...(storageLog && { logs: { kernel: storageLog } }),
  };
}
