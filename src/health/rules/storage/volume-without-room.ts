import type { Rule } from '../../rule.ts';
import { inVolumes } from '../../search.ts';
import { inspect } from '../../remedy.ts';

export const volumeWithoutRoom: Rule = {
  id: 'volume-without-room',
  component: 'disk',
  reads: ['observation'],
  restates: ['volumes-ready', 'no-diagnostics'],
  title: 'No disk has room for a volume',
  why: 'EPHEMERAL takes the whole system disk unless it is limited before the install. Other data on a disk can also block the volume.',
  remedy: [
    'Make the volume smaller, or limit EPHEMERAL in the file: ',
    inspect('ichor plan'),
    ' shows what that erases.',
  ],
  texts: { talos: ['have not enough space'] },
  find: inVolumes,
};
