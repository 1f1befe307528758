import { describe, expect, test } from 'vitest';
import { checked, variedFile } from '../../test/support/checked.ts';

describe.each(['v1.14.1', 'v1.14.7'])('on Talos %s', (talos) => {
  test.each([
    ['extraKernelArgs', 'machine: { install: { grubUseUKICmdline: false, extraKernelArgs: [a=b] } }', 'kernelArgs'],
    ['legacyBIOSSupport', 'machine: { install: { legacyBIOSSupport: true } }', 'Remove it'],
    [
      'disabled',
      'cluster: { discovery: { enabled: true, registries: { kubernetes: { disabled: false } } } }',
      'discovery service',
    ],
  ])('the field %s, which has no equivalent, is one error at its own line', async (field, patch, advice) => {
    const variations = [`talos: ${talos}, w: null, scheduling: true`, `patches: [{ ${patch} }]`];

    const lines = variedFile(...variations).split('\n');

    const findings = await checked(...variations);

    expect(findings.filter(({ where }) => (where?.line ?? 0) > lines.indexOf('patches:'))).toMatchObject([
      {
        severity: 'error',
        message: expect.stringMatching(new RegExp(`${field}: Talos 1.14 has no equivalent.*keep running$`)),
        hint: expect.stringContaining(advice),
        where: { line: lines.findIndex((line) => line.includes(field)) + 1 },
      },
    ]);
  });
});
