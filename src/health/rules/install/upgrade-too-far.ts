import type { Rule } from '../../rule.ts';
import { conditional } from '../../remedy.ts';

export const upgradeTooFar: Rule = {
  id: 'upgrade-too-far',
  component: 'install',
  title: 'The installer does not support this upgrade path',
  why: 'One Talos upgrade can span only a few minor versions.',
  remedy: [
    'Set the target version in the cluster file: ',
    conditional('ichor apply'),
    ' goes through the versions in between.',
  ],
  texts: { talosctl: ['is too old to upgrade to Talos', 'is too new to downgrade to Talos'] },
};
