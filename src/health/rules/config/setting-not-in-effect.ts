import { OWN_FAULT, onNodes } from '../../search.ts';
import { thenApply } from '../../remedy.ts';
import type { Rule } from '../../rule.ts';

export const settingNotInEffect: Rule = {
  id: 'setting-not-in-effect',
  component: 'upkeep',
  reads: ['observation'],
  severity: 'warning',
  title: "A kernel setting in the node's config is not in effect",
  why: 'Talos accepts any sysctl. The kernel rejects it if its name or value is wrong, or its module is not loaded.',
  settings: [],
  remedy: ['Correct its name or value', thenApply(), '.'],
  find: onNodes(({ facts }) => {
    const refused = (facts.notInEffect ?? []).filter(({ paths }) => paths !== undefined);
    return {
      ...OWN_FAULT,
      // A node sets them again at each boot, some only once a module is loaded.
      normalDuring: ['boot', 'run'],
      mayPass: true,
      evidence: refused.map(({ part, why }) => `${part}: ${why}`),
      settings: refused.flatMap(({ paths = [] }) => paths),
    };
  }),
};
