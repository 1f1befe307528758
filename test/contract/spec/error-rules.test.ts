/** An error means that the file cannot work: each error rule of `check` has a ground, and accepts the nearest inputs that do work. */
import { expect, test } from 'vitest';
import { RULES } from '../../../src/reference/rules/rules.ts';
import { checked, verdict } from '../../support/checked.ts';
import { CONFIG_ROWS } from '../../support/error-rules/configs.ts';
import { FILE_ROWS } from '../../support/error-rules/file.ts';
import { IMAGE_ROWS } from '../../support/error-rules/images.ts';
import { NETWORK_ROWS } from '../../support/error-rules/network.ts';

const ROWS = { ...FILE_ROWS, ...NETWORK_ROWS, ...IMAGE_ROWS, ...CONFIG_ROWS };

/** Rules about the file that are errors only in other commands, and are tested with those. */
const NOT_OF_CHECK = {
  'watch --git': ['exec-not-allowed', 'path-not-allowed', 'variable-not-allowed'],
  image: [
    'embedded-config-readable',
    'embedded-config-too-new',
    'extension-companion',
    'hardware-architecture',
    'secureboot-grub',
  ],
  plan: ['backup-keys-unnamed', 'no-identity', 'talos-known-bad'],
};

test('every rule about the file that can be an error has a row', () => {
  const errors = [...RULES].filter(([, { about, severity }]) => about === 'file' && /error|any/.test(severity));
  const covered = new Set([...Object.keys(ROWS), ...Object.values(NOT_OF_CHECK).flat()]);

  expect(errors.map(([rule]) => rule).filter((rule) => !covered.has(rule))).toEqual([]);
});

for (const [rule, [ground, refused, ...working]] of Object.entries(ROWS))
  test(`${rule} is an error only where ${ground}`, async () => {
    expect(await verdict(refused)).toContain(`error ${rule}`);
    expect(RULES.get(rule)?.severity).toMatch(/error|any/);

    for (const variation of working) {
      const errors = (await checked(refused, variation)).filter(({ severity }) => severity === 'error');
      expect(
        errors.map(({ message }) => message),
        variation,
      ).toEqual([]);
    }
  });
