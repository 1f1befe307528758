import { readDiskErrors } from '../../disk-errors.ts';
import { conditional, inspect } from '../../remedy.ts';
import { describeRepeats, kernelError } from '../../repeated-errors.ts';
import { matcherOf, type Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { nvidiaDriver } from '../extensions/nvidia-driver.ts';
import { nicHangs } from '../network/nic-hangs.ts';

const RECENT_MS = 3_600_000;
const OWN_RULES = [nicHangs, nvidiaDriver].map(matcherOf);

export const kernelRepeatsError: Rule = {
  id: 'kernel-repeats-error',
  component: 'upkeep',
  severity: 'warning',
  reads: ['logs'],
  normalDuring: ['boot'],
  title: 'The kernel keeps logging an error',
  why: 'The doctor has no rule for this message. It is often the first sign of a failing cable, memory module or driver.',
  remedy: [
    inspect('ichor talosctl NODE -- dmesg'),
    ' shows the lines around it. ',
    conditional('ichor reboot NODE --reboot-mode powercycle'),
    ' resets the devices. If the error returns, reseat or replace the device, or update its firmware.',
  ],
  find: onNodes((node, evidence) => {
    const now = node.now ?? evidence.at;
    const { explained } = readDiskErrors(node);
    const errors = (node.logs?.['kernel'] ?? []).flatMap((line) => {
      const { at } = line;
      const text = now - at < RECENT_MS && !explained.has(line) ? kernelError(line.text) : undefined;
      return text === undefined || OWN_RULES.some((matches) => matches(text)) ? [] : { at, text };
    });

    return { evidence: describeRepeats(errors, now) };
  }),
};
