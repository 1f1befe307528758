import { expect, test } from 'vitest';
import { lint, rules } from '../../../test/support/linted.ts';

const DELETED = '{ apiVersion: v1alpha1, kind: KubeletConfig, $patch: delete }';
const seccomp = (value: boolean) => `{ machine: { kubelet: { defaultRuntimeSeccompProfileEnabled: ${value} } } }`;
const FOLDER = '{ machine: { kubelet: { disableManifestsDirectory: false } } }';

test.each([
  ['v1.14.1', [DELETED], ['warning seccomp-default-off']],
  ['v1.14.1', [DELETED, seccomp(true)], []],
  ['v1.14.1', [seccomp(false), DELETED, FOLDER], []],
  ['v1.14.1', ['{ apiVersion: v1alpha1, kind: KubeletConfig, extraArgs: { v: "2" } }'], []],
  [
    'v1.14.1',
    ['{ apiVersion: v1alpha1, kind: KubeletConfig, extraArgs: { v: "2" } }', DELETED],
    ['warning kubelet-config-deleted'],
  ],
  ['v1.14.1', [FOLDER], ['warning manifests-folder-off']],
  ['v1.13.9', [FOLDER], []],
])('on Talos %s the patches %j give %j', async (talos, patches, expected) => {
  const found = rules(await lint(['talos: v1.13.9', `talos: ${talos}\npatches: [${patches.join(', ')}]`]));

  expect(found.filter((rule) => /-(off|deleted)$/.test(rule))).toEqual(expected);
});
