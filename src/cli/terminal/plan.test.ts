import { expect, test } from 'vitest';
import { createColours } from './colours.ts';
import { smallCluster } from '../../../test/support/small-cluster.ts';
import { nodeNames } from '../../base/node-names.ts';
import { applyConfig } from '../../lifecycle/bring-up/steps/apply-config.ts';
import type { Plan } from '../../lifecycle/core/plan/plan.ts';
import { withoutNodeName } from '../../lifecycle/core/step/outcome.ts';
import type { Step, StepArguments } from '../../lifecycle/core/step/step.ts';
import { bindStep } from '../../lifecycle/subjects.ts';
import type { RuleId } from '../../reference/rules/rules.ts';
import { renderPlan } from './plan.ts';
import { renderSuggestedCommand } from './line-to-copy.ts';

function render(plan: Plan, isVerbose = false): string {
  const observation = { v: 1, at: 0, nodes: [], kubernetes: { kind: 'unread', why: 'not asked' } } as const;
  const cluster = smallCluster({ controlPlanes: 1, workers: 1 });
  return renderPlan({ plan, cluster, observation, isVerbose, colours: createColours(false) });
}

const DISK = '/dev/nvme0n1: WD Black, serial 2TB1, 2000.4 GB (1863.0 GiB); holds ntfs';

function applyStep(args: StepArguments): Step {
  return bindStep({
    v: 1,
    id: 'apply-config/cp-1',
    kind: applyConfig.kind,
    node: 'cp-1',
    args,
    reason: { fact: 'it is in maintenance' },
    impact: 'reinstall',
    preconditions: [],
    facts: [],
    waitsFor: [],
    waitingFor: 'cp-1 to leave maintenance',
    estimateMs: 5_000,
  });
}

function rendered(args: StepArguments): string {
  const plan = {
    v: 1,
    cluster: 'home',
    specDigest: '',
    limitsDigest: '',
    createdAt: 0,
    differences: [],
    findings: [],
  } as const;
  const steps = [applyStep(args)];

  return render({ ...plan, steps, estimateMs: 5_000 }, true);
}

test('the disk that Talos will be installed on is shown under the steps, with its content', () => {
  expect(rendered({ disk: DISK })).toContain(`Talos will be installed on\n  cp-1: ${DISK}\n\n1 step,`);
  expect(rendered({})).not.toContain('Talos will be installed on');
});

test('an empty plan is reported as a success only if no node was left out or unread', () => {
  const empty = {
    v: 1,
    cluster: 'home',
    specDigest: '',
    limitsDigest: '',
    createdAt: 0,
    steps: [],
    differences: [],
    estimateMs: 0,
  } as const;
  const about = (severity: 'error' | 'warning', rule: RuleId) => [{ severity, rule, message: '…', node: 'cp-1' }];
  const text = (findings: Plan['findings']) => render({ ...empty, findings });

  expect(text([])).toBe('Nothing to do: every node matches the file.');
  // The errors are printed on their own, and say it all.
  expect(text(about('error', 'foreign-node'))).toBe('');
  expect(text([{ severity: 'error', rule: 'node-unnamed', message: '…' }])).toBe('');
  expect(text(about('warning', 'config-unread'))).toContain('the config of cp-1 could not be read');
});

test('settings that predate the file are listed below an empty plan, once for all nodes that share them', () => {
  const differences = [
    { document: 'v1alpha1', path: 'machine.sysctls.a', change: 'removed', from: '1', wasFound: true },
    { document: 'v1alpha1', path: 'cluster.network.podSubnets[0]', change: 'added', isDefault: true, wasFound: true },
  ] as const;
  const plan = {
    v: 1,
    cluster: 'home',
    specDigest: '',
    limitsDigest: '',
    createdAt: 0,
    steps: [],
    findings: [],
    estimateMs: 0,
    differences: ['cp-1', 'w-1'].map((node) => ({ node, differences, why: 'it was there', wasFound: true as const })),
  } as const;

  expect(render(plan).split('\n')).toEqual([
    'Nothing to do: every node matches the file.',
    '',
    expect.stringMatching(/^The nodes have settings that are not in the file.*`ichor apply --prune`/),
    'cp-1 w-1:',
    '  v1alpha1 machine.sysctls.a: 1',
    '  without v1alpha1 cluster.network.podSubnets[0]',
  ]);
});

test.each([
  ['reboot w-1', 'reboot'],
  ['defragment etcd on w-1', 'defragment etcd'],
  ['power off w-1, without a drain', 'power off, without a drain'],
  ['wait until w-1 is Ready', 'wait until the node is Ready'],
  ['remove the etcd member w-1', 'remove the etcd member w-1'],
  ['delete the Node w-1', 'delete the Node w-1'],
  ['rename old to w-1, with a reboot', 'rename old to w-1, with a reboot'],
  ['move the VIP to w-10', 'move the VIP to w-10'],
])('the default outcome of "%s" omits the node name where possible', (text, phrase) => {
  expect(withoutNodeName(text, 'w-1')).toBe(phrase);
});

test.each([
  ['cp-2 cp-3 cp-1', 'cp-2 cp-3 cp-1'],
  ['controlplane1 controlplane2 controlplane3', 'controlplane[1-3]'],
  ['w-01 w-02 w-03 w-05 w-09 w-10 nas', 'w-[01-03,05,09-10] nas'],
  ['atlas bronze crete delos europa falcon gaia', 'atlas bronze crete and 4 more'],
])('the node list %s is formatted compactly', (names, text) => {
  expect(nodeNames(names.split(' '))).toBe(text);
});

const EMPTY = {
  v: 1,
  cluster: 'home',
  specDigest: '',
  limitsDigest: '',
  createdAt: 0,
  differences: [],
  findings: [],
  estimateMs: 0,
} as const;

test('a plan that only waits for a node says why it has no duration', () => {
  const step = bindStep({
    ...structuredClone(applyStep({})),
    id: 'reach-node/cp-1',
    kind: 'reach-node',
    impact: 'none',
    args: { isOpenEnded: true },
  });

  expect(render({ ...EMPTY, steps: [step] })).toContain('No time estimate, because the run waits for cp-1 to answer.');
});

test('a dry run suggests no command that a PodDisruptionBudget would stop', () => {
  const findings = [{ severity: 'warning', rule: 'drain-budget', message: 'no eviction', holdsRun: true }] as const;

  expect(renderSuggestedCommand(['reboot', 'w-1'], { ...EMPTY, steps: [applyStep({})], findings })).toBeUndefined();
});

test.each(['etcd-no-way-back', 'config-no-way-back'] as const)('a dry run with %s ends with the safe way', (rule) => {
  const loss = 'cp-1 does not start';
  const plan: Plan = {
    ...EMPTY,
    steps: [applyStep({})],
    findings: [{ severity: 'warning', rule, message: loss }],
    consents: [{ action: 'downgrade', subject: 'cp-1/etcd', need: 'required', loss, hint: 'Move the data back.' }],
  };

  expect(renderSuggestedCommand(['rollback', 'cp-1'], plan)).toBe(
    'This plan may leave the node broken.\nMove the data back.',
  );
});
