/** A reverted edit is not offered as if it were new, and an edit of KubePrism that is certain to be reverted is refused. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { getRecord, RECORDS } from '../../../../src/kubernetes/records.ts';
import { BREAKING_EDITS } from '../../../support/breaking-edits.ts';
import { broughtUp, edited, FILE } from '../../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';

const saved = once(() => broughtUp(FILE));
const { reservation } = BREAKING_EDITS;

function withPatches(...patches: readonly object[]): string {
  return `${FILE}patches: ${JSON.stringify(patches)}\n`;
}

/** What the plan and the status say of a revert. */
async function notesOn(text: string, inside: OperatorWorld): Promise<readonly string[]> {
  const world = await operatorWorld({ text }, { inside });
  const { findings } = (await world.plan()).plan;
  const { causes } = await world.status();

  return [...findings.map(({ message }) => message), ...causes.map(({ summary }) => summary)].filter((note) =>
    note.includes('was reverted'),
  );
}

test('the plan and the status say when and why the pending edit was reverted, until it changes', async () => {
  const world = await edited(withPatches(reservation.patch), {}, saved);
  await world.apply();
  const note = expect.stringMatching(/reverted on \d{4}-\d\d-\d\d at \d\d:\d\d UTC .*kubelet/);
  const unrelated = { machine: { sysctls: { 'vm.max_map_count': '262144' } } };
  const corrected = withPatches(reservation.patch).replace('512MB', '512Mi');

  expect(await notesOn(withPatches(reservation.patch, unrelated), world)).toEqual([note, note]);
  expect(await notesOn(corrected, world)).toEqual([]);
  expect(await notesOn(withPatches(unrelated), world)).toEqual([]);

  expect(await (await operatorWorld({ text: corrected }, { inside: world })).apply()).toMatchObject({ exit: 0 });
  expect(await world.withKubernetes(({ objects }) => getRecord(objects, RECORDS.reverts))).toBeUndefined();
});

const OFF = { enabled: false };

test.each([
  ['variables', '127.0.0.1:7445', OFF, true],
  ['variables', 'localhost:7445', { port: 7446 }, true],
  ['a kubeconfig', '127.0.0.1:7445', OFF, true],
  ['variables', 'localhost:7446', { port: 7446 }, false],
  ['a kubeconfig', '10.0.4.101:6443', OFF, false],
])(
  'with an agent whose %s say %s, the KubePrism edit %j is refused: %s',
  async (form, address, kubePrism, isRefused) => {
    const world = await edited(withPatches({ machine: { features: { kubePrism } } }), {}, saved);
    const [host, port] = address.split(':');
    const env = [
      { name: 'KUBERNETES_SERVICE_HOST', value: host },
      { name: 'KUBERNETES_SERVICE_PORT', value: port },
    ];
    const metadata = { name: 'agent', namespace: 'kube-system' };
    const labels = { app: 'agent' };
    const pod = {
      containers: [{ name: 'agent', image: 'agent:1', env: form === 'variables' ? env : [] }],
      volumes: form === 'variables' ? [] : [{ name: 'config', configMap: { name: 'agent' } }],
    };
    const spec = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod } };
    const objects = {
      configmaps: { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { kubeconfig: `server: https://${address}` } },
      daemonsets: { apiVersion: 'apps/v1', kind: 'DaemonSet', metadata, spec },
    };

    for (const [plural, object] of Object.entries(objects))
      await world.withKubernetes((session) =>
        session.objects.apply({ apiVersion: object.apiVersion, plural, ...metadata }, object, {
          manager: 'kubectl',
          force: true,
        }),
      );

    const { steps, findings } = (await world.plan()).plan;

    expect(steps.length === 0).toBe(isRefused);
    expect(findings.some(({ message }) => message.includes('would cut agent'))).toBe(isRefused);
  },
);
