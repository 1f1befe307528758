import type { Rule } from '../../rule.ts';
import { inLogs } from '../../search.ts';
import { conditional } from '../../remedy.ts';
import { KERNEL_MODULES } from '../settings.ts';

export const moduleNotLoaded: Rule = {
  id: 'module-not-loaded',
  component: 'extensions',
  reads: ['logs'],
  title: 'A kernel module cannot be loaded',
  why: 'The config lists the module, but the image lacks the extension that provides it.',
  settings: KERNEL_MODULES,
  remedy: [
    "Add the module's extension to the cluster file, or remove the module. Then run ",
    conditional('ichor apply'),
    '.',
  ],
  texts: { talos: ['KernelModuleSpecController … error loading module'] },
  find: inLogs('controller-runtime'),
};
