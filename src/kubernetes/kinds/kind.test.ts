import { expect, test } from 'vitest';
import type { LiveObject } from '../port.ts';
import { conditions, count, fields } from './fields.ts';
import { defineKind, listingOnce, listKind } from './kind.ts';

const WIDGETS = defineKind('example.test/v1', 'smallWidgets', () => ({
  spec: fields({ size: count }),
  status: fields({ conditions: conditions() }),
}));

function widget(name: string, body: object = {}): LiveObject {
  const metadata = { name, namespace: 'apps', uid: '1', resourceVersion: '1', annotations: { copy: 'hunter2' } };

  return { apiVersion: 'example.test/v1', kind: 'SmallWidget', metadata, ...body };
}

test('an object keeps only its declared fields, and absent or null ones get their defaults', () => {
  expect(WIDGETS.parse(widget('a', { spec: { size: null, password: 'hunter2' }, status: null }))).toEqual({
    apiVersion: 'example.test/v1',
    kind: 'SmallWidget',
    metadata: { name: 'a', namespace: 'apps' },
    spec: { size: 0 },
    status: { conditions: [] },
  });
});

test('one object that does not parse fails the list, and the error has no value', async () => {
  const server = { list: async () => [widget('a'), widget('b', { spec: { size: 'hunter2' } })] };

  const error = await listKind(server, WIDGETS, {}).catch(String);

  expect(error).toMatch(/SmallWidget apps\/b .*spec\.size/);
  expect(error).not.toContain('hunter2');
});

test('readers share one request for a kind, and its failure', async () => {
  const asked: string[] = [];
  const list = listingOnce({ list: ({ plural }) => Promise.reject(new Error(`request ${asked.push(plural)}`)) }, {});

  await expect(list(WIDGETS)).rejects.toThrow('request 1');
  await expect(list(WIDGETS)).rejects.toThrow('request 1');
  expect(asked).toEqual(['smallwidgets']);
});

test('a schema is built only for the first object', async () => {
  const kind = defineKind('v1', 'unused', () => expect.unreachable());

  expect(await listKind({ list: async () => [] }, kind, {})).toEqual([]);
});
