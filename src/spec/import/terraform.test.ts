import { expect, test } from 'vitest';
import { readTerraform } from './terraform.ts';

test('a state that is not JSON is rejected without being quoted, because it contains the cluster’s secrets', () => {
  expect(() => readTerraform('token: abc123', 'state.json')).toThrow(
    /^state\.json is not JSON: expected a value, key or bracket$/,
  );
});
