/** The job of the feature `etcd-backup` writes to the store that `ichor backup` uses. */
import { expect, test } from 'vitest';
import { fieldsOf, listField } from '../../src/base/record.ts';
import { generateIdentity } from '../../src/secrets/age.ts';
import { FILE } from '../support/edited-cluster.ts';
import { operatorWorld } from '../support/example-world.ts';
import { at } from '../talos/lab/facts.ts';

const ENV = { AWS_ENDPOINT_URL: 'https://env.example', AWS_REGION: 'garage' };

test.each([
  ['the environment', '', ENV, ['https://env.example', 'garage']],
  ['the file before the environment', 'endpoint: "https://file.example"', ENV, ['https://file.example', 'garage']],
  ['the defaults', '', {}, [undefined, 'us-east-1']],
])(
  'the job takes its store from %s, and a computer without the variables plans no change',
  async (_, s3, env, store) => {
    const { recipient } = await generateIdentity();
    const text = `${FILE}
backup: { to: s3://backups/home, recipients: [${recipient}], s3: { ${s3} } }
features: { etcd-backup: { install: true } }
`;
    const world = await operatorWorld(text, { addonSources: { env } });
    const get = (apiVersion: string, plural: string, name: string) =>
      world.withKubernetes(({ objects }) => objects.get({ apiVersion, plural, namespace: 'etcd-backup', name }));

    expect(await world.apply()).toMatchObject({ exit: 0 });

    const secret = fieldsOf(at(await get('v1', 'secrets', 'talos-backup-s3'), 'data'));
    const pod = at(
      await get('batch/v1', 'cronjobs', 'talos-backup'),
      'spec',
      'jobTemplate',
      'spec',
      'template',
      'spec',
    );
    // A container's `env` wins over its `envFrom`.
    const variables = new Map<unknown, unknown>([
      ...Object.entries(secret).map(([name, value]) => [name, atob(String(value))] as const),
      ...listField(fieldsOf(listField(fieldsOf(pod), 'containers')[0]), 'env').map(
        (one) => [at(one, 'name'), at(one, 'value')] as const,
      ),
    ]);
    expect([variables.get('CUSTOM_S3_ENDPOINT'), variables.get('AWS_REGION')]).toEqual(store);
    expect((await (await operatorWorld(text, { inside: world })).plan()).plan.steps).toEqual([]);
  },
);
