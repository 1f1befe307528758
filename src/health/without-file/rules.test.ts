import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { diagnose } from '../diagnose.ts';
import { upgradeEvidence } from '../older-reports.ts';
import type { Evidence } from '../evidence.ts';
import type { Rule } from '../rule.ts';
import { RULES } from '../rules/all.ts';
import { RULES_OF_FILE, rulesWithoutFile, WITHOUT_FILE } from './rules.ts';
import { RULES_OF_ADMIN } from './admin-rules.ts';

const FOLDER = 'test/fixtures/doctor';
const accessFlags = ['--talosconfig', 'talosconfig'];
const reportOf = (file: string): Evidence => upgradeEvidence(JSON.parse(readFileSync(`${FOLDER}/${file}`, 'utf8')));

it('the tables name only rules that exist', () => {
  const ids = new Set(RULES.map(({ id }) => id));

  expect([...RULES_OF_FILE, ...RULES_OF_ADMIN, ...Object.keys(WITHOUT_FILE)].filter((id) => !ids.has(id))).toEqual([]);
});

it.each(readdirSync(FOLDER).filter((file) => file.endsWith('.json')))(
  'the real report %s has the same first cause without its file',
  (file) => {
    const report = reportOf(file);
    const [first] = diagnose(report).filter(({ rule }) => !RULES_OF_FILE.has(rule));

    expect(diagnose({ ...report, accessFlags })[0]?.rule).toBe(first?.rule);
  },
);

it('no rule about a setting speaks of a cluster file or its keys', () => {
  const healthy = { ...reportOf('healthy.json'), accessFlags };
  const node = healthy.nodes[0]?.name ?? '';
  const remedyOf = (rule: Rule): string =>
    diagnose(healthy, [{ ...rule, reads: [], find: () => [{ node, evidence: ['seen'] }] }])[0]?.remedy ?? '';

  const remedies = rulesWithoutFile(RULES)
    .filter(({ find, settings = [] }) => find !== undefined && settings.length > 0)
    .map((rule) => `${rule.id}: ${remedyOf(rule)}`);

  expect(remedies.length).toBeGreaterThan(40);
  expect(
    remedies.filter((text) =>
      /cluster file|the file\b(?! system)|`(network|features|image)\.|run `ichor apply`/i.test(text),
    ),
  ).toEqual([]);
});
