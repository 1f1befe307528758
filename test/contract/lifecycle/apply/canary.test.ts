/** Which nodes wait for the canary, and for earlier waves. */
import { expect, test } from 'vitest';
import { withoutPrecautions, type Plan } from '../../../../src/lifecycle/core/plan/plan.ts';
import { once } from '../../../../src/base/once.ts';
import { setService } from '../../../../src/sim/machine/services.ts';
import { broughtUp, edited, FILE, line, patched } from '../../../support/edited-cluster.ts';
import { operatorWorld } from '../../../support/example-world.ts';
import { probed } from '../../../support/probed.ts';
import { withoutReverts } from '../../../support/without-reverts.ts';

test('a run on one node says that it goes before the canary', async () => {
  const run = await edited(
    `${FILE}limits: { canary: cp-1 }\npatches: [{ machine: { sysctls: { vm.swappiness: "1" } } }]\n`,
  );
  const rulesFor = async (node: string) => {
    const { plan } = await run.using((opened) => opened.plan({ nodes: new Set([node]) }, new AbortController().signal));
    return plan.findings.map(({ rule }) => rule);
  };

  expect(await rulesFor('w-1')).toContain('canary-passed');
  expect(await rulesFor('cp-1')).not.toContain('canary-passed');
});

const CANARY = 'limits: { canary: w-1 }\n';

test('a canary that is away holds the upgrade and the settings of the others', async () => {
  const text = `${patched('{ machine: { sysctls: { vm.swappiness: "1" } } }')}${CANARY}`.replace('v1.12.11', 'v1.13.9');
  const run = await edited(text, { confirmed: ['reboot:cp-1'] });
  run.simulation.power('w-1', 'off');

  const { plan } = await run.plan();

  expect(plan.steps.filter(({ node }) => node === 'cp-1')).toEqual([]);
  expect(plan.differences[0]?.why).toContain('canary w-1');
});

test('a canary that has the new Talos and is not Ready yet holds the others', async () => {
  const text = `${FILE}${CANARY}`.replace('v1.12.11', 'v1.13.9');
  const stop = new AbortController();
  const first = await edited(text, {
    confirmed: ['reboot:cp-1'],
    onEvent: (event) => event.kind === 'step-waiting' && event.what.includes('w-1 to be Ready (') && stop.abort(),
  });
  await first.apply(stop.signal);

  const { plan } = await first.plan();

  expect(plan.steps.map(({ id }) => id)).not.toContain('upgrade/w-1');
  expect(plan.steps.find(({ id }) => id === 'upgrade/cp-1')?.waitsFor).toContain('node-ready/w-1');
});

test('a run on one node says that it goes before an earlier wave', async () => {
  const run = await edited(`${FILE}limits: { waves: [{ nodes: [w-1] }] }\n`.replace('v1.12.11', 'v1.13.9'));

  const { plan } = await run.using((opened) => opened.plan({ nodes: new Set(['cp-1']) }, new AbortController().signal));

  expect(plan.findings.map(({ rule }) => rule)).toContain('wave-passed');
});

const WAVE = 'limits: { waves: [{ nodes: [w-1] }] }\n';

test('a node of an earlier wave that is away holds the later waves, and they follow when it is back', async () => {
  const text = `${patched('{ machine: { sysctls: { vm.swappiness: "1" } } }')}${WAVE}`.replace('v1.12.11', 'v1.13.9');
  const run = await edited(text, {
    confirmed: ['reboot:cp-1'],
    onEvent: (event) => event.kind === 'step-waiting' && run.simulation.power('w-1', 'on'),
  });
  run.simulation.power('w-1', 'off');

  const { plan } = await run.plan();
  const result = await run.apply();

  expect(plan.steps.filter(({ node }) => node === 'cp-1')).toEqual([]);
  for (const { why, isInert } of plan.differences)
    if (isInert !== true) expect(why).toContain('w-1 of an earlier wave');
  expect(JSON.stringify(plan.differences)).toContain('swappiness');
  expect(result.outcomes.flatMap(({ step }) => (step.kind === 'upgrade' ? step.node : []))).toEqual(['w-1', 'cp-1']);
});

