import { expect, test } from 'vitest';
import { loadSound, SOUND, spoiled } from '../../../test/support/cluster-file.ts';
import type { Condition } from '../../health/condition.ts';
import { lacksCni, outcomeOf } from './rehearse.run.ts';

function condition(stage: Condition['stage'], state: Condition['state']): Condition {
  return { name: 'x', title: 'x', stage, state, message: '', evidence: [] };
}

test('a rehearsal waits for conditions that need a CNI, but not for a device plugin that it never installs', async () => {
  const none = await loadSound(spoiled(['  vip: 10.0.4.100', '  vip: 10.0.4.100\n  cni: none']));
  const flannel = await loadSound(SOUND);

  expect(lacksCni(none, [condition('ready', 'waiting')])).toBe(true);
  expect(lacksCni(none, [condition('ready', 'succeeded'), condition('parts', 'waiting')])).toBe(false);
  expect(lacksCni(flannel, [condition('ready', 'waiting')])).toBe(false);
});

test('a rehearsal that ends with a failed condition fails and names the condition', () => {
  expect(outcomeOf(0, [condition('ready', 'succeeded'), condition('parts', 'waiting')])).toEqual({ exit: 0 });
  expect(outcomeOf(0, [condition('ready', 'failed')])).toEqual({
    exit: 3,
    message: 'these checks failed: x (the lines with ✗)',
  });
  expect(outcomeOf(130, [condition('ready', 'failed')])).toEqual({ exit: 130 });
});
