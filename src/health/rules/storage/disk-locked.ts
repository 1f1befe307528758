import type { Rule } from '../../rule.ts';
import { combineFinders, inLogs, inVolumes } from '../../search.ts';
import { conditional } from '../../remedy.ts';

export const diskLocked: Rule = {
  id: 'disk-locked',
  component: 'disk',
  reads: ['observation'],
  quotesLogs: true,
  title: 'A disk is locked, so its volume is not created',
  why: 'A wipe is still writing to the disk.',
  remedy: ['Wait for the wipe to end, or end it with ', conditional('ichor reboot NODE'), '.'],
  texts: { talos: ['failed to acquire shared lock while probing blockdevice'] },
  find: combineFinders(inVolumes, inLogs('controller-runtime')),
};
