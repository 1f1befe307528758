/** On Talos 1.14 one line of a patch can turn the others into documents. A running node keeps them as it has them. */
import { expect, test } from 'vitest';
import { once } from '../../src/once.ts';
import { broughtUp, edited, FILE } from '../support/edited-cluster.ts';
import { operatorWorld } from '../support/example-world.ts';

const withPatch = (fields: string): string =>
  `${FILE.replace('v1.12.11', 'v1.14.1').replace('v1.33.6', 'v1.36.3')}patches: [{ machine: { ${fields} } }]\n`;
const PLAIN = 'env: { A: b }, sysctls: { vm.swappiness: "1" }';
const LABELLED = `${PLAIN}, nodeLabels: { a: b }`;
const plain = once(() => broughtUp(withPatch(PLAIN)));

test.each([
  ['added', plain, LABELLED],
  ['taken out', once(() => broughtUp(withPatch(LABELLED))), PLAIN],
])(
  'a label that is %s beside machine.env needs no reboot, and later edits are still followed',
  async (_, before, after) => {
    const run = await edited(withPatch(after), {}, before);

    const { plan } = await run.plan();

    expect(plan.differences).toEqual([]);
    expect(plan.steps.map(({ impact, args }) => [impact, String(args['changes'])])).toEqual([
      ['live', expect.not.stringMatching(/env|sysctl/i)],
      ['live', expect.not.stringMatching(/env|sysctl/i)],
    ]);
    expect(await run.apply()).toMatchObject({ exit: 0 });

    const later = await operatorWorld(
      { text: withPatch(after.replace('vm.swappiness', 'vm.max_map_count')) },
      { inside: run },
    );
    const [step] = (await later.plan()).plan.steps;
    expect(String(step?.args['changes'])).toMatch(/^(?=.*without .*vm\.swappiness)(?=.*vm\.max_map_count = 1)/);
    expect(await later.apply()).toMatchObject({ exit: 0 });
  },
);

test('a refused downgrade rewrites no config for the older Talos', async () => {
  const run = await edited(withPatch(PLAIN).replace('v1.14.1', 'v1.13.9'), {}, plain);

  const { plan } = await run.plan();

  expect(plan.findings.map(({ rule }) => rule)).toContain('talos-downgrade');
  expect(plan.steps).toEqual([]);
});
