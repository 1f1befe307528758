/** Explains a wait for a workload by the state and the last log line of one of its pods, since the workload only counts them. */
import { isDeepStrictEqual, stripVTControlCharacters } from 'node:util';
import { monotonic } from '../../../base/system.ts';
import { visibleText } from '../../../base/visible-text.ts';
import { readContainerLogs } from '../../../health/gather/pod-logs.ts';
import { unreadyPodOf, type UnreadyPod } from '../../../kubernetes/unready-pod.ts';
import { nodeObjectName } from '../../../observe/facts/kubernetes-nodes.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import { openNode } from '../step/change-node.ts';
import type { StepTools } from '../step/step-context.ts';
import { workloadNamedIn } from '../../../kubernetes/addons/manifests.ts';

type Tools = Pick<StepTools, 'cluster' | 'clock' | 'reach' | 'kubernetes'>;

/** The first query also waits this long, and most pods become ready meanwhile. */
const QUERY_INTERVAL_MS = 15_000;
const MAX_QUOTE_LENGTH = 240;
const FATAL_CRASHES = 3;
const FATAL_LINE = /\blevel=(?:fatal|panic)\b|^panic:/;

export class AwaitedPod {
  readonly #tools: Tools;
  #workload: ReturnType<typeof workloadNamedIn>;
  #askedAt = 0;
  #note: string | undefined;
  /** For each pod and way to crash, the restart counts at which it was seen. Crashes from before this wait count as one. */
  readonly #crashes = new Map<string, Set<number>>();
  #crashesAlike = false;

  constructor(tools: Tools) {
    this.#tools = tools;
  }

  /** True once a pod of the awaited DaemonSet has crashed the same way three times during this wait. */
  get keepsCrashing(): boolean {
    return this.#crashesAlike && this.#workload?.kind === 'DaemonSet';
  }

  /** Returns undefined unless the wait is for a workload, named as by `objectText`. A failed query never fails the step. */
  async note(waitingFor: string, seen: Observation | undefined, signal: AbortSignal): Promise<string | undefined> {
    const workload = workloadNamedIn(waitingFor);
    const now = monotonic(this.#tools.clock);

    if (!isDeepStrictEqual(workload, this.#workload)) {
      this.#workload = workload;
      this.#askedAt = now;
      this.#note = undefined;
      this.#crashesAlike = false;
    }

    const server = workload && this.#tools.kubernetes?.()?.objects;
    if (workload === undefined || server === undefined || now - this.#askedAt < QUERY_INTERVAL_MS) return this.#note;

    this.#askedAt = now;

    // The note only explains a wait, which goes on without it.
    const pod = await unreadyPodOf(server, workload, { signal }).catch(() => undefined);
    const line = pod && seen && (await this.#lastLogLine(pod, seen, signal).catch(() => undefined));
    signal.throwIfAborted();
    const detail = line ? `; its last log line: ${quote(line)}` : pod?.message && `: ${quote(pod.message)}`;
    this.#note = pod && `pod ${pod.name}${pod.node ? ` on ${pod.node}` : ''} is ${pod.state}${detail ?? ''}`;
    this.#crashesAlike = pod?.hasCrashed === true && this.#countCrash(pod, line ?? '') >= FATAL_CRASHES;

    return this.#note;
  }

  #countCrash({ name, restarts }: UnreadyPod, line: string): number {
    const way = `${name} ${line.replaceAll(/\w*\d\w*/g, '#')}`;

    return this.#crashes.getOrInsertComputed(way, () => new Set()).add(restarts).size;
  }

  /** Asks the node, since the API server serves no logs while the kubelet's certificate waits for an approver. */
  async #lastLogLine(pod: UnreadyPod, seen: Observation, signal: AbortSignal): Promise<string | undefined> {
    const { cluster, reach } = this.#tools;
    const spec = cluster.nodes.find(({ name }) => nodeObjectName(name, seen) === pod.node);
    const node = spec && pod.container !== undefined ? await openNode(spec.name, { reach, signal }) : undefined;
    if (node === undefined) return undefined;

    const containers = (await node.session.containers(node.options)).filter(({ name }) => name === pod.container);
    const lines = await readContainerLogs(node, containers, `${pod.namespace}/${pod.name}`);

    return (lines.findLast(({ text }) => FATAL_LINE.test(text)) ?? lines.at(-1))?.text;
  }
}

/** Keeps the end, where Go puts the cause. It cuts only between words, since the redactor would not know a part of a secret. */
function quote(text: string): string {
  const line = visibleText(stripVTControlCharacters(text).replaceAll(/\s+/g, ' ').trim());
  return line.length <= MAX_QUOTE_LENGTH ? line : `…${line.slice(-MAX_QUOTE_LENGTH).replace(/^\S*/, '')}`;
}
