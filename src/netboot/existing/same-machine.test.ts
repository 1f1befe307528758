import { expect, it } from 'vitest';
import { sameMachines } from './same-machine.ts';

const group = (selector: object): string => JSON.stringify({ profile: 'talos', selector });

it('existing groups that select an exported machine are found, whatever the MAC format', () => {
  const exported = new Map([
    ['groups/cp-1.json', group({ mac: '00:23:24:00:00:01' })],
    ['groups/w-1.json', group({ uuid: '4C4C4544-0001' })],
  ]);
  const others = new Map([
    ['groups/first.json', group({ mac: '00-23-24-00-00-01', os: 'installed' })],
    ['groups/second.json', group({ uuid: '4c4c4544-0001' })],
    ['groups/other.json', group({ mac: '00:23:24:00:00:02' })],
    ['groups/default.json', group({})],
    ['groups/broken.json', '{ # no JSON'],
  ]);

  expect(sameMachines(exported, others)).toEqual([
    { old: 'groups/first.json', exported: 'groups/cp-1.json', by: 'mac 00:23:24:00:00:01' },
    { old: 'groups/second.json', exported: 'groups/w-1.json', by: 'uuid 4c4c4544-0001' },
  ]);
});
