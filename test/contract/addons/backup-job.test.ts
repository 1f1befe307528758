/** The job of the feature `etcd-backup` writes to the store that `ichor backup` uses. */
import { expect, test } from 'vitest';
import { fieldsOf, listField } from '../../../src/base/record.ts';
import { generateIdentity } from '../../../src/secrets/age.ts';
import { FILE } from '../../support/edited-cluster.ts';
import { operatorWorld } from '../../support/example-world.ts';
import { at } from '../../talos/lab/facts.ts';
import { lintWith, rules } from '../../support/linted.ts';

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

test("the job trusts the store's CA, and encrypts for the first key that it can parse", async () => {
  const world = await operatorWorld(`${FILE}
backup: { to: s3://backups/home, recipients: [age1pq1a, age1b], s3: { ca: ca.pem } }
features: { etcd-backup: { install: true } }
`);
  const get = (apiVersion: string, plural: string, name: string) =>
    world.withKubernetes(({ objects }) => objects.get({ apiVersion, plural, namespace: 'etcd-backup', name }));

  expect(await world.apply()).toMatchObject({ exit: 0 });

  expect(await get('v1', 'secrets', 'talos-backup-ca')).toHaveProperty(['data', 'ca.crt']);
  expect(await get('batch/v1', 'cronjobs', 'talos-backup')).toHaveProperty(
    'spec.jobTemplate.spec.template.spec.containers.0.env',
    expect.arrayContaining([
      { name: 'AGE_X25519_PUBLIC_KEY', value: 'age1b' },
      { name: 'SSL_CERT_FILE', value: '/etc/s3-ca/ca.crt' },
    ]),
  );
});

test.each([
  ['age1pq1a', 's3.example', ['error feature-install']],
  ['age1b', 'localhost:9000', ['warning backup-job-store']],
  ['age1b', 'eu-central-1.linodeobjects.com', ['warning backup-job-store']],
  ['age1b', 's3.example', []],
])('a job for %s at %s has the findings %j', async (recipient, host, expected) => {
  const backup = `backup: { to: s3://a/b, recipients: [${recipient}], s3: { endpoint: "https://${host}" } }`;

  expect(rules(await lintWith(`${backup}\nfeatures: { etcd-backup: { install: true } }`))).toEqual(expected);
});
