/** The hints of a scan say how to reuse a machine that has had Talos. They name its secrets before the wipe. */
import { expect, test } from 'vitest';
import { startOverHint } from './find-machines.ts';

const SECRETS_THEN_WIPE = /use the secrets that it was installed with[^]*destroys[^]*"Reset system disk".*GRUB/;

test('a scan that has skipped an installed machine names its secrets first, and then the wipe', () => {
  expect(startOverHint([{ address: '10.0.4.11', why: 'it already has a machine config' }])).toMatch(SECRETS_THEN_WIPE);
});

test('a scan that has missed a machine names both reasons, and the wipe', () => {
  expect(startOverHint([])).toMatch(/may be off, or may have halted[^]*"Reset system disk"/);
});

test('a scan that has skipped one machine may still have missed a halted one', () => {
  expect(startOverHint([{ address: '10.0.4.11', why: 'it already has a machine config' }])).toMatch(/have halted/);
});
