import { Code, ConnectError, createClient, type ServiceImpl } from '@connectrpc/connect';
import { expect, test } from 'vitest';
import { MachineService } from '../../gen/proto/machine/machine_pb.ts';
import { createDirectTransport } from './direct-transport.ts';

const clientOf = (implementation: Partial<ServiceImpl<typeof MachineService>>) =>
  createClient(
    MachineService,
    createDirectTransport((router) => router.service(MachineService, implementation)),
  );

test('the request, metadata and reply arrive as they would over the wire, without unknown fields', async () => {
  const client = clientOf({
    serviceRestart: ({ id }, { requestHeader }) => ({
      messages: [{ resp: `${id} on ${requestHeader.get('node')}`, unknown: 1 }],
    }),
  });

  const reply = await client.serviceRestart({ id: 'etcd' }, { headers: { node: '10.0.0.1' } });

  expect(reply.messages[0]).toMatchObject({ resp: 'etcd on 10.0.0.1' });
  expect(reply.messages[0]).not.toHaveProperty('unknown');
});

test.each([
  ['a status of its own', new ConnectError('not yet', Code.FailedPrecondition), Code.FailedPrecondition, 'not yet'],
  ['any other error', new TypeError('private'), Code.Internal, 'internal error'],
])('the caller gets the right gRPC status when a method fails with %s', async (_, thrown, code, rawMessage) => {
  const fail = () => Promise.reject(thrown);
  const client = clientOf({ version: fail, logs: () => ({ [Symbol.asyncIterator]: () => ({ next: fail }) }) });

  await expect(client.version({})).rejects.toMatchObject({ code, rawMessage });
  await expect(all(client.logs({}))).rejects.toMatchObject({ code, rawMessage });
  await expect(client.memory({})).rejects.toMatchObject({ code: Code.Unimplemented });
});

async function all(items: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of items);
}

test('an aborted call rejects immediately, and its handler is cancelled', async () => {
  const ended: string[] = [];
  const client = clientOf({
    version: (_, { signal }) => new Promise(() => signal.addEventListener('abort', () => ended.push('version'))),
    async *logs() {
      try {
        yield { bytes: new Uint8Array([1]) };
        yield { bytes: new Uint8Array([2]) };
      } finally {
        ended.push('logs');
      }
    },
  });
  const leaving = new AbortController();
  const options = { signal: leaving.signal };
  const version = client.version({}, options);
  const logs = client.logs({}, options)[Symbol.asyncIterator]();
  await logs.next();

  leaving.abort(new ConnectError('gone', Code.Unavailable));

  await expect(version).rejects.toMatchObject({ code: Code.Unavailable });
  await expect(logs.next()).rejects.toMatchObject({ code: Code.Unavailable });
  await expect(client.version({}, options)).rejects.toMatchObject({ code: Code.Unavailable });
  expect(ended).toEqual(['version', 'logs']);
});
