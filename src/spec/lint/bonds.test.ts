import { expect, test } from 'vitest';
import { checked, document } from '../../../test/support/checked.ts';

const key = (fields: string, ports = 'eno1, eno2') =>
  `w: { links: [{ name: bond0, bond: { interfaces: [${ports}], ${fields} } }] }`;
const patch = (fields: string) => `w: { patches: [${document('BondConfig', `name: bond0, ${fields}`)}] }`;
const DELAYS = 'miimon: 100, updelay: 200, downdelay: 200';

/** The hint of each finding about the bond, or its message if it has none. */
async function advice(...variations: readonly string[]): Promise<readonly string[]> {
  return (await checked(...variations))
    .filter(({ message }) => /bond/i.test(message))
    .map(({ hint, message }) => hint ?? message);
}

test.each([
  [[key('mode: active-backup')], 'Add `miimon: 100` under its `bond`.'],
  [[key('mode: active-backup'), 'talos: v1.11.6'], 'Add `miimon: 100` under its `bond`.'],
  [[key('mode: 802.3ad')], 'Add `miimon: 100`, `updelay: 200` and `downdelay: 200` under its `bond`.'],
  [[patch('links: [eno1, eno2], bondMode: active-backup')], 'Add `miimon: 100` to its BondConfig.'],
  [[key('mode: active-backup, miimon: 0')], 'Add `miimon: 100` under its `bond`.'],
])('%j gets one finding, with the line to add', async (variations, hint) => {
  expect(await advice(...variations)).toEqual([hint]);
});

test.each([
  [[key('mode: active-backup, miimon: 100')]],
  [[key(`mode: 802.3ad, ${DELAYS}`)]],
  [[key(`mode: 802.3ad, ${DELAYS}`), 'talos: v1.11.6']],
  [[key('mode: active-backup'), patch('miimon: 100')]],
  [[key('mode: active-backup, arpInterval: 100, arpIPTarget: [10.0.4.1]')]],
  [[key('mode: active-backup', 'eno1')]],
  [[key('mode: broadcast')]],
])('%j gets no finding', async (variations) => {
  expect(await advice(...variations)).toEqual([]);
});
