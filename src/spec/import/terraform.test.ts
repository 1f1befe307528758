import { expect, test } from 'vitest';
import { readTerraform } from './terraform.ts';

test('a state that is not JSON is refused without a word of it: it has the secrets of the cluster', () => {
  expect(() => readTerraform('token: abc123', 'state.json')).toThrow(
    /^state\.json is not JSON: expected a value, key or bracket$/,
  );
});
