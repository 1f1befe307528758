/** What a word of `--confirm` allows, and what a user in a terminal is asked. */
import { expect, test } from 'vitest';
import { consentToken, type Consent } from '../../../../src/lifecycle/core/consent/consent.ts';
import type { RunRequest } from '../../../../src/lifecycle/core/runner/operation.ts';
import { converge } from '../../../../src/lifecycle/apply/converge-operation.ts';
import { edited, FILE, patched } from '../../../support/edited-cluster.ts';

const NEEDS_REBOOT = `${FILE.replace('w-1: { role', 'w-1: { patches: [{ machine: { env: { GRPC_GO_LOG_SEVERITY_LEVEL: info } } }], role')}`;
const ALSO_MOVED = NEEDS_REBOOT.replace('address: 10.0.4.21', 'address: 10.0.4.31');
const RESET = { verb: 'reset', node: 'w-1' } as const;

test('a consent allows the one reboot that the plan needs, and the plan says so', async () => {
  const run = await edited(NEEDS_REBOOT, { confirmed: ['reboot:w-1'] });

  const { plan } = await run.plan();

  expect(plan.consents).toMatchObject([{ action: 'reboot', subject: 'w-1', givenAs: 'reboot:w-1' }]);
  expect(await run.apply()).toMatchObject({ exit: 0 });
});

test('a bare name is refused with the full form', async () => {
  const run = await edited(ALSO_MOVED, { confirmed: ['w-1'] });

  expect(await run.apply()).toMatchObject({
    exit: 4,
    hint: expect.stringContaining('`--confirm move:w-1`'),
  });
  expect(run.changes()).toEqual([]);
});

test('the consent to a reboot moves nothing; both consents together do both', async () => {
  const half = await edited(ALSO_MOVED, { confirmed: ['reboot:w-1'] });
  const whole = await edited(ALSO_MOVED, { confirmed: ['reboot:w-1', 'move:w-1'] });

  expect(await half.apply()).toMatchObject({ exit: 4, hint: expect.stringContaining('--confirm move:w-1') });
  expect(half.changes()).toEqual([]);
  expect(await whole.apply()).toMatchObject({ exit: 0 });
});

test('a word that names nothing is a warning; one that this plan has no use for is none', async () => {
  const words = ['rebot:w-1', 'erase:w-9', 'skip:gate/cepf', 'reboot:w-1', 'skip:gate/ceph', 'skip:window'];
  const run = await edited(FILE, { confirmed: words });

  const { findings } = (await run.plan()).plan;

  expect(findings.filter(({ rule }) => rule === 'confirm-unknown').map(({ message }) => message)).toEqual(
    words.slice(0, 3).map((word) => expect.stringContaining(`--confirm ${word}\``)),
  );
});

test.each([
  [true, 0],
  [false, 4],
])('a required consent is a question that names the loss; the answer %s ends with %i', async (answer, exit) => {
  const asked: Consent[] = [];
  const run = await edited(FILE, { askConsent: async (consents) => asked.push(...consents) > 0 && answer });

  expect(await run.work(RESET)).toMatchObject({ exit });
  expect(asked).toMatchObject([{ action: 'erase', subject: 'w-1', loss: expect.stringContaining('EPHEMERAL') }]);
});

test.each([
  [true, 0],
  [false, 2],
])('an optional consent is asked for once; the answer %s ends with %i', async (answer, exit) => {
  const asked: Consent[] = [];
  const text = patched('{ machine: { env: { GRPC_GO_LOG_SEVERITY_LEVEL: info } } }');
  const run = await edited(text, { askConsent: async (consents) => asked.push(...consents) > 0 && answer });

  expect(await run.apply()).toMatchObject({ exit });
  expect(asked.map(consentToken)).toEqual(['reboot:cp-1', 'reboot:w-1']);
});

test('a run that can write no Lease says so, or is refused where the operation needs one', async () => {
  const notes: string[] = [];
  const options = { isWithoutKubernetes: true, confirmed: ['reboot:w-1', 'erase:w-1'], onNote: notes.push.bind(notes) };
  const run = await edited(FILE, options);

  expect(await run.work({ verb: 'remove', node: 'w-1' })).toMatchObject({ exit: 5, outcomes: [] });
  expect(await run.work({ verb: 'reboot', node: 'w-1' })).toMatchObject({ exit: 0 });
  expect(notes).toEqual([expect.stringContaining('without a Lease')]);
});

test("a library's `onPlan` gets no step whose consent is declined", async () => {
  const run = await edited(NEEDS_REBOOT, {});
  const shown: number[] = [];
  const request: RunRequest = {
    assumesNoConsent: true,
    onPlan: ({ steps }) => void shown.push(steps.length),
    askConsent: async () => false,
  };

  const { exit } = await run.using((opened) => opened.run(converge(), request, new AbortController().signal));

  expect([exit, shown]).toEqual([2, [0]]);
});
