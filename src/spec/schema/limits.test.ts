import { expect, test } from 'vitest';
import { checked } from '../../../test/support/checked.ts';

async function errorsWith(timezone: string): Promise<readonly string[]> {
  const findings = await checked(`limits: { windows: [{ hours: "22:00-04:00", timezone: ${timezone} }] }`);

  return findings.filter(({ severity }) => severity === 'error').map(({ message }) => message);
}

test.each(['BST', 'PST', 'Europe/Atlantis'])('`check` refuses the time zone %s', async (timezone) => {
  expect(await errorsWith(timezone)).toEqual([expect.stringContaining('expected a time zone')]);
});

test.each(['Europe/London', 'UTC'])('`check` accepts the time zone %s', async (timezone) => {
  expect(await errorsWith(timezone)).toEqual([]);
});
