/** A config is never withheld merely to wait for the Kubernetes API, and a setting that is known to be fatal is not sent. */
import { describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { once } from '../../../../src/base/once.ts';
import { fileOf } from '../../../support/cluster-shape.ts';
import { broughtUp, edited } from '../../../support/edited-cluster.ts';
import { operatorWorld, type WorldOptions } from '../../../support/example-world.ts';

const PLAIN = fileOf({ controlPlanes: 1, workers: 1, talos: 'v1.14.1' });
const running = once(() => broughtUp(PLAIN));

function fileWith(node: string, patches: readonly object[], more: object = {}): string {
  const file = { ...parse(PLAIN), ...more };
  file.nodes[node].patches = patches;

  return stringify(file);
}

const kubelet = (fields: object) => ({ machine: { kubelet: fields } });
const MAX_PODS = kubelet({ extraConfig: { maxPods: 200 } });
const ENVIRONMENT = { machine: { env: { SITE: 'attic' } } };
const SEARCH_DOMAIN = { machine: { network: { searchDomains: ['lab.test'] } } };

describe('while only the Kubernetes API is down', () => {
  async function planFor(node: string, patch: object, options: WorldOptions = {}) {
    const world = await edited(fileWith(node, [patch]), { isWithoutKubernetes: true, ...options }, running);
    const { plan } = await world.plan();

    return {
      sent: plan.steps.filter(({ impact }) => impact !== 'none').map(({ id }) => id),
      waits: plan.differences.map(({ why }) => why),
    };
  }

  test.each([
    ['cp-1', MAX_PODS, [], 'change-config/cp-1'],
    ['w-1', MAX_PODS, [], 'change-config/w-1'],
    ['w-1', SEARCH_DOMAIN, [], 'change-network/w-1'],
    ['cp-1', SEARCH_DOMAIN, ['interrupt:cp-1'], 'change-network/cp-1'],
    ['cp-1', ENVIRONMENT, ['reboot:cp-1'], 'reboot-for-config/cp-1'],
  ])('%s gets %j with the consents %j', async (node, patch, confirmed, step) => {
    const { sent, waits } = await planFor(node, patch, { confirmed });

    expect(sent).toContain(step);
    expect(waits).toEqual([]);
  });

  test.each([
    ['cp-1', ENVIRONMENT, [], /--confirm reboot:cp-1/],
    ['w-1', ENVIRONMENT, ['reboot:w-1'], /the Kubernetes API/],
  ])('%s waits with %j, and the plan names the guard', async (node, patch, confirmed, reason) => {
    const { sent, waits } = await planFor(node, patch, { confirmed });

    expect(sent.filter((id) => /^(change|reboot)-/.test(id))).toEqual([]);
    expect(waits).toEqual([expect.stringMatching(reason)]);
  });
});

describe.each([
  ['api-server-access', 'cp-1', { apiVersion: 'v1alpha1', kind: 'KubeAuthenticationConfig', $patch: 'delete' }],
  ['no-address-selected', 'w-1', kubelet({ nodeIP: { validSubnets: ['192.168.42.0/24'] } })],
  ['feature-gate-unknown', 'w-1', kubelet({ extraConfig: { featureGates: { NoSuchGate: true } } })],
])('the warning %s', (rule, node, patch) => {
  const accept = [{ rule, reason: 'tried before' }];

  test('stops the run that would send its setting', async () => {
    const world = await edited(fileWith(node, [patch]), {}, running);
    const before = world.changes();

    const result = await world.apply();

    expect(result, result.message).toMatchObject({ exit: 4, hint: expect.stringContaining(`rule: ${rule}`) });
    expect(world.changes()).toEqual(before);
  });

  test('stops nothing if it is accepted, or once the node has the setting', async () => {
    const accepted = await edited(fileWith(node, [patch], { accept }), {}, running);
    expect((await accepted.apply()).exit).not.toBe(4);

    const label = { machine: { nodeLabels: { site: 'attic' } } };
    const later = await operatorWorld(fileWith(node, [patch, label]), { inside: accepted });
    const { plan } = await later.plan();

    expect(plan.findings.filter(({ stops }) => stops !== undefined)).toEqual([]);
    expect(plan.steps.map(({ id }) => id)).toContain(`change-config/${node}`);
  });
});

test.each([
  ['10.43.0.10', true],
  ['10.96.0.53', false],
  ['169.254.20.10', false],
])('a plan with the clusterDNS %s warns: %s', async (address, warns) => {
  const world = await edited(fileWith('w-1', [kubelet({ clusterDNS: [address] })]), {}, running);

  const { plan } = await world.plan();

  expect(plan.findings.some(({ rule }) => rule === 'cluster-dns-outside')).toBe(warns);
  expect(plan.steps).not.toEqual([]);
});
