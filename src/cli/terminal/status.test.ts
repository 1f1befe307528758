import { expect, test } from 'vitest';
import { createColours } from './colours.ts';
import { factsUnread } from '../../observe/observer/node-facts.ts';
import type { Condition } from '../../health/condition.ts';
import { isHealthy } from '../../health/overall.ts';
import { read } from '../../observe/facts/observation.ts';
import { RUNNING, secure, seen } from '../../../test/support/step-table.ts';
import { renderCondition, renderConditions } from './conditions.ts';
import { renderEvidence, renderStatus } from './status.ts';
import { smallCluster } from '../../../test/support/small-cluster.ts';
import { resultsOf } from '../../health/judge.ts';
import { evidenceWith } from '../../../test/support/doctor-evidence.ts';

const cluster = smallCluster({ controlPlanes: 1, workers: 1 });

test('identical evidence from several nodes is merged into one line', () => {
  expect(
    renderEvidence(
      [
        'cp-1: ext-tailscale is Running',
        'w-1: ext-tailscale is Waiting: for cri',
        'w-2: ext-tailscale is Running',
        '3 voters',
      ],
      3,
    ),
  ).toEqual(['cp-1, w-2: ext-tailscale is Running', 'w-1: ext-tailscale is Waiting: for cri', '3 voters']);
});

test('identical evidence from every node is labelled "all nodes"', () => {
  expect(renderEvidence(['a: OK', 'b: OK'], 2)).toEqual(['all nodes: OK']);
});

test('evidence is shown on request, below its condition', () => {
  const colours = createColours(false);
  const conditions = [
    {
      name: 'feature-iscsi',
      title: 'feature iscsi',
      stage: 'parts',
      state: 'succeeded',
      message: '1 of 1 nodes',
      evidence: ['w-1: ext-iscsid is Running'],
    },
  ] as const;
  const observation = { v: 1, at: 0, nodes: [], kubernetes: { kind: 'unread', why: 'not asked' } } as const;

  expect(
    renderStatus({ cluster, causes: [], results: [], observation, conditions, colours, hasEvidence: true }),
  ).toMatch(/✓ feature iscsi: 1 of 1 nodes\n    w-1: ext-iscsid is Running$/);
});

test('passed conditions are counted, dependent conditions share a line, and each failure gets its own line', () => {
  const colours = createColours(false);
  const condition = (name: string, state: Condition['state'], message = 'fine'): Condition => {
    return { name, title: name, stage: 'ready', state, message, evidence: [] };
  };

  expect(
    renderConditions(
      [
        condition('a', 'succeeded'),
        condition('b', 'skipped'),
        condition('c', 'failed', 'w-1: no answer'),
        condition('d', 'succeeded'),
        { ...condition('e', 'running', 'comes after: c'), isNotChecked: true },
        { ...condition('f', 'running', 'comes after: c'), isNotChecked: true },
      ],
      colours,
    ),
  ).toEqual(['✗ c: w-1: no answer', '● 2 checks cannot run until that is fixed', '✓ 2 checks passed']);
});

test('facts that could not be read are shown as "unread"', () => {
  const node = {
    node: 'cp-1',
    reached: { kind: 'secure', address: '10.0.4.101' },
    facts: factsUnread('no answer within 5 s'),
  } as const;
  const observation = { v: 1, at: 0, nodes: [node], kubernetes: { kind: 'unread', why: 'not asked' } } as const;

  expect(
    renderStatus({ cluster, causes: [], results: [], observation, conditions: [], colours: createColours(false) }),
  ).toMatch(/cp-1 +control plane +unread +unread +- +unread +10\.0\.4\.101 +unread/);
});

test.each([
  ['warning', undefined, 'healthy'],
  ['error', undefined, 'degraded'],
  ['error', 'status', 'degraded'],
] as const)('a %s that fails %s is %s: the verdict, the marks and the exit code agree', (severity, fails, word) => {
  const cause = { rule: 'api-server-down', nodes: [], message: '', summary: 'It is down.', why: '', remedy: '' };
  const causes = [{ ...cause, severity, ...(fails && { fails }), evidence: [], consequences: [] }];
  const node = secure('cp-1', RUNNING, { kubernetesNode: read({ ready: true }, 'test') } as never);
  const view = {
    cluster,
    observation: seen(node),
    conditions: [],
    causes,
    results: resultsOf({ evidence: evidenceWith(), causes }),
  };

  const screen = renderStatus({ ...view, colours: createColours(false) });

  expect(screen).toContain(`: ${word}, `);
  expect([screen.includes('✗'), !isHealthy(view)]).toEqual([word === 'degraded', word === 'degraded']);
});

test.each([
  ['succeeded', '✓ no node is low on disk: seen'],
  ['failed', '✗ disk pressure: seen'],
  ['waiting', '! disk pressure: seen'],
] as const)('a check in the state %s does not read as its opposite', (state, line) => {
  const check: Condition = {
    name: 'disk-pressure',
    title: 'no node is low on disk',
    stage: 'ready',
    state,
    message: 'seen',
    evidence: [],
  };

  expect(renderCondition(check, createColours(false))).toBe(line);
});
