import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { conditional, inspect } from '../../remedy.ts';

export const bootStuck: Rule = {
  id: 'boot-stuck',
  component: 'kubelet',
  reads: ['observation'],
  quotesLogs: true,
  title: 'The boot stops before the kubelet starts',
  why: 'A task of the boot sequence has failed or hangs. Often a file in `machine.files` cannot be written.',
  settings: ['machine.files', 'machine.disks'],
  remedy: [
    inspect('ichor logs NODE machined'),
    ' shows the task. Fix the cause, and run ',
    conditional('ichor reboot NODE'),
    '.',
  ],
  follows: ['link', 'time', 'disk', 'images', 'install', 'runtime'],
  normalDuring: ['boot'],
  find: onNodes(
    ({ facts: { stage, services, bootFailure } }) =>
      stage?.stage === 'booting' &&
      services?.every(({ id }) => id !== 'kubelet') === true && {
        evidence: [bootFailure ?? 'its stage is booting, and it has no kubelet service'],
      },
  ),
};
