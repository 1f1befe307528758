import { aftereffectsIn, stayingTexts } from '../../../observe/facts/aftereffects.ts';
import { conditional } from '../../remedy.ts';
import { defineRule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import type { With } from '../../needs.ts';

/** A reboot creates all pods of the node anew, so it gives them a fault that only new pods have. */
function warningAgainstReboot({ failedTests, whyNoDns }: With<'failedTests' | 'whyNoDns'>): string | undefined {
  const why = 'the pods that run now may be the only ones that work';
  if (failedTests.length > 0) return `Do not reboot before the pod test passes again: ${why}.`;

  return whyNoDns === undefined ? undefined : `Do not reboot before the cluster has DNS again: ${why}.`;
}

export const settingStays = defineRule({
  id: 'setting-stays',
  component: 'upkeep',
  severity: 'warning',
  reads: ['observation'],
  uses: ['failedTests', 'whyNoDns'],
  normalDuring: ['run'],
  title: 'The node keeps something of an earlier setting until it reboots',
  why: 'The config has changed, but the kernel, a device or running pods remember the old value. Ichor has recorded that when it sent the edit.',
  remedy: ['If that matters, ', conditional('ichor reboot NODE'), ' ends it.'],
  find: onNodes(({ facts }, cluster) => {
    const evidence = stayingTexts(aftereffectsIn(facts));
    return {
      evidence,
      subject: evidence.join(),
      remedy: warningAgainstReboot(cluster),
      summary: (nodes, isPlural) => `Until ${nodes} ${isPlural ? 'reboot' : 'reboots'}, ${evidence.join('; ')}`,
    };
  }),
});
