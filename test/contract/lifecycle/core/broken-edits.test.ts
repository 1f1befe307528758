/** A broken edit neither stays nor spreads, even beside a sync of Talos's manifests or after a run that was killed. */
import { describe, expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { readFailedTests } from '../../../../src/health/pod-probe/failure-record.ts';
import { removeRecord, RECORDS } from '../../../../src/kubernetes/records.ts';
import type { RunEvent } from '../../../../src/lifecycle/core/index.ts';
import { readActiveMachineConfig } from '../../../../src/talos-api/resources/machine-config.ts';
import { BREAKING_EDITS, SILENT_EDITS } from '../../../support/breaking-edits.ts';
import { broughtUp, edited, FILE, line } from '../../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';

const THREE = `${FILE.replace('v1.12.11', 'v1.14.1').replace('v1.33.6', 'v1.35.4')}${line('cp-2', 12)}${line('cp-3', 13)}`;
const saved = once(() => broughtUp(THREE));
const ALL = ['cp-1', 'w-1', 'cp-2', 'cp-3'];
const { dnsAddress, reservation } = BREAKING_EDITS;
const HEALTHY = { patch: { machine: { kubelet: { extraConfig: { maxPods: 99 } } } }, mark: 'maxPods: 99' };

function withPatches(text: string, ...patches: readonly object[]): string {
  return `${text}patches: ${JSON.stringify(patches)}\n`;
}

async function nodesWith(world: OperatorWorld, mark: string): Promise<readonly string[]> {
  const found: string[] = [];
  for (const { name } of world.cluster.nodes) {
    const config = await world.ask(name, (session) => readActiveMachineConfig(session, {}));
    if (config?.text.includes(mark) === true) found.push(name);
  }

  return found;
}

function startedSteps({ events }: OperatorWorld, pattern: RegExp): readonly (string | undefined)[] {
  return events.filter(({ kind, step }) => kind === 'step-started' && pattern.test(step ?? '')).map(({ step }) => step);
}

describe('beside a sync of manifests', { timeout: 300_000 }, () => {
  const SYNC = { confirmed: ['sync:manifests', ...ALL.map((node) => `reboot:${node}`)] };
  const MANIFEST_EDITS = {
    'kube-proxy': { cluster: { proxy: { extraArgs: { 'conntrack-min': '262144' } } } },
    'an inline manifest': {
      cluster: {
        inlineManifests: [
          { name: 'conntrack-min', contents: '{apiVersion: v1, kind: Namespace, metadata: {name: a}}' },
        ],
      },
    },
  };

  test.each([
    ['kube-proxy', 'v1.35.4', dnsAddress],
    ['kube-proxy', 'v1.35.5', dnsAddress],
    ['kube-proxy', 'v1.35.4', reservation],
    ['an inline manifest', 'v1.35.4', dnsAddress],
  ] as const)(
    'for %s, with Kubernetes %s, a broken edit stops at one node and is reverted',
    async (id, version, edit) => {
      const text = withPatches(THREE.replace('v1.35.4', version), MANIFEST_EDITS[id], edit.patch);
      const world = await edited(text, SYNC, saved);

      const { exit, message } = await world.apply();

      expect([exit, await nodesWith(world, edit.mark)], message).toEqual([3, []]);
      expect(startedSteps(world, /^(change-config|sync-manifests)/)).toEqual(['change-config/cp-1']);
      expect(await nodesWith(world, 'conntrack-min')).toEqual([]);
    },
  );

  test('an edit of the last worker alone is tested before the manifests too', async () => {
    const text = THREE.replace('w-1: { ', `w-1: { patches: [${JSON.stringify(dnsAddress.patch)}], `);
    const world = await edited(withPatches(text, MANIFEST_EDITS['kube-proxy']), SYNC, saved);

    expect((await world.apply()).exit).toBe(3);

    expect([await nodesWith(world, dnsAddress.mark), await nodesWith(world, 'conntrack-min')]).toEqual([[], []]);
  });

  test.each([
    ['a restart', HEALTHY.patch],
    ['a reboot', { machine: { files: [{ path: '/var/etc/note', op: 'create', permissions: 420, content: 'a' }] } }],
  ])('a working edit that needs %s is applied by the same run', async (_, patch) => {
    const world = await edited(withPatches(THREE, MANIFEST_EDITS['kube-proxy'], patch), SYNC, saved);

    const { exit, message } = await world.apply();

    expect(exit, message).toBe(0);
    expect(startedSteps(world, /^(sync-manifests|probe-pods\/manifests)/)).toEqual([
      'probe-pods/manifests',
      'sync-manifests',
    ]);
    expect((await world.plan()).plan).toMatchObject({ steps: [], differences: [] });
  });
});

describe('after a run that was killed', { timeout: 300_000 }, () => {
  const FAILED_ONCE = /^step-progress probe-pods\/first .*Ichor repeats the test/;
  const SENT = /^step-done change-config\/cp-1/;

  async function killedAt(text: string, moment: RegExp) {
    const kill = new AbortController();
    const onEvent = (event: RunEvent): void => {
      if (moment.test(`${event.kind} ${event.step} ${'message' in event ? event.message : ''}`)) kill.abort();
    };
    const world = await edited(text, { onEvent }, saved);
    const { exit, hint } = await world.apply(kill.signal);
    expect(exit).toBe(130);

    return { world, hint, next: (file = text) => operatorWorld({ text: file }, { inside: world }) };
  }

  test('`status` reports the test that had failed once, and nobody is told to run the same file again', async () => {
    const { hint, next } = await killedAt(withPatches(THREE, dnsAddress.patch), FAILED_ONCE);

    const { causes } = await (await next()).status();

    expect(causes).toContainEqual(expect.objectContaining({ rule: 'pod-test-failed', fails: 'status' }));
    expect(hint).toMatch(/^The failed change may still be on cp-1.*Correct the edit/);
  });

  describe.each([
    ['revert', ''],
    ['stop', 'limits: { onFailure: stop }\n'],
  ])('with onFailure: %s', (_, limits) => {
    test.each([
      ['DNS, before its test', dnsAddress, SENT],
      ['DNS, after a failed try', dnsAddress, FAILED_ONCE],
      ['logs, before its test', SILENT_EDITS.servingCertificate, SENT],
    ])('an edit that breaks %s, reaches no other node until it is undone', async (_name, edit, moment) => {
      const { next } = await killedAt(withPatches(`${THREE}${limits}`, edit.patch), moment);

      for (const world of [await next(), await next()]) {
        const { exit, hint } = await world.apply();

        expect([exit, startedSteps(world, /^change-config/)]).toEqual([3, []]);
        expect(hint).toContain('An earlier run left its edit on cp-1');
      }

      const undone = await next(THREE);
      expect((await undone.apply()).exit).toBe(0);
      expect(await nodesWith(undone, edit.mark)).toEqual([]);
      expect(await undone.withKubernetes(({ objects }) => readFailedTests(objects))).toEqual([]);
    });
  });

  test('the edit is still held back when the baseline has expired', async () => {
    const { world, next } = await killedAt(withPatches(THREE, dnsAddress.patch), FAILED_ONCE);
    await world.withKubernetes(({ objects }) => removeRecord(objects, RECORDS.probeBaseline));
    const later = await next();

    expect([(await later.apply()).exit, startedSteps(later, /^change-config/)]).toEqual([3, []]);
  });

  test.each([
    ['a working edit', [HEALTHY.patch], SENT],
    ['the working part of an edit whose broken part is undone', [HEALTHY.patch, dnsAddress.patch], FAILED_ONCE],
  ])('%s goes on to all nodes', async (_, patches, moment) => {
    const { next } = await killedAt(withPatches(THREE, ...patches), moment);
    const world = await next(withPatches(THREE, HEALTHY.patch));

    const { exit, message } = await world.apply();

    expect([exit, await nodesWith(world, HEALTHY.mark)], message).toEqual([0, ALL]);
  });
});

test('a revert names the new node that got the edit with its first config', async () => {
  const more = `${FILE}${line('w-2', 22)}`;
  const inside = await operatorWorld({ text: more });
  await (await operatorWorld({ text: FILE }, { inside })).apply();

  const text = `${more}patches: ${JSON.stringify([dnsAddress.patch])}\n`;
  const { exit, message, hint } = await (await operatorWorld({ text }, { inside })).apply();

  expect([exit, hint]).toEqual([3, expect.stringContaining('Ichor installed w-2 with the edited config')]);
  expect(`${message} ${hint}`).not.toMatch(/No node has the change|probably not the cause/);
});
