import { expect, test } from 'vitest';
import { lintWith, rules } from '../../../test/support/linted.ts';

const DELETED = '{ apiVersion: v1alpha1, kind: KubeletConfig, $patch: delete }';
const said = (value: boolean): string => `{ machine: { kubelet: { defaultRuntimeSeccompProfileEnabled: ${value} } } }`;

test.each([
  [[DELETED], true],
  [[DELETED, said(true)], false],
  [[said(false), DELETED], false],
  [['{ apiVersion: v1alpha1, kind: KubeletConfig, extraArgs: { v: "2" } }'], false],
])('the patches %j lose the default seccomp profile: %s', async (patches, isLost) => {
  const found = rules(await lintWith(`patches: [${patches.join(', ')}]\n`));

  expect(found.includes('warning seccomp-default-off')).toBe(isLost);
});
