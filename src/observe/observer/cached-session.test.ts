import { Code, ConnectError } from '@connectrpc/connect';
import { expect, test } from 'vitest';
import { sessionOver } from '../../../test/support/router-session.ts';
import { State } from '../../gen/proto/cosi/state_pb.ts';
import { withReadCache } from './cached-session.ts';

test('each resource is requested once per observation, and failures are cached too', async () => {
  const calls: string[] = [];
  const session = sessionOver((router) =>
    router.service(State, {
      get: ({ type, id }) => {
        calls.push(`${type}/${id}`);
        if (type === 'Refused') throw new ConnectError('not authorized', Code.PermissionDenied);
        return { resource: { metadata: { type, id, version: '1' }, spec: { yamlSpec: 'a: 1' } } };
      },
      list: async function* ({ type }) {
        calls.push(type);
        yield { resource: { metadata: { type, id: 'one', version: '1' }, spec: { yamlSpec: 'a: 1' } } };
      },
    }),
  );
  const look = withReadCache(session);
  const key = { namespace: 'runtime', type: 'A', id: 'x' };
  const refused = { namespace: 'runtime', type: 'Refused', id: 'x' };

  const [first, second] = await Promise.all([look.getResource(key), look.getResource(key)]);
  await look.getResource({ ...key, id: 'y' });
  await look.listResources({ namespace: 'runtime', type: 'A' });
  await look.listResources({ namespace: 'runtime', type: 'A' });
  const fromList = await look.getResource({ ...key, id: 'one' });
  const missing = await look.getResource({ ...key, id: 'z' });
  const failures = await Promise.allSettled([look.getResource(refused), look.getResource(refused)]);

  expect(first).toBe(second);
  expect([fromList?.metadata.id, missing]).toEqual(['one', undefined]);
  expect(failures.map(({ status }) => status)).toEqual(['rejected', 'rejected']);
  expect(calls).toEqual(['A/x', 'A/y', 'A', 'Refused/x']);
});
