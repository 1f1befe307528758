import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';

/** How long a boot counts as the explanation for a node's faults. */
const BOOT_MS = 5 * 60_000;

export const nodeStarting: Rule = {
  id: 'node-starting',
  component: 'machine',
  reads: ['observation'],
  title: 'The node is installing or starting',
  why: 'Its services, its Node and its pods come up one after another.',
  remedy: 'Wait a few minutes.',
  severity: 'warning',
  find: onNodes(({ facts: { stage, starts = {} }, now }, { at }) => {
    if (stage === undefined || (stage.stage === 'running' && stage.ready)) return false;
    const upMs = (now ?? at) - Math.min(...Object.values(starts));
    return (
      (stage.stage === 'installing' || Math.abs(upMs) < BOOT_MS) && {
        evidence: [`its stage is ${stage.stage}, and Talos does not report it as ready yet`],
      }
    );
  }),
};
