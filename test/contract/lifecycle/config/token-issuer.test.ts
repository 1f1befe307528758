/** A new endpoint leaves the tokens of running pods valid. */
import { expect, test } from 'vitest';
import { acceptingToken, homeLab } from '../../../support/home-lab.ts';

const FIRST = 'https://10.0.4.11:6443';
const VIP = 'https://10.0.4.100:6443';
const CONVERGED = { exit: 0, plan: { steps: [], differences: [] } };
const confirmed = ['interrupt:cp-1'];

test.each(['v1.11.6', 'v1.14.1'])(
  'on Talos %s, one node grows to three with a VIP, and all accept the old tokens',
  async (talos) => {
    const inside = await homeLab({ talos });
    await (await homeLab({ talos, planes: 1 }, { inside })).apply();
    const grown = await homeLab({ talos }, { inside });

    const { plan } = await grown.plan();
    const result = await grown.apply();

    expect(plan.steps.map(({ id }) => id)).toContain('probe-pods/before');
    expect(plan.findings.map(({ rule }) => rule)).not.toContain('issuer-changes');
    expect(result, result.message).toMatchObject(CONVERGED);
    expect(acceptingToken(grown, FIRST)).toEqual(['cp-1', 'cp-2', 'cp-3']);
    expect((await (await homeLab({ talos }, { inside, prunes: true })).plan()).plan).toMatchObject(CONVERGED.plan);
  },
);

test('the issuer survives an upgrade and the rewrite for Talos 1.14, and changes with a warning if a patch asks for that', async () => {
  const inside = await homeLab({ planes: 1 });
  await inside.apply();
  const options = { inside, confirmed: [...confirmed, 'reboot:cp-1'] };
  const newer = { planes: 1, hasVip: true, talos: 'v1.14.1' };
  const document = { apiVersion: 'v1alpha1', kind: 'KubeSchedulerConfig', extraArgs: { v: '2' } };

  for (const edit of [{ planes: 1, hasVip: true }, newer, { ...newer, patches: [document] }]) {
    const result = await (await homeLab(edit, options)).apply();
    expect([result.exit, acceptingToken(inside, FIRST)], result.message).toEqual([0, ['cp-1']]);
  }

  const issuer = { apiVersion: 'v1alpha1', kind: 'KubeServiceAccountConfig', issuer: { issuerURL: VIP } };
  const patched = await homeLab({ ...newer, patches: [document, issuer] }, options);

  const { plan } = await patched.plan();
  await patched.apply();

  expect(plan.findings.map(({ rule }) => rule)).toContain('issuer-changes');
  expect([acceptingToken(inside, FIRST), acceptingToken(inside, VIP)]).toEqual([[], ['cp-1']]);
});

test('a cluster with an issuer of its own keeps its audience', async () => {
  const patches = [
    { cluster: { apiServer: { extraArgs: { 'service-account-issuer': 'https://id.example' } } } },
    { machine: { nodeAnnotations: { note: 'issuerURL' } } },
  ];
  const inside = await homeLab({ planes: 1, patches });
  await inside.apply();

  const result = await (await homeLab({ planes: 1, hasVip: true, patches }, { inside, confirmed })).apply();

  expect(result, result.message).toMatchObject(CONVERGED);
  expect(acceptingToken(inside, 'https://id.example', FIRST)).toEqual(['cp-1']);
});
