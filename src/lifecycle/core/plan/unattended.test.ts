import { describe, expect, test } from 'vitest';
import { seen, stepOf } from '../../../../test/support/step-table.ts';
import { bindStep, SUBJECTS } from '../../subjects.ts';
import { kindOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import type { Plan } from './plan.ts';
import { unattendedSubplan, whyNotUnattended, type UnattendedInput } from './unattended.ts';

const WINDOW = { days: [0, 1, 2, 3, 4, 5, 6], from: 0, to: 0, timezone: 'UTC' };

function input(limits: object = { windows: [WINDOW] }): UnattendedInput {
  const nodes = ['cp-1', 'cp-2', 'cp-3'].map((name) => ({ name, role: 'controlplane' }));
  return { cluster: { name: 'home', nodes, limits: { maxUnavailable: 1, ...limits } }, observation: seen() } as never;
}

function step(kind: string, more: Partial<Step> = {}): Step {
  const versions = { fromTalos: 'v1.13.8', talos: 'v1.13.9', from: 'v1.35.0', version: 'v1.36.3' };
  const made = stepOf(kindOf(bindStep({ kind } as Step)), { ...versions, ...more.args });
  return { ...made, impact: 'live', ...more, args: made.args };
}

/** Add a step kind here with care: it will change clusters unattended. */
const ROUTINE =
  `apply-volumes back-up-volumes change-config change-network change-vm change-vm-network clean-annotation disarm-alarm eject-iso finish-move install-addon match-image name-installer pass-gates
  pull-kubernetes resize-vm restart-addon restart-dns restart-kubelet restart-service restore-manifests resume-budget resume-gitops start-workloads sync-manifests try-addon
  uncordon unstage-config upgrade upgrade-kubernetes volume-password write-meta write-node`.split(/\s+/);

describe('among all step kinds', () => {
  const acting = Object.values(SUBJECTS)
    .flat()
    .filter(({ action }) => action !== undefined)
    .map(({ kind }) => kind);
  const allowed = (more: Partial<Step>, limits?: object): string[] =>
    acting.filter((kind) => whyNotUnattended(step(kind, more), input(limits)) === undefined).toSorted();

  test.each([
    ['none', 'always'],
    ['live', 'always'],
    ['restart', 'always'],
    ['network', 'with a window'],
    ['reboot', 'with a window'],
    ['resize', 'with a window'],
    ['upgrade', 'with a window'],
    ['reinstall', 'never'],
    ['destroys', 'never'],
  ] as const)('only routine kinds run unattended, and with the impact %s they run %s', (impact, when) => {
    expect(acting.length).toBeGreaterThan(2 * ROUTINE.length);
    expect(allowed({ impact })).toEqual(when === 'never' ? [] : ROUTINE);
    expect(allowed({ impact }, {})).toEqual(when === 'always' ? ROUTINE : []);
  });

  test('none runs unattended as part of a cluster teardown', () => {
    expect(allowed({ args: { givesUpQuorum: true } })).toEqual([]);
  });
});

test.each([
  ['bootstrap-etcd', {}, 'it bootstraps etcd'],
  ['apply-config', {}, 'it never runs unattended'],
  ['apply-config', { impact: 'reinstall' }, 'it installs Talos'],
  ['upgrade', { impact: 'upgrade', args: { talos: 'v1.13.7' } }, 'it is a downgrade'],
  ['upgrade', { impact: 'upgrade', args: { isAfterBoot: true } }, 'it is part of an install'],
  ['upgrade-kubernetes', { args: { version: 'v1.34.0' } }, 'it is a downgrade'],
] as const)('%s with %j is left to a person, since %s', (kind, more, why) => {
  expect(whyNotUnattended(step(kind, more), input())).toBe(why);
});

test('the window of a wave allows only the nodes of that wave', () => {
  const limits = input({ waves: [{ nodes: ['cp-2'], windows: [WINDOW] }] });

  expect(whyNotUnattended(step('upgrade', { impact: 'upgrade', node: 'cp-2' }), limits)).toBeUndefined();
  expect(whyNotUnattended(step('upgrade', { impact: 'upgrade' }), limits)).toContain('no maintenance window');
});

describe('an unattended plan', () => {
  const cut = (steps: Step[], more: Partial<Plan> = {}) => {
    const part = unattendedSubplan({ steps, differences: [], findings: [], ...more } as Plan, input());
    return {
      runs: part.steps.map(({ id }) => id),
      left: part.left?.map((one) => [one.step.id, one.to, ...one.confirm]),
    };
  };

  test('skips the dependents of a skipped step, except for a non-disruptive change', () => {
    const waitsFor = ['bootstrap-etcd/cp-1'];

    expect(
      cut([step('bootstrap-etcd'), step('sync-manifests', { waitsFor }), step('write-node', { waitsFor })]),
    ).toEqual({
      runs: ['write-node/cp-1'],
      left: [
        ['bootstrap-etcd/cp-1', 'person'],
        ['sync-manifests/cp-1', 'person'],
      ],
    });
  });

  test('does not call for the user if a node is merely unreachable', () => {
    expect(cut([step('reach-node'), step('apply-config', { waitsFor: ['reach-node/cp-1'] })])).toEqual({
      runs: [],
      left: [
        ['reach-node/cp-1', 'cluster'],
        ['apply-config/cp-1', 'cluster'],
      ],
    });
  });

  test('keeps only the waits that belong to a change', () => {
    const steps = [
      step('node-ready'),
      step('apply-volumes'),
      step('volume-ready', { waitsFor: ['apply-volumes/cp-1'] }),
    ];

    expect(cut(steps)).toEqual({
      runs: ['apply-volumes/cp-1', 'volume-ready/cp-1'],
      left: [['node-ready/cp-1', 'cluster']],
    });
  });

  test('changes nothing on a node for which it needs a consent', () => {
    const consents = [
      { action: 'erase', subject: 'cp-1/scsi1', node: 'cp-1', loss: 'a disk goes', need: 'required' },
    ] as const;

    expect(cut([step('write-node'), step('write-node', { id: 'other', node: 'cp-2' })], { consents })).toEqual({
      runs: ['other'],
      left: [['write-node/cp-1', 'person', 'erase:cp-1/scsi1']],
    });
  });
});
