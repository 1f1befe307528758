/** Rules and views decide by the fields of conditions, so no rewording can change what they show. */
import { expect, test } from 'vitest';
import { sortConditions } from '../../../src/app/views/conditions.ts';
import { diagnose } from '../../../src/health/diagnose.ts';
import { upgradeEvidence } from '../../../src/health/older-reports.ts';
import type { Evidence } from '../../../src/health/evidence.ts';
import type { MachineFault } from '../../../src/sim/faults.ts';
import { cureLab } from '../../support/cure-lab.ts';

function decisionsOn(evidence: Evidence) {
  const causes = diagnose(evidence);
  const { wrong, symptoms, ...counts } = sortConditions(evidence.conditions, causes);

  return {
    ...counts,
    rules: causes.map(({ rule }) => rule),
    wrong: wrong.map(({ name }) => name),
    symptoms: symptoms.map(({ name }) => name),
  };
}

const REWORDED = new Set(['message', 'title', 'hint']);
const NEWER_FIELDS = new Set(['nodes', 'explainedNodes', 'unmet', 'isNotChecked', 'id']);

/** Passes every field of the conditions and of the nodes' problems through `change`. */
function changed(report: Evidence, change: (key: string, value: unknown) => unknown): Evidence {
  const copy = (value: unknown) => JSON.parse(JSON.stringify(value, change));
  return {
    ...report,
    conditions: copy(report.conditions),
    nodes: report.nodes.map((node) => ({ ...node, problems: copy(node.problems ?? []) })),
  };
}

/** An older report lacks the newer fields, and has the wording of its own release. */
function asInOlderReport(key: string, value: unknown): unknown {
  if (NEWER_FIELDS.has(key)) return undefined;

  return typeof value === 'string' ? value.replace('not checked until this passes: ', 'comes after: ') : value;
}

test.each<readonly [string, readonly string[], MachineFault]>([
  ['a dead node', ['cp-3'], { kind: 'dead' }],
  ['a lost quorum', ['cp-2', 'cp-3'], { kind: 'dead' }],
  ['a dead cluster', ['cp-1', 'cp-2', 'cp-3'], { kind: 'dead' }],
  ['a full etcd', ['cp-1'], { kind: 'etcd-size', fileBytes: 3e9, usedBytes: 1e8 }],
])('%s is judged the same with other sentences, and from the sentences of an older report', async (_, nodes, fault) => {
  const { lab, simulation } = await cureLab(3);
  for (const node of nodes) simulation.fault(node, fault);
  await lab.wait(120_000);
  await lab.ichor('doctor --report report.json', 3);
  const report: Evidence = JSON.parse(lab.readFile('report.json'));

  const reworded = changed(report, (key, value) => {
    if (key === 'evidence') return ['other words'];
    return REWORDED.has(key) ? 'other words' : value;
  });
  const older = changed(report, asInOlderReport);

  expect(decisionsOn(reworded)).toEqual(decisionsOn(report));
  expect(decisionsOn(upgradeEvidence(older))).toEqual(decisionsOn(report));
});