test('a node of an earlier wave that has the new Talos and is not Ready yet holds the later waves', async () => {
  const stop = new AbortController();
  const first = await edited(`${FILE}${WAVE}`.replace('v1.12.11', 'v1.13.9'), {
    confirmed: ['reboot:cp-1'],
    onEvent: (event) => event.kind === 'step-waiting' && event.what.includes('w-1 to be Ready (') && stop.abort(),
  });
  await first.apply(stop.signal);

  const { plan } = await first.plan();

  expect(plan.steps.find(({ id }) => id === 'upgrade/cp-1')?.waitsFor).toContain('node-ready/w-1');
});

/** Its arguments are known to the simulator, and not to the check of the file, which goes by `kubernetes`. */
const KUBELET = 'ghcr.io/siderolabs/kubelet:v1.34.1';

test('an argument that has broken one kubelet goes to no further node in the next run, and the corrected file mends it', async () => {
  const withArgument = (argument: string): string =>
    patched(`{ machine: { kubelet: { image: "${KUBELET}", extraArgs: { ${argument} } } } }`);
  const text = (argument: string): string =>
    withArgument(argument).replace('v1.33.6', 'v1.36.3').replace('v1.12.11', 'v1.13.9');
  const first = await operatorWorld({ text: text('max-pods: "4"') });
  await first.apply();
  const run = await operatorWorld({ text: text('max-pods: many') }, { inside: first });
  expect((await run.apply()).exit).not.toBe(0);

  const second = await run.apply();
  const { plan } = await run.plan();
  const corrected = await operatorWorld({ text: text('v: "4"') }, { inside: first });

  expect(second.exit).not.toBe(0);
  expect(JSON.stringify(second.outcomes)).toContain('Correct or remove the setting');
  expect(plan.steps.map(({ id }) => id)).toContain('change-config/w-1');
  expect(await corrected.apply()).toMatchObject({ exit: 0 });
});

const VOLUME = '{ apiVersion: v1alpha1, kind: VolumeConfig, name: EPHEMERAL, provisioning: { maxSize: 4TiB } }';
const TWO_WORKERS = `${FILE}${line('w-2', 22)}`;
const withTwoWorkers = once(() => broughtUp(TWO_WORKERS));

test.each([
  ['upgrade-kubernetes', TWO_WORKERS.replace('v1.33.6', 'v1.34.1')],
  ['move-node', TWO_WORKERS.replace('10.0.4.22', '10.0.4.32')],
  ['rename-node', TWO_WORKERS.replace('w-2:', 'w-9:')],
  ['apply-volumes', `${TWO_WORKERS}patches: [${VOLUME}]\n`],
])('a node of an earlier wave that is away holds %s', async (kind, text) => {
  const options = { confirmed: ['move:w-2', 'rename:w-9'] };
  const run = await edited(`${text}${WAVE}`, options, withTwoWorkers);
  const kinds = ({ steps }: Plan) => steps.flatMap((step) => (step.node === 'w-1' ? [] : step.kind));
  const before = await run.plan();
  run.simulation.power('w-1', 'off');

  const { plan } = await run.plan();

  expect(kinds(before.plan)).toContain(kind);
  expect(kinds(plan)).toEqual([]);
  expect(JSON.stringify([plan.differences, plan.findings])).toContain('w-1 of an earlier wave');
});

