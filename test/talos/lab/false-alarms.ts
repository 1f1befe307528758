/** Checks that Ichor has raised no alarm about a cluster in which nothing was broken. */
import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import type { Cause } from '../../../src/health/diagnose.ts';
import type { Lab } from './lab.ts';

/** How a run reports a problem of a node while it waits. */
const ALARM = /warning: .*; hint: |The doctor found/;

/** These warnings are true of a healthy cluster. */
const TRUE_WARNINGS = new Set(['dns-on-one-node', 'etcd-two-members', 'node-starting', 'setting-stays']);

/** Asks the doctor once, and at once. A false alarm fails the test without ending it. */
export async function expectNoAlarm(lab: Lab, transcript: string): Promise<void> {
  const said = readFileSync(transcript, 'utf8').split('\n');
  expect
    .soft(
      said.filter((line) => ALARM.test(line)),
      'alarms of the runs',
    )
    .toEqual([]);

  await lab.start('doctor --report afterwards.json').ended;
  const causes: readonly Cause[] = JSON.parse(lab.readFile('afterwards.json')).causes;
  expect
    .soft(
      causes.filter(({ rule }) => !TRUE_WARNINGS.has(rule)),
      'causes that the doctor finds',
    )
    .toEqual([]);
}
