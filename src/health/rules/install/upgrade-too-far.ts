import type { Rule } from '../../rule.ts';

export const upgradeTooFar: Rule = {
  id: 'upgrade-too-far',
  part: 'install',
  title: 'The installer refuses this version step',
  why: 'One Talos upgrade can span only a few minor versions.',
  remedy: 'Write the wanted version into the file: `ichor apply` goes through the versions in between.',
  texts: { talosctl: ['is too old to upgrade to Talos', 'is too new to downgrade to Talos'] },
};
