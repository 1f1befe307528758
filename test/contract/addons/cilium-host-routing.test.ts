/** When Ichor adds `bpf.hostLegacyRouting` to Cilium's values, and that a running release keeps it. */
import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { recipesOf, recipeText } from '../../../src/addons/recipes.ts';
import { once } from '../../../src/base/once.ts';
import { readHelmHistory } from '../../../src/kubernetes/helm-releases.ts';
import { withEffectiveNetwork } from '../../../src/render/configured.ts';
import { loadSound } from '../../support/cluster-file.ts';
import { fileOf } from '../../support/cluster-shape.ts';
import { broughtUp } from '../../support/edited-cluster.ts';
import { operatorWorld, valueAt, type OperatorWorld, type WorldOptions } from '../../support/example-world.ts';

const { signal } = new AbortController();
const NO_FORWARDING = 'patches: [{ machine: { features: { hostDNS: { forwardKubeDNSToHost: false } } } }]\n';
const MASQUERADE = 'bpf: { masquerade: true }';
const BBR = `${MASQUERADE}, bandwidthManager: { enabled: true, bbr: true }`;

const file = (values: string, workers = 0): string =>
  fileOf({ controlPlanes: 1, workers, network: { kubeProxy: false } }).replace(
    'network:\n',
    `$&  cni: { cilium: { values: { ${values} } } }\n`,
  );
const open = (text: string, options: WorldOptions = {}) =>
  operatorWorld(text, { ...options, hasEffectiveNetwork: true });
const forwarding = once(() => broughtUp(file(MASQUERADE)));

async function recipeOf(text: string) {
  const [recipe] = recipesOf(withEffectiveNetwork(await loadSound(text)));
  if (recipe === undefined) throw new Error('the file has no CNI');
  return recipe;
}

/** Applies the file, and returns the value in the release. */
async function applied(world: OperatorWorld): Promise<unknown> {
  const result = await world.apply();
  expect(result.exit, result.message).toBe(0);
  expect((await world.plan()).plan.steps).toEqual([]);

  const history = await world.withKubernetes(({ objects }) =>
    readHelmHistory(objects, { name: 'cilium', namespace: 'kube-system' }, { signal }),
  );
  return valueAt(history.at(-1)?.values, 'bpf', 'hostLegacyRouting');
}

test.each([
  ['eBPF masquerading', true, file(MASQUERADE)],
  ['BBR without its manager', true, file(`${MASQUERADE}, bandwidthManager: { bbr: true }`)],
  ['veth', true, file('bpf: { masquerade: true, datapathMode: veth }')],
  ['forwarding only on a worker', true, file(MASQUERADE, 1).replace('role: controlplane\n', `$&    ${NO_FORWARDING}`)],
  ['no forwarding', undefined, file(MASQUERADE, 1) + NO_FORWARDING],
  ['BBR', undefined, file(BBR)],
  ['BIG TCP for IPv4', undefined, file(`${MASQUERADE}, enableIPv4BIGTCP: true`)],
  ['BIG TCP for IPv6', undefined, file(`${MASQUERADE}, enableIPv6BIGTCP: true`)],
  ['netkit', undefined, file('bpf: { masquerade: true, datapathMode: netkit }')],
  ['netkit-l2', undefined, file('bpf: { masquerade: true, datapathMode: netkit-l2 }')],
])('with %s, the value is %s', async (_, expected, text) => {
  const { source, sourceFor } = await recipeOf(text);

  for (const one of [source, sourceFor?.('1.20.0')])
    expect(valueAt(one, 'values', 'bpf', 'hostLegacyRouting')).toBe(expected);
});

test('a new cluster with BBR comes up', async () => {
  expect(await applied(await open(file(BBR) + NO_FORWARDING))).toBeUndefined();
});

test('a release keeps the value without forwarding, also in an update, until BBR excludes it', async () => {
  const inside = (await forwarding())();
  const edited = (values: string) => open(file(values) + NO_FORWARDING, { inside });
  const same = await edited(MASQUERADE);

  expect((await same.plan()).plan.steps.map(({ id }) => id)).not.toContain('install-addon/cni');
  expect(await applied(same)).toBe(true);
  expect(await applied(await edited(`${MASQUERADE}, MTU: 1400`))).toBe(true);
  expect(await applied(await edited(BBR))).toBeUndefined();
});

test('a release gets the value when forwarding is turned on', async () => {
  const inside = await open(file(MASQUERADE) + NO_FORWARDING);

  expect(await applied(inside)).toBeUndefined();
  expect(await applied(await open(file(MASQUERADE), { inside }))).toBe(true);
});

test('the recorded digests are those of Ichor 0.4.0', async () => {
  const files = [MASQUERADE, BBR.replace('masquerade', 'hostLegacyRouting: false, $&')].map((one) => file(one));
  const texts = await Promise.all(files.map(async (text) => recipeText(await recipeOf(text + NO_FORWARDING))));

  expect(texts.map((text) => createHash('sha256').update(text).digest('hex').slice(0, 12))).toMatchInlineSnapshot(`
    [
      "6b817d41d555",
      "85d835491ab5",
    ]
  `);
});
