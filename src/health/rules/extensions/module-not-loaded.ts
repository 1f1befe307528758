import type { Rule } from '../../rule.ts';
import { lastingFailures } from '../../failing-controllers.ts';
import { lastQuotedLines, logSinceChange, onNodes } from '../../search.ts';
import { thenApply } from '../../remedy.ts';
import { KERNEL_MODULES } from '../settings.ts';
import { THE_FILE } from '../../file-terms.ts';

export const moduleNotLoaded: Rule = {
  id: 'module-not-loaded',
  component: 'extensions',
  reads: ['node-state'],
  quotesLogs: true,
  title: 'A kernel module cannot be loaded',
  why: 'The config lists the module, but its name or a parameter is wrong, or the image lacks the extension that provides it.',
  settings: KERNEL_MODULES,
  remedy: [
    `Correct the module's name, add its extension to ${THE_FILE}, or remove the module`,
    thenApply('. Then run '),
    '.',
  ],
  texts: { talos: ['KernelModuleSpecController … error loading module'] },
  find: onNodes((node, evidence, matches) => {
    const failing = lastingFailures(node, evidence).filter(({ name, error }) => matches(`${name} ${error}`));
    const logged = lastQuotedLines(logSinceChange(node, 'controller-runtime').filter(matches), 1);
    return {
      evidence:
        failing.length > 0 ? failing.map(({ error }) => error) : logged.map((line) => `controller-runtime: ${line}`),
    };
  }),
};
