import type { Rule } from '../../rule.ts';
import { inLogs } from '../../search.ts';

export const moduleNotLoaded: Rule = {
  id: 'module-not-loaded',
  part: 'extensions',
  reads: ['logs'],
  title: 'A kernel module cannot be loaded',
  why: 'The config lists it, and the image lacks the extension that brings it.',
  remedy: 'Add that extension to the file, or take the module out. Then run `ichor apply`.',
  texts: { talos: ['KernelModuleSpecController … error loading module'] },
  find: inLogs('controller-runtime'),
};
