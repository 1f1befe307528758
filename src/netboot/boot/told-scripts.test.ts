import { expect, test } from 'vitest';
import { ServedScripts } from './told-scripts.ts';

test('repeated requests for the same script are reported once per boot', () => {
  const scripts = new ServedScripts();
  const mac = '00:23:24:00:00:01';
  const ask = (time: number, { why = 'it is cp-1', address = '10.0.4.50' } = {}): boolean =>
    scripts.isNew({ kind: 'script', address, machine: { mac }, script: { gives: 'talos', why } }, time);

  expect([ask(0), ask(1), ask(2)]).toEqual([true, false, false]);
  expect([ask(3, { why: 'cp-1 is installed' }), ask(4, { address: '10.0.4.51' })]).toEqual([true, true]);
  scripts.recordNewBoot(mac);
  expect([ask(5), ask(6), ask(60_006)]).toEqual([true, false, true]);
});
