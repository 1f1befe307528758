import { expect, test } from 'vitest';
import { patchConfig } from '../patch/patch.ts';
import { validateConfig } from '../validate/validate.ts';

const OOM = 'apiVersion: v1alpha1\nkind: OOMConfig\nstrictCgroupClassOrdering: true\n';
const FILTER =
  'machine: { type: worker, network: { kubespan: { filters: { excludeAdvertisedNetworks: [10.0.0.0/8] } } } }\n';
const LIST = 'cluster: { apiServer: { extraArgs: { v: ["1", "2"] } } }\n';

const BOND =
  'apiVersion: v1alpha1\nkind: BondConfig\nname: bond0\nlinks: [eth0]\nbondMode: active-backup\nfailOverMac: active\n';

function loads(text: string, talos: string): boolean {
  return validateConfig(text, { talos, mode: 'metal' }).load.length === 0;
}

test.each([
  [OOM, ['v1.12.8', 'v1.13.3'], ['v1.12.9', 'v1.13.4', 'v1.14.0', '1.12', '1.13']],
  [BOND, ['v1.12.1'], ['v1.12.2', 'v1.13.0', '1.12']],
  [BOND.replace('active\n', '1\n'), [], ['v1.12.1', 'v1.12.2']],
  [FILTER, ['v1.12.3'], ['v1.12.4', 'v1.13.0']],
  [LIST, ['v1.12.11', 'v1.13.5'], ['v1.13.6', 'v1.14.0', '1.13']],
])('%j does not load before the patch release that introduced it', (text, older, newer) => {
  expect(older.filter((talos) => loads(text, talos))).toEqual([]);
  expect(newer.filter((talos) => !loads(text, talos))).toEqual([]);
});

test("a config patch is read by the rules of the node's exact Talos release", () => {
  const patched = (talos: string) => patchConfig('version: v1alpha1\nmachine: {}\n', [LIST], talos).text;

  expect(patched('v1.13.9')).toContain('- "2"');
  expect(() => patched('v1.13.5')).toThrow(/a single string in this patch release/);
});

test.each([
  'd_qos_memory_full_total[System] > 1.0',
  'multiply_qos_vectors(qos_memory_full_avg10, {System: 1.0}) > 5.0',
])('the QoS variables in OOMConfig need Talos 1.12.2: %s', (expression) => {
  const text = `apiVersion: v1alpha1\nkind: OOMConfig\ntriggerExpression: "${expression}"\n`;
  const errors = (talos: string) => validateConfig(text, { talos, mode: 'metal' }).errors.map(({ message }) => message);

  expect(errors('v1.12.1')).toEqual([expect.stringContaining('from 1.12.2 on')]);
  expect(errors('v1.12.2')).toEqual([]);
});

test('802.3ad bonds without delays get warnings from 1.12.3 on', () => {
  const text = 'apiVersion: v1alpha1\nkind: BondConfig\nname: bond0\nlinks: [eth0]\nbondMode: 802.3ad\n';
  const warnings = (talos: string) => validateConfig(text, { talos, mode: 'metal' }).warnings.length;

  expect([warnings('v1.12.2'), warnings('v1.12.3'), warnings('v1.13.0')]).toEqual([0, 3, 3]);
});
