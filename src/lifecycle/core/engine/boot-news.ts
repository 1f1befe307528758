/** Tells a waiting step what the boot server has seen. It is the only source of news about a machine that is still unreachable. */
import { isNetwork, mediaOf } from '../../../catalog/boot.ts';
import { nodeIn, type Observation } from '../../../observe/facts/observation.ts';
import type { NodeSpec } from '../../../spec/model.ts';
import type { BootServers, StepTools } from '../step/step-context.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import type { Wait } from './step-wait.ts';

/** A boot server's answer from up to this long ago may explain why a machine is silent. */
const EARLIER_BOOT_MS = 60 * 60_000;

export class BootNews {
  readonly #step: Step;
  readonly #answer: ReturnType<BootServers['follow']> | undefined;
  readonly #bootsFromNetwork: boolean;

  constructor({ bootServers, cluster }: Pick<StepTools, 'bootServers' | 'cluster'>, step: Step) {
    // The boot that such a step waits for may have begun before the run.
    const { milestone, preparesPlan } = traitsOf(step);
    const lookBackMs = milestone === 'answers' || preparesPlan === true ? EARLIER_BOOT_MS : 0;

    this.#step = step;
    this.#answer = bootServers?.follow(step.node ?? '', lookBackMs);
    this.#bootsFromNetwork = cluster.nodes.some((node) => node.name === step.node && bootsFromNetwork(node));
  }

  addTo(wait: Wait, observation: Observation | undefined): Wait {
    const seen = observation && nodeIn(observation, this.#step.node ?? '');
    const answer = seen?.reached.kind === 'unreachable' && wait.isQueued === undefined && this.#answer?.();
    if (!answer) return this.#bootsFromNetwork ? wait : withIsoHint(wait);

    // The hint of a reset guesses at what the answer tells for certain.
    const own = traitsOf(this.#step).resetsNode === true ? '' : (wait.hint ?? '');
    return { ...wait, note: answer.text, hint: `${answer.hint} ${own}`.trim() };
  }
}

/** Firmware skips an empty disk, so the first of the other media counts. */
function bootsFromNetwork({ boot, power }: NodeSpec): boolean {
  const first = mediaOf(boot, power?.netboot === true).find((medium) => medium !== 'disk');

  return first !== undefined && isNetwork(first);
}

function withIsoHint(wait: Wait): Wait {
  return wait.isoHint === undefined ? wait : { ...wait, hint: `${wait.hint ?? ''} ${wait.isoHint}`.trim() };
}
