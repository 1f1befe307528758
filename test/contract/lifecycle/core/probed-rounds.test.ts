/** The pod probe judges each part of a run: the repairs, the canary, and the rest. Reverts are off, so that what a probe finds stays. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { RECORDS, removeRecord } from '../../../../src/kubernetes/records.ts';
import { withoutPrecautions } from '../../../../src/lifecycle/core/plan/plan.ts';
import type { RunResult } from '../../../../src/lifecycle/core/runner/operation.ts';
import { broughtUp, edited, FILE, line } from '../../../support/edited-cluster.ts';
import { activeText, operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { probed } from '../../../support/probed.ts';
import { withoutReverts } from '../../../support/without-reverts.ts';

const BASE = `${FILE}${line('w-2', 22)}`;
const threeNodes = once(() => broughtUp(BASE));
const CANARY = 'limits: { canary: w-1 }\n';
const kubelet = (settings: string): string => `patches: [{ machine: { kubelet: { ${settings} } } }]\n`;
const WRONG_DNS = kubelet('clusterDNS: [10.96.0.53]');
const HARMLESS = kubelet('extraArgs: { v: "2" }');
const BROKE = { exit: 3, message: expect.stringContaining('names of Services, although that worked before') };

const withFile = (text: string) => edited(withoutReverts(text), {}, threeNodes);
const next = (inside: OperatorWorld, text: string) => operatorWorld({ text: withoutReverts(text) }, { inside });
const doneIn = ({ outcomes }: RunResult) => outcomes.flatMap(({ kind, step }) => (kind === 'done' ? step.id : []));
const probesIn = (result: RunResult) => doneIn(result).filter((id) => id.startsWith('probe-pods'));

/** No baseline is left, as after an edit by hand. */
async function withDeadKubelet(): Promise<OperatorWorld> {
  const patch = kubelet('extraArgs: { max-pods: many }').trim();
  const run = await withFile(BASE.replace('S21 } }', `S21 } }, ${patch}`));
  expect(await run.apply()).toMatchObject({ exit: 3 });
  await run.withKubernetes(({ objects }) => removeRecord(objects, RECORDS.probeBaseline));
  return run;
}

test('a repair excuses no other change', async () => {
  const run = await next(await withDeadKubelet(), `${BASE}${WRONG_DNS}`);

  expect(await run.apply()).toMatchObject(BROKE);
});

test('the probe after a repair is also the one before the next change', async () => {
  const run = await next(await withDeadKubelet(), `${BASE}${HARMLESS}`);

  const result = await run.apply();

  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(probesIn(result)).toEqual(probed(['probe-pods/repair']));
});

test('a change that breaks the canary reaches no other node, in later runs either, and can be taken back', async () => {
  const run = await withFile(`${BASE}${CANARY}${WRONG_DNS}`);

  expect(await run.apply()).toMatchObject(BROKE);
  expect(await run.apply()).toMatchObject(BROKE);
  expect(JSON.stringify(run.events)).toContain('the test that an earlier run made before its change');
  expect(await activeText(run, 'w-1')).toContain('10.96.0.53');

  const stillWrong = await next(run, `${BASE}${CANARY}${WRONG_DNS.replace('.53', '.54')}`);
  expect(await stillWrong.apply()).toMatchObject(BROKE);
  for (const node of ['cp-1', 'w-2']) expect(await activeText(run, node)).not.toContain('10.96.0.5');
  expect(await (await next(run, `${BASE}${CANARY}`)).apply()).toMatchObject({ exit: 0 });
});

test('`status` reports a failed pod test and advises no reboot, until a later test passes', async () => {
  const run = await withFile(`${BASE}${WRONG_DNS}`);
  expect(await run.apply()).toMatchObject(BROKE);

  const { causes } = await run.status();
  expect(causes).toMatchObject([
    { rule: 'pod-test-failed', fails: 'status', remedy: expect.stringContaining('machine.kubelet.clusterDNS') },
    { rule: 'setting-stays', commands: [] },
  ]);

  const corrected = await next(run, BASE);
  expect(await corrected.apply()).toMatchObject({ exit: 0 });
  expect((await corrected.status()).causes.filter(({ severity }) => severity === 'error')).toEqual([]);
});

test('the correction of a fault on all nodes gets past the canary', async () => {
  const run = await withFile(`${BASE}${WRONG_DNS}`);
  expect(await run.apply()).toMatchObject(BROKE);

  expect(await (await next(run, `${BASE}${CANARY}`)).apply()).toMatchObject({ exit: 0 });
});

test("one plan shows all nodes and probes, and a saved plan without the canary's probe runs", async () => {
  const run = await withFile(`${BASE}${CANARY}${HARMLESS}`);
  const { plan } = await run.plan();
  const shown: string[][] = [];

  const result = await run.using((opened) =>
    opened.apply(
      {
        expected: { ...plan, steps: withoutPrecautions(plan.steps) },
        onPlan: ({ steps }) => void shown.push(steps.map(({ id }) => id)),
      },
      new AbortController().signal,
    ),
  );

  const ids = probed([
    'change-config/w-1',
    'probe-pods/canary',
    'change-config/cp-1',
    'probe-pods/first',
    'change-config/w-2',
  ]);
  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(shown).toEqual([ids]);
  expect(doneIn(result)).toEqual(ids);
});

test.each([
  ['nothing else', ''],
  ['a label', 'labels: { tier: gold }\n'],
])('a plan lists the probe that a stopped run has left open, beside %s', async (_, more) => {
  const stop = new AbortController();
  const stopped = await edited(
    `${BASE}${HARMLESS}`,
    { onEvent: ({ kind, step }) => kind === 'step-done' && step === 'change-config/w-2' && stop.abort() },
    threeNodes,
  );
  expect(await stopped.apply(stop.signal)).toMatchObject({ exit: 130 });

  const other = await next(stopped, `${BASE}${HARMLESS}${more}`);

  const { plan } = await other.plan();
  const result = await other.apply();

  expect(plan.steps.flatMap(({ id, kind }) => (kind === 'probe-pods' ? id : []))).toEqual(['probe-pods/after']);
  expect(probesIn(result)).toEqual(['probe-pods/after']);
  expect((await other.plan()).plan.steps).toEqual([]);
});
