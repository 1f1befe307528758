/** What earlier releases stored keeps working, although a node's values are now hidden unless their setting is public. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { stringify } from 'yaml';
import { convergeUnattended } from '../../../src/lifecycle/apply/index.ts';
import { valueOf } from '../../../src/observe/facts/observation.ts';
import { fileOf } from '../../support/cluster-shape.ts';
import { operatorWorld, type OperatorWorld } from '../../support/example-world.ts';
import { operatorShell } from '../../support/operator-shell.ts';

const NEVER = new AbortController().signal;
const ANNOTATION = 'ichor.dev/aftereffects';
const NODE = { apiVersion: 'v1', plural: 'nodes', name: 'cp-1' };

const PLAIN = fileOf({ controlPlanes: 1, workers: 0, talos: 'v1.13.9' });

function fileWith(machine: object): string {
  return PLAIN + stringify({ patches: [{ machine }] });
}

function logsTo(endpoint: string): string {
  return fileWith({ logging: { destinations: [{ endpoint, format: 'json_lines' }] } });
}

async function annotationOf(world: OperatorWorld): Promise<string> {
  const node = await world.withKubernetes(({ objects }) => objects.get(NODE, {}));

  return node?.metadata.annotations?.[ANNOTATION] ?? '';
}

/** A running cluster whose Node has the annotation as 0.7.0 wrote it, with an entry of a later release beside. */
async function annotatedBy070(isOfThisBoot: boolean) {
  const world = await operatorWorld(PLAIN);
  await world.apply();

  const [seen] = (await world.plan()).observation.nodes;
  const bootId = isOfThisBoot ? seen && valueOf(seen.facts.bootId) : 'an earlier boot';
  const entries = [
    {
      kind: 'stays',
      text: 'running pods keep their old search domains',
      memory: 'podResolver',
      key: 'search domains',
      from: 'old.secret.test',
      to: 'new.secret.test',
    },
    {
      kind: 'stays',
      text: 'the loaded module zfs keeps its old parameters',
      memory: 'module',
      key: 'zfs',
      from: '0123456789abcdef0123456789abcdef',
      to: '',
    },
    { kind: 'of-a-later-release', memory: 'kernel', key: 'x', text: 'x' },
  ];
  const annotations = { [ANNOTATION]: JSON.stringify({ bootId, entries }) };
  await world.withKubernetes(({ objects }) => objects.merge(NODE, { metadata: { annotations } }, {}));

  return { world, entries };
}

test.each([true, false])(
  'an unattended run cleans an annotation of 0.7.0, and keeps its entries (of this boot: %s)',
  async (isOfThisBoot) => {
    const { world, entries } = await annotatedBy070(isOfThisBoot);
    const { plan, observation } = await world.plan();
    expect(plan.steps.map(({ id }) => id)).toEqual(['clean-annotation/cp-1']);
    expect(JSON.stringify([plan, observation])).not.toContain('secret.test');

    const result = await world.using((lifecycle) => lifecycle.run(convergeUnattended('all', true), {}, NEVER));

    expect(result).toMatchObject({ exit: 0 });
    const cleaned = await annotationOf(world);
    expect(cleaned).not.toContain('secret.test');
    expect(JSON.parse(cleaned).entries).toEqual([
      {
        ...entries[0],
        from: expect.stringMatching(/^[0-9a-f]{32}$/),
        to: expect.stringMatching(/^[0-9a-f]{32}$/),
        isDigested: true,
      },
      entries[1],
      entries[2],
    ]);
    expect((await world.plan()).plan.steps).toEqual([]);
    expect((await world.status()).causes.filter(({ rule }) => rule === 'setting-stays')).toHaveLength(
      isOfThisBoot ? 1 : 0,
    );
  },
);

test("a plan does not show a node's free text", async () => {
  const first = await operatorWorld(fileWith({ udev: { rules: ['KERNEL=="old"'] } }));
  await first.apply();
  const world = await operatorWorld(fileWith({ udev: { rules: ['KERNEL=="new"'] } }), {
    inside: first,
    confirmed: ['reboot:cp-1'],
  });

  const { plan, observation } = await world.plan();

  expect(JSON.stringify([plan, observation])).not.toContain('old\\"');
  expect(plan.steps.flatMap(({ facts }) => facts.map(({ path }) => path))).toContain('nodes/cp-1/config');
});

test('an offline plan compares free text, which the observation does not hold', async () => {
  const { ichor, edit, folder } = await operatorShell(logsTo('tcp://first.logs.test:514'));
  await ichor('apply --yes');
  await ichor('status --out seen.json');
  expect(readFileSync(join(folder, 'seen.json'), 'utf8')).not.toContain('logs.test');

  await ichor('plan --offline --observation seen.json');

  await edit('first.logs', 'second.logs');

  expect(await ichor('plan --offline --observation seen.json', 2)).toContain('second.logs.test');
});

test("a plan shows the user's own text, and the saved plan, which has its digest, still runs", async () => {
  const { ichor, edit, folder } = await operatorShell(logsTo('tcp://first.logs.test:514'));
  await ichor('apply --yes');
  await edit('first.logs', 'second.logs');

  const screen = await ichor('plan --out plan.json', 2);

  expect(screen).toContain('second.logs.test');
  expect(screen).not.toContain('first.logs.test');
  expect(readFileSync(join(folder, 'plan.json'), 'utf8')).not.toContain('logs.test');

  await ichor('apply --plan plan.json --yes');
  await ichor('plan');
});

test('`import live` copies free text only if the user names its setting', async () => {
  const { ichor, edit, folder } = await operatorShell(logsTo('tcp://first.logs.test:514'));
  const file = (): string => readFileSync(join(folder, 'cluster.yaml'), 'utf8');
  await ichor('apply --yes');
  await edit(file(), PLAIN);

  const skipped = await ichor('import live cp-1');

  expect(skipped + file()).not.toContain('logs.test');
  const command = /`ichor (import live [^`]+)`/.exec(skipped)?.[1] ?? '';
  await ichor(command.replaceAll("'", ''));
  expect(file()).toContain('tcp://first.logs.test:514');
  await ichor('plan');
});

test("a plan shows the user's own text in place of one that it hides", async () => {
  const { ichor, edit } = await operatorShell(fileWith({ udev: { rules: ['KERNEL=="old"'] } }));
  await ichor('apply --yes');
  await edit('"old"', '"new"');

  expect(await ichor('plan', 2)).toContain('+ KERNEL=="new", - (value not shown)');
});
