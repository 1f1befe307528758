/** Says what a boot server last told a machine, for a run that waits for that machine to boot. */
import { shellWord } from '../../base/shell-word.ts';
import { NOT_ANSWERED, type BootStep, type Timeline } from './timeline.ts';

export interface BootAnswer {
  readonly text: string;
  /** What to do if the machine does not come up. */
  readonly hint: string;
}

const OFFERED = 'the boot server has offered it a boot file, which it has not fetched';
const STARTED = 'the boot server last told it to start Talos';

/** Talos has answered since any other step, so the boot is over. */
const TEXTS: Partial<Record<BootStep, string>> = {
  asked: OFFERED,
  'has-address': OFFERED,
  'has-ipxe': 'the boot server has sent it iPXE',
  waits: 'the boot server last told it to wait',
  'told-disk': 'the boot server last told it to boot from its disk',
  'told-wipe': 'the boot server last told it to wipe its disk',
  'told-talos': STARTED,
  'has-kernel': STARTED,
  'has-image': 'the boot server has sent it Talos',
};

/** Undefined if the machine has not asked since `since`, which is a time of the wall clock. */
export function lastAnswer(node: string, timeline: Timeline | undefined, since: number): BootAnswer | undefined {
  const last = timeline?.steps.at(-1);
  if (last === undefined || last.time < since) return undefined;

  const text = last.detail === NOT_ANSWERED ? 'the boot server did not answer its last request' : TEXTS[last.step];
  const hint =
    last.step === 'told-disk'
      ? `If its disk is empty, type \`boot ${shellWord(node)}\` in the terminal of \`ichor serve netboot\`, and restart the machine.`
      : '`ichor serve netboot` prints each request with the reason for its answer, and `ichor doctor netboot` checks the network.';

  return text === undefined ? undefined : { text, hint };
}
