import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { TIME } from '../settings.ts';

export const clockWrong: Rule = {
  id: 'clock-wrong',
  component: 'time',
  reads: ['logs'],
  title: "The node's clock differs from this computer's",
  why: 'The machine with the wrong clock rejects certificates as expired or not yet valid.',
  settings: TIME,
  remedy:
    "Check this computer's clock. Then check that the node reaches its `timeservers` on UDP port 123 (for NTS also TCP port 4460), and check its CMOS battery.",
  texts: { talos: ['current time … is before'] },
  find: onNodes(
    ({ now }, { at }) =>
      now !== undefined &&
      Math.abs(now - at) > 10 * 60_000 && {
        evidence: [
          `the node reports ${new Date(now).toISOString()}, but this computer reports ${new Date(at).toISOString()}`,
        ],
      },
  ),
};
