/** Edits that `check` passes and that break a node. Each is taken back without a person's help. */
import { expect } from 'vitest';
import { BREAKING_EDITS, type BreakingEdit } from '../../support/breaking-edits.ts';
import { configOf, expectHealthy } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Run } from '../lab/run.ts';
import type { Scenario } from '../lab/scenario.ts';
import { expectSaid } from './watching.ts';

type Trial = readonly [edit: BreakingEdit, by: 'apply' | 'watch'];

export const revertsAlone = revertScenario('revert-single', 1, [
  [BREAKING_EDITS.compaction, 'apply'],
  [BREAKING_EDITS.controller, 'watch'],
  [BREAKING_EDITS.messageSize, 'apply'],
  [BREAKING_EDITS.dnsAddress, 'apply'],
  [BREAKING_EDITS.admissionPlugin, 'watch'],
  [BREAKING_EDITS.reservation, 'watch'],
]);

export const revertsOfThree = revertScenario('revert-three', 3, [
  [BREAKING_EDITS.evictionSignal, 'apply'],
  [BREAKING_EDITS.renewDeadline, 'watch'],
  [BREAKING_EDITS.compaction, 'apply'],
]);

export const moreRevertsOfThree = revertScenario('revert-three-more', 3, [
  [BREAKING_EDITS.dnsAddress, 'watch'],
  [BREAKING_EDITS.auditFormat, 'apply'],
  [BREAKING_EDITS.messageSize, 'watch'],
]);

function revertScenario(name: string, controlPlanes: number, trials: readonly Trial[]): Scenario {
  return {
    name,
    title: `breaking edits of ${trials.map(([{ breaks }]) => breaks).join(', ')} are taken back`,
    on: { controlPlanes, workers: 0 },
    isRealOnly: true,
    makesFaults: true,
    minutes: 45,
    async run(lab) {
      const base = lab.file;

      for (const [edit, by] of trials) {
        lab.edit((file) => file.patches.push(edit.patch), base);
        await lab.ichor('check');
        lab.application.allow('outage');

        const seconds = await (by === 'apply' ? breakByApply(lab, edit) : breakByWatch(lab, edit));
        lab.log(`RECOVERED: ${edit.breaks} by ${by}, ${seconds} s after the first node took the edit`);

        await expectReverted(lab, edit);
      }

      lab.write(base);
    },
  };
}

async function breakByApply(lab: Lab, { cause, needsReboot }: BreakingEdit): Promise<number> {
  const consents = needsReboot === true ? `--confirm ${lab.nodes.map((node) => `reboot:${node}`).join(',')}` : '';
  const { text, events } = await lab.ichor(`apply --yes ${consents}`, 3);
  expect.soft(text).toMatch(cause);
  expect.soft(text).toMatch(/The change was reverted on [^]*No node has the change/);
  expect.soft(text).not.toContain('still unhealthy');

  const sent = events.find((event) => event.kind === 'step-progress' && /^(accepted|by hand)/.test(event.message));
  const back = events.findLast(({ kind, step }) => kind === 'step-done' && step?.startsWith('revert/'));
  return Math.round(((back?.time ?? NaN) - (sent?.time ?? NaN)) / 1000);
}

async function breakByWatch(lab: Lab, { cause }: BreakingEdit): Promise<number> {
  const watch = lab.start('watch --apply --interval 5');
  await expectSaid(lab, watch, /change-config\S+ accepted/);
  const sentAt = Date.now();

  await expectSaid(lab, watch, /alert-firing.*ApplyFailed/);
  expect.soft(watch.said()).not.toContain('has its previous config');
  const backAt = await timeOfRevert(lab, watch);

  await expectSaid(lab, watch, /apply-failed.*The change was reverted on/);
  const { text } = await watch.stop();
  expect.soft(text).toMatch(cause);
  expect.soft(text).not.toContain('still unhealthy');

  return Math.round((backAt - sentAt) / 1000);
}

/** The closing pod test starts when the last node has its former config. */
async function timeOfRevert(lab: Lab, watch: Run): Promise<number> {
  await expectSaid(lab, watch, /repeat\/probe-pods/);

  return Date.now();
}

async function expectReverted(lab: Lab, { mark }: BreakingEdit): Promise<void> {
  for (const node of lab.nodes) expect(await configOf(lab, node), node).not.toContain(mark);

  await lab.eventually(() => expectHealthy(lab));
  await lab.application.check();

  await lab.ichor('plan', 2);
}
