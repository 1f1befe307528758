/** Pending edits on a cluster whose record Ichor 0.6.0 has written: it lists the settings of the file, and none of their values. */
import { beforeAll, describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { createColours } from '../../../src/cli/terminal/colours.ts';
import { healthOf } from '../../../src/app/views/health.ts';
import { renderConditions } from '../../../src/cli/terminal/conditions.ts';
import { getRecord, putRecord, RECORDS } from '../../../src/kubernetes/records.ts';
import { readApplied, writeApplied, type AppliedRecord } from '../../../src/observe/machine-config/applied-settings.ts';
import { operatorWorld, type OperatorWorld } from '../../support/example-world.ts';
import { merged } from '../../support/key-files.ts';

const FILE = `ichor: 1
name: home
endpoint: https://10.0.4.101:6443
kubernetes: v1.36.3
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [10.0.4.1] }
image: { extensions: [btrfs] }
volumes: { EPHEMERAL: { maxSize: 20GB } }
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, mac: "00:23:24:00:01:01", install: { disk: { serial: S1 } } }
  w-1: { role: worker, address: 10.0.4.121, mac: "00:23:24:00:01:21", install: { disk: { serial: S2 } } }
`;
const VOLUME = 'volumes: { data: { disk: system, size: 1GB } }';
const NOTE = /may be an edit.*`ichor apply`/s;

const readRecord = (home: OperatorWorld): Promise<AppliedRecord> =>
  home.withKubernetes(async ({ objects }) =>
    readApplied((await getRecord(objects, RECORDS.applied))?.['data'] as Record<string, string>),
  );

async function writeWithoutValues(home: OperatorWorld, record: AppliedRecord): Promise<void> {
  const data = writeApplied({ ...record, values: new Map() });

  await home.withKubernetes(({ objects }) => putRecord(objects, RECORDS.applied, { data }));
}

describe.each(['v1.13.9', 'v1.14.7'])('on Talos %s', (talos) => {
  let home: OperatorWorld;

  const fileWith = (edit: string): string => stringify(merged({ ...parse(FILE), talos }, parse(edit)));
  const edited = (edit: string): Promise<OperatorWorld> => operatorWorld(fileWith(edit), { inside: home });

  async function statusWith(edit: string) {
    const world = await edited(edit);
    const status = await world.status();

    return { ...status, word: healthOf({ ...status, cluster: world.cluster }).word };
  }

  beforeAll(async () => {
    home = await operatorWorld(fileWith('{}'));
    const { exit, message } = await home.apply();
    if (exit !== 0) throw new Error(message);

    await writeWithoutValues(home, await readRecord(home));
  });

  test('an unchanged file has nothing to report', async () => {
    expect(await statusWith('{}')).toMatchObject({ word: 'healthy', causes: [] });
  });

  test.each([
    'network: { vip: 10.0.4.100 }',
    '{ network: { vip: 10.0.4.100 }, endpoint: "https://10.0.4.100:6443" }',
    'patches: [{ machine: { sysctls: { vm.swappiness: "11" } } }]',
    'patches: [{ machine: { kubelet: { extraArgs: { v: "3" } } } }]',
    'labels: { rack: one }',
    'features: { watchdog: {} }',
    'nodes: { w-1: { address: 10.0.4.131 } }',
    VOLUME,
  ])('%s is pending, since the record lacks it', async (edit) => {
    const { word, causes } = await statusWith(edit);

    expect(word).toBe('healthy');
    expect(causes.map(({ rule }) => rule)).toContain('change-pending');
  });

  test.each([
    'image: { extensions: [btrfs, nfs-utils] }',
    'image: { extensions: [] }',
    'image: { kernelArgs: [mitigations=off] }',
    'features: { gvisor: {} }',
    'nodes: { w-1: { hardware: [intel] } }',
    'endpoint: { url: "https://lb.test:6443", outside: a balancer }',
  ])('%s is a fault that says that it may be an edit', async (edit) => {
    const { causes, conditions } = await statusWith(edit);
    const faults = causes.filter(({ rule }) => rule !== 'change-pending');

    expect(faults).not.toEqual([]);
    for (const { rule, remedy } of faults) expect(remedy, rule).toMatch(NOTE);
    expect(renderConditions(conditions, createColours(false), causes).join(' ')).toMatch(NOTE);
  });

  test('a record that another key has made proves no edit', async () => {
    const record = await readRecord(home);
    const foreign = new Map([...record.applied.keys()].map((node) => [node, new Set(['0badc0de'])]));
    await writeWithoutValues(home, { ...record, applied: foreign });

    const { word } = await statusWith(VOLUME);
    await writeWithoutValues(home, record);

    expect(word).toBe('degraded');
  });

  test('a listed setting that the node lacks is a fault, unless it is unconfirmed', async () => {
    const before = await readRecord(home);
    expect(await (await edited(VOLUME)).apply()).toMatchObject({ exit: 0 });
    const after = await readRecord(home);

    for (const [node, { config }] of home.rendered)
      await home.ask(node, (session) => session.applyConfiguration({ config, mode: 'no-reboot' }));
    await home.clock.advance(6 * 60_000);
    await writeWithoutValues(home, after);

    expect(await statusWith(VOLUME)).toMatchObject({ word: 'degraded' });

    const unconfirmed = new Map(
      [...after.applied].map(([node, marks]) => [
        node,
        new Set([...marks].filter((mark) => before.applied.get(node)?.has(mark) !== true)),
      ]),
    );
    await writeWithoutValues(home, { ...after, unconfirmed });

    expect(await statusWith(VOLUME)).toMatchObject({ word: 'healthy', causes: [{ rule: 'change-pending' }] });
  });
});
