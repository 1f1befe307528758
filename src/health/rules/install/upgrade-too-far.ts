import type { Rule } from '../../rule.ts';
import { conditional } from '../../remedy.ts';
import { THE_FILE } from '../../file-terms.ts';

export const upgradeTooFar: Rule = {
  id: 'upgrade-too-far',
  component: 'install',
  title: 'The installer does not support this upgrade path',
  why: 'One Talos upgrade can span only a few minor versions.',
  remedy: [
    `Set the target version in ${THE_FILE}. `,
    conditional('ichor apply'),
    ' installs each intermediate version.',
  ],
  texts: { talosctl: ['is too old to upgrade to Talos', 'is too new to downgrade to Talos'] },
};
