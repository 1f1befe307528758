/** Removing a feature takes one plan, which lists every consent, and one run, which ends with what stays. */
import { describe, expect, test } from 'vitest';
import { createPlanPrinter } from '../../../src/cli/cluster/show-plan.ts';
import { silentContext } from '../../support/cli-in-process.ts';
import { fileOf } from '../../support/cluster-shape.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../support/example-world.ts';
import { renderAllConsents } from '../../../src/cli/terminal/plan.ts';

const file = (talos: string, more = ''): string =>
  fileOf({ controlPlanes: 1, talos, network: { nameservers: ['1.1.1.1', '100.100.100.100'] } }) +
  `scheduling: true\n${more}\n`;

async function screenOf(world: OperatorWorld): Promise<string> {
  const { context, written } = silentContext('/', { NO_COLOR: '1' });
  Object.assign(context.process.stderr, { isTTY: true, columns: 80 });
  const shown = { ...(await world.plan()), cluster: world.cluster };
  createPlanPrinter(context, {})(shown);
  // A simulated pod's name depends on the moment of its creation.
  return `${written.stderr}${renderAllConsents(shown)}\n`.replaceAll(/(?<=coredns-\w+-)\w+/g, 'xxxxx');
}

async function upWith(text: string): Promise<OperatorWorld> {
  const world = await operatorWorld(text);
  const result = await world.apply();
  expect(result.exit, result.message).toBe(0);
  return world;
}

describe.each(['v1.13.9', 'v1.14.1'])('on Talos %s', (talos) => {
  const without = (inside: OperatorWorld, options: WorldOptions = {}) =>
    operatorWorld(file(talos), { inside, ...options });
  const deletes = (name: string) => `ichor kubectl -- delete runtimeclass.node.k8s.io/${name}`;

  describe.each([
    ['kata', '{ install: true }', 'remove:addon/kata,reboot:cp-1', [deletes('kata')]],
    ['gvisor', '{}', 'remove:addon/gvisor,reboot:cp-1', [deletes('gvisor')]],
    ['amd-gpu', '{ install: true }', 'remove:addon/amd-gpu,reboot:cp-1', []],
    [
      'tailscale',
      '{ authKey: { env: TS_KEY } }',
      'interrupt:cp-1,reboot:cp-1',
      ['devices stay in the tailnet', '100.100.100.100 no longer answers'],
    ],
  ])('%s', (name, options, flag, stays) => {
    const before = file(talos, `features: { ${name}: ${options} }`);

    test('goes in one run with the flag of its first plan', async () => {
      const up = await upWith(before);
      const screen = await screenOf(await without(up));
      const shown = /in one run, add: --confirm\s+(\S+)/.exec(screen)?.[1] ?? '';

      const result = await (await without(up, { confirmed: shown.split(',') })).apply();

      expect(shown, screen).toBe(flag);
      expect(result.exit, result.message).toBe(0);
      expect(result.plan?.differences).toEqual([]);

      for (const text of stays) expect(result.hint).toContain(text);
      expect(result.outcomes.some(({ step }) => step.kind === 'sync-manifests')).toBe(false);
      if (talos === 'v1.14.1' && name !== 'gvisor')
        await expect(screen).toMatchFileSnapshot(`../../golden/screens/remove-${name}.txt`);
    });

    test('goes in one run that asks', async () => {
      const world = await without(await upWith(before), { askConsent: () => Promise.resolve(true) });

      const result = await world.apply();

      expect(result.exit, result.message).toBe(0);
    });
  });
});

test('a run whose changes all wait for consents shows its plan, and ends with one command', async () => {
  const manifest = {
    name: 'own',
    contents: 'apiVersion: v1\nkind: ConfigMap\nmetadata: { name: own, namespace: app }\n',
  };
  const up = await upWith(
    file('v1.13.9', `patches: [${JSON.stringify({ cluster: { inlineManifests: [manifest] } })}]`),
  );
  const after = file('v1.13.9', 'patches: [{ machine: { env: { A: b } } }]').replace('1.1.1.1', '9.9.9.9');
  const plans: unknown[] = [];

  const held = await (await operatorWorld(after, { inside: up, onPlan: (plan) => void plans.push(plan) })).apply();

  const flag = 'reboot:cp-1,sync:manifests';
  expect([held.exit, plans.length]).toEqual([2, 1]);
  expect(held.hint).toBe(`\`ichor apply --confirm ${flag}\` gives all missing consents.`);

  const result = await (await operatorWorld(after, { inside: up, confirmed: flag.split(',') })).apply();

  expect(result.exit, result.message).toBe(0);
  expect(result.hint).toContain('ichor kubectl -- -n app delete configmap/own');
});
