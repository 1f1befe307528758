import { expect, test } from 'vitest';
import { verdict } from '../../../test/support/checked.ts';

const WARNING = ['warning essential-part-disabled'];

test.each([
  ['controllerManager', 'controllers', '*,tokencleaner,-replicaset', WARNING],
  ['controllerManager', 'controllers', '-statefulset-controller', WARNING],
  ['controllerManager', 'controllers', '*, -root-ca-cert-publisher', WARNING],
  ['controllerManager', 'controllers', '*,deployment,-node-ipam-controller', []],
  ['apiServer', 'disable-admission-plugins', 'PodSecurity,ServiceAccount', WARNING],
  ['apiServer', 'disable-admission-plugins', 'PodSecurity', []],
  ['apiServer', 'runtime-config', 'apps/v1=false', WARNING],
  ['apiServer', 'runtime-config', 'coordination.k8s.io/v1=False', WARNING],
  ['apiServer', 'runtime-config', 'batch/v1=0', WARNING],
  ['apiServer', 'runtime-config', 'api/all=false', WARNING],
  ['apiServer', 'runtime-config', 'api/alpha=false,apps/v1=true', []],
])('%s with %s: %s', async (component, argument, value, expected) => {
  const patch = { cluster: { [component]: { extraArgs: { [argument]: value } } } };

  expect(await verdict(`patches: [${JSON.stringify(patch)}]`)).toEqual(expected);
});
