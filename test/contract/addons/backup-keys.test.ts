/** A backup job gets only the keys that the cluster file names. */
import { describe, expect, test } from 'vitest';
import { fieldsOf } from '../../../src/base/record.ts';
import type { SecretReference } from '../../../src/spec/model.ts';
import { FILE } from '../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld } from '../../support/example-world.ts';
import { at } from '../../talos/lab/facts.ts';

const named = (prefix: string): string =>
  `accessKeyId: { env: ${prefix}_ACCESS_KEY_ID }, secretAccessKey: { env: ${prefix}_SECRET_ACCESS_KEY }`;

const fileWith = (keys: string, schedule = '0 * * * *'): string => `${FILE}
backup: { to: s3://backups/home, recipients: [age1b], s3: { ${keys} } }
features: { etcd-backup: { install: true, schedule: "${schedule}" } }
`;

/** A computer whose variables have their own name and `person` as their value. */
const computerOf = (person: string, env = {}) => ({
  isSimulated: false,
  env,
  secret: async (reference: SecretReference) => `${at(reference, 'name')} of ${person}`,
});

async function secretIn(world: OperatorWorld): Promise<Readonly<Record<string, string>>> {
  const reference = { apiVersion: 'v1', plural: 'secrets', namespace: 'etcd-backup', name: 'talos-backup-s3' };
  const data = fieldsOf(at(await world.withKubernetes(({ objects }) => objects.get(reference)), 'data'));

  return Object.fromEntries(Object.entries(data).map(([key, value]) => [key, atob(String(value))]));
}

describe('without keys in the file', () => {
  test('the job is not installed', async () => {
    const inside = await operatorWorld(FILE);
    await inside.apply();
    const world = await operatorWorld(fileWith(''), { inside, addonSources: computerOf('Ann') });

    expect(await world.apply()).toMatchObject({
      exit: 4,
      plan: { findings: [{ rule: 'backup-keys-unnamed', severity: 'error' }] },
    });
    expect(await secretIn(world)).toEqual({});
  });

  test('a cluster keeps the keys that it has, until the file names others', async () => {
    const env = { AWS_ENDPOINT_URL: 'https://nas.example' };
    const inside = await operatorWorld(fileWith(named('AWS')), { addonSources: computerOf('Ann', env) });
    await inside.apply();
    const before = await secretIn(inside);
    const asBob = (text: string) => operatorWorld(text, { inside, addonSources: computerOf('Bob') });

    expect((await (await asBob(fileWith(''))).plan()).plan).toMatchObject({
      steps: [],
      findings: [{ rule: 'backup-keys-unnamed', severity: 'warning' }],
    });

    expect(await (await asBob(fileWith('', '5 * * * *'))).apply()).toMatchObject({ exit: 0 });
    expect(await secretIn(inside)).toEqual({ ...before, AWS_ACCESS_KEY_ID: 'AWS_ACCESS_KEY_ID of Ann' });

    expect(await (await asBob(fileWith(named('JOB')))).apply()).toMatchObject({ exit: 0, plan: { findings: [] } });
    expect(await secretIn(inside)).toMatchObject({ AWS_ACCESS_KEY_ID: 'JOB_ACCESS_KEY_ID of Bob' });
  });
});
