/** What a plan says of an edit of Tailscale, and what the node gets. `test/real/tailscale.test.ts` holds the same against the real programs. */
import { beforeAll, expect, test } from 'vitest';
import { fileOf } from '../../support/cluster-shape.ts';
import { activeDocument, operatorWorld, valueAt, type OperatorWorld } from '../../support/example-world.ts';

const file = (options: string): string =>
  `${fileOf({ controlPlanes: 1, talos: 'v1.14.1' })}features: { tailscale: { authKey: { env: TS_KEY }, ${options} } }\n`;

let home: OperatorWorld;

beforeAll(async () => {
  home = await operatorWorld(file('routes: [10.9.0.0/24], acceptRoutes: true'));
  await home.apply();
});

test.each([
  ['routes: [10.8.0.0/24], acceptRoutes: true, hostname: other', []],
  ['routes: [10.9.0.0/24]', ['ts-edit-ignored `acceptRoutes`']],
  ['acceptRoutes: true, tags: [tag:a], extraArgs: [--ssh]', ['ts-edit-ignored `tags`, `--ssh`']],
  ['authOnce: false', ['ts-edit-refused `acceptRoutes`']],
  ['authOnce: false, extraArgs: [--reset], environment: { TS_AUTHKEY: "" }', []],
])('the plan for `%s` says %j', async (options, expected) => {
  const { plan } = await (await operatorWorld(file(options), { inside: home })).plan();

  const said = plan.findings.filter(({ rule }) => rule.startsWith('ts-edit'));
  expect(said.map(({ rule, message }) => `${rule} ${/change of (`.*?`)(, and|:)/.exec(message)?.[1]}`)).toEqual(
    expected,
  );
});

test('deleted routes are withdrawn, and stay so through the next edit', async () => {
  for (const options of ['acceptRoutes: true', 'acceptRoutes: true, port: 41641']) {
    const world = await operatorWorld(file(options), { inside: home });

    const result = await world.apply();

    expect([result.exit, result.plan?.differences]).toEqual([0, []]);
    expect(valueAt(await activeDocument(world, 'cp-1', 'ExtensionServiceConfig'), 'environment')).toContain(
      'TS_ROUTES=',
    );
  }
});

test.each([
  ['taken back', ['acceptRoutes: true']],
  [
    'made by its hint',
    [
      'tags: [tag:a], acceptRoutes: true, authOnce: false, extraArgs: [--reset, --force-reauth]',
      'tags: [tag:a], acceptRoutes: true',
    ],
  ],
])('an ignored edit is named by its run and by later plans, until it is %s', async (_, cures) => {
  const inside = await operatorWorld(file('acceptRoutes: true'));
  await inside.apply();
  let world = await operatorWorld(file('tags: [tag:a], acceptRoutes: true'), { inside });
  const ignored = async () => (await world.plan()).plan.findings.filter(({ rule }) => rule === 'ts-edit-ignored');

  const result = await world.apply();

  expect(result).toMatchObject({ exit: 0, message: expect.stringMatching(/^home runs, but .* has ignored .*`tags`/) });
  expect(await ignored()).toHaveLength(1);

  for (const options of cures) {
    world = await operatorWorld(file(options), { inside });
    expect(await world.apply()).toMatchObject({ exit: 0, message: expect.stringMatching(/^home is up/) });
  }

  expect(await ignored()).toEqual([]);
});
