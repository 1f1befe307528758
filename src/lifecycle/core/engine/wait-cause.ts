/** Explains a long wait by asking the nodes for their problems, since an observation shows only symptoms. */
import { IchorError } from '../../../base/errors.ts';
import { monotonic } from '../../../base/system.ts';
import { readNodeProblems } from '../../../observe/symptoms/node-problems.ts';
import { hintFor, type NodeProblem } from '../../../observe/symptoms/problem.ts';
import { serviceWaits } from '../../../observe/symptoms/services.ts';
import { controlPlanes } from '../../../spec/model.ts';
import { openNode, type OpenNode } from '../step/change-node.ts';
import { readRunningConfig } from '../step/send-config.ts';
import type { StepTools } from '../step/step-context.ts';
import { nodeIn, valueOf, type Observation } from '../../../observe/facts/observation.ts';
import { isRefusedIn } from '../../../observe/machine-config/refused-config.ts';
import { withReadCache } from '../../../observe/observer/cached-session.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import { explainMissingLeader, readMemberView, type MemberView } from '../../../observe/symptoms/quorum.ts';

export interface WaitCause extends Pick<NodeProblem, 'kind' | 'message' | 'hint'> {
  /** The message without the node's name. */
  readonly problem: string;
  /** True if the failure is permanent: a component that the step needs rejects its settings. */
  readonly isFinal: boolean;
}

type Tools = Pick<StepTools, 'cluster' | 'clock' | 'reach' | 'rendered'>;

/** The interval at which a waiting step asks its nodes for a cause. */
const QUERY_INTERVAL_MS = 15_000;
/** A cause is dropped after this many consecutive misses, since a crash-looping pod runs for a while each time. */
const MAX_MISSES = 2;

export class WaitCauses {
  readonly #tools: Tools;
  readonly #node: string | undefined;
  readonly #nodes: readonly string[];
  readonly #neededComponents: readonly string[];
  readonly #restartsAtOnce: boolean;
  readonly #isPlannedOutage: boolean;
  /** True once the step has given its components their new settings. */
  #hasRestarted = false;
  #askedAt: number;
  #cause: WaitCause | undefined;
  #misses = 0;
  #bootWaits: string | undefined;

  /** For a cluster-wide step, the causes are read from the control planes. */
  constructor(tools: Tools, step: Step) {
    const { node } = step;
    const { needsComponents = [], restartsService = false, sharesOutage, givesUpQuorum } = traitsOf(step);
    this.#isPlannedOutage = sharesOutage === true || givesUpQuorum === true;
    this.#neededComponents = needsComponents;
    this.#restartsAtOnce = restartsService;
    this.#tools = tools;
    this.#node = node;
    this.#nodes = node === undefined ? controlPlanes(tools.cluster).map(({ name }) => name) : [node];
    this.#askedAt = monotonic(tools.clock);
  }

  /** What the services of the step's node wait for while it boots. That is no problem in itself, so it is not a cause. */
  bootNote(seen: Observation | undefined): string | undefined {
    const node = this.#node === undefined || seen === undefined ? undefined : nodeIn(seen, this.#node);
    const isBooting = node !== undefined && valueOf(node.facts.stage)?.stage === 'booting';
    if (!isBooting) this.#bootWaits = undefined;
    return this.#cause === undefined ? this.#bootWaits : undefined;
  }

  /** Discards the cause, which the step's call has made stale. */
  noteCall(): void {
    this.#hasRestarted = this.#restartsAtOnce;
    this.#cause = undefined;
    this.#askedAt = monotonic(this.#tools.clock);
  }

