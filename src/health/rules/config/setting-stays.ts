import { aftereffectsIn, stayingTexts } from '../../../observe/facts/aftereffects.ts';
import { conditional } from '../../remedy.ts';
import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';

export const settingStays: Rule = {
  id: 'setting-stays',
  component: 'upkeep',
  severity: 'warning',
  reads: ['observation'],
  normalDuring: ['run'],
  title: 'The node keeps something of an earlier setting until it reboots',
  why: 'The config has changed, but the kernel, a device or running pods remember the old value. Ichor has recorded that when it sent the edit.',
  remedy: ['If that matters, ', conditional('ichor reboot NODE'), ' ends it.'],
  find: onNodes(({ facts }) => {
    const evidence = stayingTexts(aftereffectsIn(facts));
    return {
      evidence,
      subject: evidence.join(),
      summary: (nodes, isPlural) => `Until ${nodes} ${isPlural ? 'reboot' : 'reboots'}, ${evidence.join('; ')}`,
    };
  }),
};
