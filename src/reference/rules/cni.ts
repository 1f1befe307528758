/** Rules about a run that installs or changes the CNI. */
import type { RuleEntries } from './rule-entry.ts';

export const CNI_RULES = {
  'cni-differs-from-git': [
    'warning',
    '`network.cni` differs from the chart in Git. Ichor installs the chart from Git.',
    'Remove `version` and `values`, or change them in Git.',
    'in-plan',
  ],
  'cni-lacks-for-talos': [
    'warning',
    "The CNI's values in Git lack settings that Talos needs.",
    'Add them in Git first.',
    { breaks: ['addon-install'] },
  ],
  'cni-not-from-git': [
    'warning',
    'The CNI is installed as the cluster file says, because its chart could not be read from Git.',
    'Set `checkout` to a local clone.',
    'in-plan',
  ],
  'cni-waits-for-kube-proxy': [
    'warning',
    'The CNI still routes Service traffic, so Ichor does not change it until kube-proxy runs.',
    'Run `ichor apply --confirm sync:manifests`.',
    'in-plan',
  ],
} as const satisfies RuleEntries;
