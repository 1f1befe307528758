/** An edit of the file excuses only what it would change, and only a record of the applied values proves that there was an edit. */
import { beforeAll, describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { healthOf } from '../../../src/app/views/health.ts';
import { wantedImages } from '../../../src/images/node-image.ts';
import { getRecord, putRecord, RECORDS } from '../../../src/kubernetes/records.ts';
import { variedFile } from '../../support/checked.ts';
import { operatorWorld, type OperatorWorld } from '../../support/example-world.ts';
import { merged } from '../../support/key-files.ts';

const fileOf = (talos: string, edit = '{}'): string => {
  const sound = variedFile(
    `talos: ${talos}, image: { extensions: [iscsi-tools], kernelArgs: [nosmt] }`,
    'w: { features: { gvisor: {}, watchdog: {} }, volumes: { EPHEMERAL: { maxSize: 20GB }, data: { disk: system, size: 1GB } } }',
  );
  return stringify(merged(parse(sound), parse(edit)));
};

const edited = (home: OperatorWorld, edit: string) => operatorWorld(fileOf(home.cluster.talos, edit), { inside: home });

async function up(talos: string): Promise<OperatorWorld> {
  const home = await operatorWorld(fileOf(talos));
  const { exit, message } = await home.apply();
  if (exit !== 0) throw new Error(message);
  return home;
}

async function sendConfig(home: OperatorWorld, change: (config: string) => string): Promise<void> {
  const config = change(home.rendered.get('w')?.config ?? '');
  await home.ask('w', (session) => session.applyConfiguration({ config, mode: 'no-reboot' }));
  await home.clock.advance(6 * 60_000);
}

const installerOf = ({ cluster }: OperatorWorld): string => wantedImages(cluster).get('w')?.installer ?? '';

const readData = (home: OperatorWorld) =>
  home.withKubernetes(
    async ({ objects }) => (await getRecord(objects, RECORDS.applied))?.['data'] as Record<string, string>,
  );
const writeData = (home: OperatorWorld, data: Record<string, string>) =>
  home.withKubernetes(({ objects }) => putRecord(objects, RECORDS.applied, { data }));

/** Another tool changes the worker, and leaves the record alone. */
async function byHand(home: OperatorWorld, edit: string): Promise<void> {
  const data = await readData(home);
  const { exit, message } = await (await edited(home, `nodes: { w: { ${edit} } }`)).apply();
  if (exit !== 0) throw new Error(message);
  await writeData(home, data);
  await home.clock.advance(6 * 60_000);
}

async function asRecordedBy060(home: OperatorWorld): Promise<void> {
  const entries = Object.entries(await readData(home));
  await writeData(home, Object.fromEntries(entries.filter(([key]) => !key.startsWith('_values'))));
}

/** The failed checks and the causes. */
async function alarmsOf(world: OperatorWorld): Promise<readonly string[]> {
  const status = await world.status();
  return [
    healthOf({ ...status, cluster: world.cluster }).word,
    ...status.conditions.flatMap(({ name, state }) => (state === 'failed' ? name : [])),
    ...status.causes.map(({ rule }) => rule),
  ];
}

const withoutDocument = (kind: string) => (config: string) =>
  config
    .split(/^---\n/m)
    .filter((text) => !text.includes(`kind: ${kind}\n`))
    .join('---\n');
const zeroSysctl = (home: OperatorWorld) => sendConfig(home, (config) => config.replace('"11255"', '"0"'));
const PLAIN = 'image: { extensions: [] }';

const FAULTS: readonly [string, string, (home: OperatorWorld) => Promise<void>, readonly string[]][] = [
  [
    'an upgrade without an extension',
    'v1.13.9',
    (home) => byHand(home, PLAIN).then(() => sendConfig(home, String)),
    ['degraded', 'extension-missing'],
  ],
  ['that upgrade, named in the config', 'v1.14.7', (home) => byHand(home, PLAIN), ['degraded', 'extension-missing']],
  [
    'a further extension',
    'v1.14.7',
    (home) => byHand(home, 'image: { extensions: [iscsi-tools, fuse3] }'),
    ['degraded', 'image-content'],
  ],
  [
    'a lost kernel argument',
    'v1.14.7',
    (home) => byHand(home, 'image: { kernelArgs: [] }'),
    ['kernel-argument-missing'],
  ],
  ['a changed sysctl', 'v1.13.9', zeroSysctl, ['degraded', 'feature-gvisor']],
  ['a changed sysctl', 'v1.14.7', zeroSysctl, ['degraded', 'feature-gvisor']],
  [
    'a removed watchdog',
    'v1.14.7',
    (home) => sendConfig(home, withoutDocument('WatchdogTimerConfig')),
    ['degraded', 'feature-watchdog'],
  ],
  [
    'a removed volume',
    'v1.14.7',
    (home) => sendConfig(home, withoutDocument('UserVolumeConfig')),
    ['degraded', 'volumes-ready'],
  ],
];

const NEW_EXTENSION = 'image: { extensions: [iscsi-tools, btrfs] }';
const UNRELATED = [
  '{}',
  'image: { kernelArgs: [nosmt, mitigations=off] }',
  NEW_EXTENSION,
  'nodes: { w: { hardware: [intel] } }',
  'nodes: { w: { volumes: { more: { disk: system, size: 1GB } } } }',
  'labels: { watchdog: user.max_user_namespaces }',
  'patches: [{ machine: { sysctls: { kernel.nmi_watchdog: "0" } } }]',
  'network: { nameservers: [1.1.1.1] }',
  'kubernetes: v1.34.4',
];

describe.each(FAULTS)('%s on %s', (_, talos, cause, alarms) => {
  let home: OperatorWorld;
  beforeAll(async () => {
    home = await up(talos);
    await cause(home);
  });

  test.each(UNRELATED)('is reported beside the edit %s', async (edit) => {
    expect(await alarmsOf(await edited(home, edit))).toEqual(expect.arrayContaining([...alarms]));
  });

  test('is reported with a record of 0.6.0, and after runs that do not repair it', async () => {
    await asRecordedBy060(home);
    expect((await home.status()).evidence.pending?.changes).toEqual([]);

    for (let runs = 0; runs < 3; runs += 1) {
      expect(await alarmsOf(home)).toEqual(expect.arrayContaining([...alarms]));
      await home.using((one) => one.apply({ nodes: new Set(['cp']) }, new AbortController().signal));
    }
  });
});

describe('on a sound cluster', () => {
  let home: OperatorWorld;
  beforeAll(async () => void (home = await up('v1.14.7')));

  test('an edit is pending only once an apply, even an empty one, has recorded the values', async () => {
    await asRecordedBy060(home);
    expect(await alarmsOf(await edited(home, NEW_EXTENSION))).toContain('extension-missing');

    expect(await home.apply()).toMatchObject({ exit: 0, outcomes: [] });

    expect(await alarmsOf(await edited(home, NEW_EXTENSION))).toEqual(['healthy', 'change-pending']);
  });

  test('a changed value is pending, and so is its revert', async () => {
    const longer = await edited(home, 'nodes: { w: { features: { watchdog: { timeout: 8m } } } }');
    for (const world of [longer, home]) {
      expect(await alarmsOf(world)).toEqual(['healthy', 'change-pending']);
      expect(await world.apply()).toMatchObject({ exit: 0 });
    }
  });

  test('a record of 0.6.0 still decides what is removed', async () => {
    await (await edited(home, 'labels: { rack: one }')).apply();
    await asRecordedBy060(home);

    expect((await home.plan()).plan.steps.map(({ id }) => id)).toContain('change-config/w');
  });

  test('an image that the config names and the node does not run is no longer pending', async () => {
    const next = await edited(home, NEW_EXTENSION);
    await sendConfig(home, (config) => config.replace(installerOf(home), installerOf(next)));

    expect(await alarmsOf(next)).toContain('extension-missing');
  });
});
