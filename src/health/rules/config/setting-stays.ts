import { aftereffectsIn, stayingTexts } from '../../../observe/facts/aftereffects.ts';
import { conditional } from '../../remedy.ts';
import { defineRule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import type { With } from '../../needs.ts';

/** A reboot creates all pods of the node anew, so it gives them a fault that only new pods have. */
function warningAgainstReboot({ failedTests, whyNoDns }: With<'failedTests' | 'whyNoDns'>): string | undefined {
  const why = 'restarted pods may not work';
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
  title: 'A previous setting remains in effect until the node reboots',
  why: 'The config has changed, but the kernel, a device or running pods still use the old value.',
  remedy: ['To clear the old value, run ', conditional('ichor reboot NODE'), '.'],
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
