import { expect, test } from 'vitest';
import { isRefusedIn } from './refused-config.ts';

const IMAGE = 'registry.k8s.io/kube-apiserver';
const refused = { flag: 'old', image: `${IMAGE}:v1.35.0` };
const CRASH = { kind: 'crash', service: 'kube-apiserver', message: '', hint: '', refused } as const;
const config = (flag: string, version = 'v1.35.0', part = 'apiServer'): string =>
  `cluster: { ${part}: { image: "${IMAGE}:${version}", extraArgs: { ${flag}: "1" } } }`;

test.each([
  ['the node and the file have the argument', [config('old'), config('old')], true],
  [
    'a Talos 1.14 document has the argument',
    ['{ apiVersion: v1alpha1, kind: KubeAPIServerConfig, extraArgs: { old: "1" } }'],
    true,
  ],
  ['the file corrects the argument', [config('old'), config('new')], false],
  ['the node has the correction already', [config('new')], false],
  ['the node reverts to a version with the argument', [config('old', 'v1.34.3')], false],
  ['only another component has the argument', [config('old', 'v1.35.0', 'scheduler')], false],
])('the configs decide whether a crash is still current: %s', (_, configs, isCurrent) => {
  expect(isRefusedIn(configs, CRASH)).toBe(isCurrent);
});
