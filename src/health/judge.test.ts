import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { cluster, evidenceWith, kube, node, pod, type Change } from '../../test/support/doctor-evidence.ts';
import { diagnose } from './diagnose.ts';
import { resultsOf } from './judge.ts';
import { upgradeEvidence } from './older-reports.ts';
import { failedReadsOf, overallState } from './overall.ts';
import { defineRule, type Rule } from './rule.ts';
import { RULES } from './rules/all.ts';
import { onCluster } from './search.ts';

const TEXTS = { id: 'no-pods', component: 'workloads', reads: ['pods'], title: 'No pod', why: '', remedy: '' } as const;

/** Fires on an empty list, as a rule about something missing does. */
const needing = defineRule({
  ...TEXTS,
  needs: ['pods'],
  find: onCluster(({ pods }) => pods.length === 0 && { evidence: ['none'] }),
});
const using = defineRule({
  ...TEXTS,
  uses: ['pods'],
  find: onCluster(({ pods, vip }) => ({ evidence: [...pods.map(({ name }) => name), ...(vip ? [] : ['no VIP'])] })),
});
const podsUnread = cluster({ unreadFacts: { pods: 'answered 500' } });

function judged(rules: readonly Rule[], ...changes: readonly Change[]) {
  const evidence = evidenceWith(...changes);

  return resultsOf({ evidence, causes: diagnose(evidence, rules) }, rules);
}

test.each([
  ['needs a fact that was read', needing, [pod('a/b', 'Error')], ['good'], 'good'],
  ['needs an unread fact', needing, [podsUnread], ['unknown'], 'unknown'],
  ['only warns, and needs an unread fact', { ...needing, severity: 'warning' }, [podsUnread], ['unknown'], 'good'],
  ['only warns, and fires', { ...needing, severity: 'warning' }, [], ['warning'], 'good'],
  ['uses an unread fact, and finds nothing', using, [podsUnread], ['unknown'], 'unknown'],
  ['uses an unread fact, and fires', using, [podsUnread, cluster({ vip: undefined })], ['failed', 'unknown'], 'failed'],
] as const)('a rule that %s', (...[, rule, changes, states, overall]) => {
  const results = judged([rule], ...changes);

  expect(results.map(({ state }) => state)).toEqual(states);
  expect(overallState(results)).toBe(overall);
});

test('a rule sees no fact that it has not declared', () => {
  const seen: string[] = [];
  const rule: Rule = { ...TEXTS, find: onCluster((evidence) => void seen.push(...Object.keys(evidence))) };

  judged([rule], cluster({ missingObjects: [] }));

  expect(seen).toContain('nodes');
  expect(seen.filter((key) => ['kubernetes', 'pods', 'missingObjects'].includes(key))).toEqual([]);
});

test('a check that could not read Kubernetes is unknown, and no cause', () => {
  const check = { name: 'storage', title: 'volumes', stage: 'ready', state: 'failed', message: 'answered 500' };

  const results = judged(RULES, cluster({ conditions: [{ ...check, evidence: [], isUnread: true }] }));

  expect(overallState(results)).toBe('unknown');
  expect(failedReadsOf(results)).toMatchObject([{ notChecked: ['storage'], isAdvisory: false }]);
});

test('a control plane whose etcd reports no size leaves only the rule on that size unknown', () => {
  const unknown = judged(RULES, node({ etcd: undefined }, 'cp-2')).filter(({ state }) => state === 'unknown');

  expect(unknown).toMatchObject([{ id: 'etcd-nearly-full', node: 'cp-2' }]);
});

test('no rule needs Secrets, since a report stores the objects of a needed kind', () => {
  const needs = RULES.flatMap(({ needs: required = [], uses = [] }) => [...required, ...uses]);

  expect(needs.filter((need) => typeof need !== 'string' && need.plural === 'secrets')).toEqual([]);
});

test('the failed reads and the budgets in a report of 0.9 keep their meaning', () => {
  const report = JSON.parse(readFileSync('test/fixtures/doctor/node-cordoned.json', 'utf8'));
  kube({ tightBudgets: ['db/one'], workloads: [] })(report);
  report.unread.push('Kubernetes: daemonsets: answered 500');

  const evidence = upgradeEvidence(report);
  const results = resultsOf({ evidence, causes: diagnose(evidence) });

  expect(results.find(({ id }) => id === 'cni-missing')).toMatchObject({ state: 'unknown', why: 'answered 500' });
  expect(diagnose(evidence).find(({ rule }) => rule === 'drain-blocked')?.evidence).toEqual([
    'db/one allows 0 disruptions',
  ]);
});
