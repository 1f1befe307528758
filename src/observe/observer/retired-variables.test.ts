import { expect, test } from 'vitest';
import type { LiveObject, ObjectServer } from '../../kubernetes/port.ts';
import { createDigest } from '../machine-config/digest.ts';
import { markedWords } from './retired-variables.ts';
import { readMarks, recordVariables } from './variable-record.ts';

const NEVER = new AbortController().signal;
const digest = createDigest('key');

/** Holds one object. */
function oneRecord(): ObjectServer {
  let stored: LiveObject | undefined;
  const server = { get: async () => stored, apply: async (_: unknown, object: LiveObject) => (stored = object) };

  return server as unknown as ObjectServer;
}

test.each([
  ['setting resolvers {"search_domains": ["old.example"]}', ['old.example']],
  ['setting hostname talos.new.example', ['new.example']],
  ['old.example', ['old.example']],
  ['setting resolvers {"search_domains": ["any.example"]}', []],
])('the log line %s quotes the variables %j', async (line, values) => {
  const objects = oneRecord();
  for (const value of ['old.example', 'new.example'])
    await recordVariables({ variables: [value], digest }, objects, NEVER);

  expect(markedWords([line], new Set(await readMarks(objects, NEVER)), digest)).toEqual(values);
});
