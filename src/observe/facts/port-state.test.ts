import { expect, test } from 'vitest';
import { portHint } from './port-state.ts';

test.each([
  ['no-host', 'darwin', true],
  ['refused', 'darwin', false],
  ['no-host', 'linux', false],
] as const)('the hint for %s on %s names the Local Network permission: %s', (state, platform, isNamed) => {
  expect(portHint(state, platform).includes('Local Network')).toBe(isNamed);
});