  /** Queries only nodes that were just observed as configured. The cause is discarded if none of them answers. */
  async current(seen: Observation | undefined, signal: AbortSignal): Promise<WaitCause | undefined> {
    const nodes = this.#nodes.filter((name) => seen && nodeIn(seen, name)?.reached.kind === 'secure');
    if (nodes.length === 0) this.#cause = undefined;
    const now = monotonic(this.#tools.clock);
    if (nodes.length === 0 || now - this.#askedAt < QUERY_INTERVAL_MS) return this.#cause;
    this.#askedAt = now;
    const causes = await Promise.all(nodes.map((name) => this.#causeOn(name, signal)));
    const first = causes.find(Boolean);
    // One working control plane is enough for a cluster-wide step, so the cause is final only if it is final on all.
    const found = first && {
      ...first,
      isFinal: causes.filter((cause) => cause?.isFinal).length === this.#nodes.length,
    };
    this.#misses = found === undefined ? this.#misses + 1 : 0;
    const mayLinger = this.#misses < MAX_MISSES && this.#cause?.kind === 'crash';
    if (found !== undefined || !mayLinger) this.#cause = found;
    return this.#cause;
  }

  async #causeOn(name: string, signal: AbortSignal): Promise<WaitCause | undefined> {
    try {
      const node = await openNode(name, { reach: this.#tools.reach, signal });
      if (node === undefined) return undefined;
      const session = withReadCache(node.session);
      const reported = await readNodeProblems(session, node.options);
      this.#bootWaits = serviceWaits(await session.serviceList(node.options)).join('; ') || undefined;
      const problems = this.#isPlannedOutage ? reported.filter((one) => !followsFromOutage(one)) : reported;
      const { final, foreign } = await this.#findRefusals(node, problems);
      let first = final ?? foreign ?? problems[0];
      if (first?.kind === 'etcd-majority')
        first = { ...first, ...explainMissingLeader(await this.#readMembers(signal)) };
      return (
        first && {
          kind: first.kind,
          message: `${name}: ${first.message}`,
          problem: first.message,
          hint: first === foreign ? FOREIGN_HINT : hintFor(name, first),
          isFinal: final !== undefined,
        }
      );
    } catch {
      signal.throwIfAborted();
      return undefined;
    }
  }

  #readMembers(signal: AbortSignal): Promise<readonly MemberView[]> {
    const { cluster, reach } = this.#tools;
    return Promise.all(
      controlPlanes(cluster).map(async ({ name }) => {
        const node = await openNode(name, { reach, signal }).catch(() => undefined);
        return readMemberView(name, node?.session, node?.options ?? { signal });
      }),
    );
  }

  /**
   * Finds the settings that a component which the step needs rejects. `final`: this run will not correct it. `foreign`: the file does not have it,
   * so only some runs remove it.
   */
  async #findRefusals(
    node: OpenNode,
    problems: readonly NodeProblem[],
  ): Promise<Partial<Record<'final' | 'foreign', NodeProblem | undefined>>> {
    const refusing = problems.filter(
      ({ refused, service = '' }) => refused !== undefined && this.#neededComponents.includes(service),
    );
    if (refusing.length === 0) return {};
    const running = await readRunningConfig(node);
    // Before the restart, a rejected setting is final only if the desired config has it too. Otherwise another step may be about to correct
    // it.
    const wanted = this.#tools.rendered.get(node.name)?.config ?? '';
    if (!this.#hasRestarted) {
      const final = refusing.find((problem) => isRefusedIn([running, wanted], problem));
      return final ? { final } : { foreign: refusing.find((problem) => isRefusedIn([running], problem)) };
    }
    // Talos restarts the kubelet with each config, so its crash is current even if the error names no flag.
    const final = refusing.find(
      (problem) =>
        isRefusedIn([running], problem) || (problem.service === 'kubelet' && problem.refused?.flag === undefined),
    );
    return { final };
  }
}

const FOREIGN_HINT =
  'The cluster file does not have this setting. Unless the plan removes it, stop this run, and run `ichor apply --prune`.';

/** The last control planes to go down lose their etcd leader, and then their static pods crash. */
function followsFromOutage({ kind, service = '', refused }: NodeProblem): boolean {
  return kind === 'etcd-majority' || (kind === 'crash' && service.startsWith('kube-') && refused === undefined);
}

/** The error of a step whose cause `isFinal`. */
export function refusalError({ message, hint }: WaitCause): IchorError {
  return new IchorError('failed', message, {
    hint: `The component refuses this setting: correct the file, and run \`ichor apply\`. ${hint}`,
  });
}
