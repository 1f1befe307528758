import { aftereffectsIn, stayingTexts } from '../../../observe/facts/aftereffects.ts';
import { conditional } from '../../remedy.ts';
import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';

const BESIDE_FAILED_TEST =
  'Do not reboot before the pod test passes again: the pods that run now may be the only ones that work.';

export const settingStays: Rule = {
  id: 'setting-stays',
  component: 'upkeep',
  severity: 'warning',
  reads: ['observation'],
  normalDuring: ['run'],
  title: 'The node keeps something of an earlier setting until it reboots',
  why: 'The config has changed, but the kernel, a device or running pods remember the old value. Ichor has recorded that when it sent the edit.',
  remedy: ['If that matters, ', conditional('ichor reboot NODE'), ' ends it.'],
  find: onNodes(({ facts }, { kubernetes }) => {
    const evidence = stayingTexts(aftereffectsIn(facts));
    return {
      evidence,
      subject: evidence.join(),
      ...(kubernetes?.failedTests !== undefined && { remedy: BESIDE_FAILED_TEST }),
      summary: (nodes, isPlural) => `Until ${nodes} ${isPlural ? 'reboot' : 'reboots'}, ${evidence.join('; ')}`,
    };
  }),
};