test('an extension service that fails on a Ready node holds the same setting on others, and no other setting', async () => {
  const settings = (level: string): string =>
    `patches: [{ apiVersion: v1alpha1, kind: ExtensionServiceConfig, name: lldpd, environment: [LEVEL=${level}] }]`;
  const text = (first: string, second: string): string =>
    TWO_WORKERS.replace('S21 } }', `S21 } }, image: { extensions: [lldpd] }, ${settings(first)}`).replace(
      'S22 } }',
      `S22 } }, image: { extensions: [lldpd] }, ${settings(second)}`,
    );
  const first = await operatorWorld({ text: text('new', 'old') });
  expect(await first.apply()).toMatchObject({ exit: 0 });

  first.simulation.act('w-1', (turn) => setService(turn, 'ext-lldpd', 'Failed', 'exit code 1'));

  const same = await (await operatorWorld({ text: text('new', 'new') }, { inside: first })).apply();
  const other = await (await operatorWorld({ text: text('new', 'other') }, { inside: first })).plan();

  const outcomes = same.outcomes.filter(({ step }) => step.kind !== 'probe-pods');
  expect(outcomes.map(({ step, kind }) => [step.id, kind])).toEqual([
    ['service-ready/w-1/ext-lldpd', 'failed'],
    ['change-config/w-2', 'blocked'],
  ]);
  expect(other.plan.steps.map(({ id }) => id)).toEqual(probed(['change-config/w-2']));
});

test('a setting that restarts nothing goes wave by wave too', async () => {
  const text = `${TWO_WORKERS}patches: [{ machine: { sysctls: { vm.swappiness: "1" } } }]\n`;
  const run = await edited(`${text}limits: { waves: [{ nodes: [w-2] }, { nodes: [w-1] }] }\n`, {}, withTwoWorkers);

  const { plan } = await run.plan();

  expect(withoutPrecautions(plan.steps).map(({ node, waitsFor }) => [node, waitsFor])).toEqual([
    ['w-2', []],
    ['w-1', ['change-config/w-2']],
    ['cp-1', ['change-config/w-1', 'change-config/w-2']],
  ]);
});

test.each(['canary: w-1', 'waves: [{ nodes: [w-1] }]'])(
  'with %s, a worker that the file mends goes before the one that waits for it',
  async (limits) => {
    const text = (names: string): string =>
      `${TWO_WORKERS}patches: [{ machine: { kubelet: { image: "${KUBELET}", extraArgs: { ${names} } } } }]\nlimits: { ${limits} }\n`
        .replace('v1.33.6', 'v1.36.3')
        .replace('v1.12.11', 'v1.13.9');
    const first = await operatorWorld({ text: text('v: "2"') });
    await first.apply();
    const wrong = await operatorWorld({ text: withoutReverts(text('max-pods: many')) }, { inside: first });
    const broken = await wrong.using((opened) =>
      opened.apply({ command: 'ichor apply', nodes: new Set(['w-2']) }, new AbortController().signal),
    );

    const result = await (await operatorWorld({ text: text('v: "4"') }, { inside: first })).apply();

    expect(broken.exit).toBe(3);
    expect(result, result.message).toMatchObject({ exit: 0 });
    const changed = result.outcomes.flatMap(({ step }) => (step.kind === 'change-config' ? step.node : []));
    expect(changed).toEqual(['w-2', 'w-1', 'cp-1']);
  },
);

test.each(['{}', '{ canary: w-1 }'])(
  'with the limits %s, a broken kubelet is mended before the upgrade of its node',
  async (limits) => {
    const text = (argument: string, talos = 'v1.13.8'): string =>
      `${patched(`{ machine: { kubelet: { image: "${KUBELET}" } } }`)}limits: ${limits}\n`
        .replace('S21 } }', `S21 } }, patches: [{ machine: { kubelet: { extraArgs: { ${argument} } } } }]`)
        .replace('v1.33.6', 'v1.36.3')
        .replace('v1.12.11', talos);
    const first = await operatorWorld({ text: text('v: "4"') });
    await first.apply();
    expect(
      await (await operatorWorld({ text: withoutReverts(text('max-pods: many')) }, { inside: first })).apply(),
    ).toMatchObject({
      exit: 3,
    });

    const result = await (
      await operatorWorld({ text: text('v: "4"', 'v1.13.9') }, { inside: first, confirmed: ['reboot:cp-1'] })
    ).apply();

    expect(result, result.message).toMatchObject({ exit: 0 });
    const own = result.outcomes.flatMap(({ step }) => (step.node === 'w-1' ? step.kind : []));
    expect(own).toEqual(['change-config', 'node-ready', 'upgrade']);
  },
);
