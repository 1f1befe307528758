import { expect, test } from 'vitest';
import { objectCalls } from './object-calls.ts';

const PLANS = { apiVersion: 'upgrade.cattle.io/v1', plural: 'plans' };

/** A server that answers each request with this body. */
const answering = (body: string) => objectCalls(async (_, { read }) => read({ status: 200, body }));

test.each(['{"kind":"PlanList","items":[]}', '{"kind":"PlanList","items":null}', '{"kind":"PlanList"}'])(
  '%s is an empty list',
  async (body) => {
    expect(await answering(body).list(PLANS)).toEqual([]);
  },
);

test.each(['{}', '{"kind":"Status"}'])('%s is neither a list nor a discovery document', async (body) => {
  const server = answering(body);

  await expect(server.list(PLANS)).rejects.toThrow('a format that Ichor does not know (items:');
  await expect(server.apiVersions()).rejects.toThrow('a format that Ichor does not know (groups:');
  await expect(server.kinds(PLANS.apiVersion)).rejects.toThrow('a format that Ichor does not know (resources:');
});

test('the error for a damaged answer does not quote it', async () => {
  await expect(answering('{"data":{"key":hunter2}}').list(PLANS)).rejects.toThrow(/^the answer is not valid JSON$/);
});
