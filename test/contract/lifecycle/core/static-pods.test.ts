/** A kubelet that runs, and refuses the control plane's static pods, is noticed through Talos alone. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { broughtUp, edited, FILE, line } from '../../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';

const PAIR = FILE.replace('v1.12.11', 'v1.14.1').replace('v1.33.6', 'v1.35.4');
const FILES = { pair: PAIR, three: `${PAIR}${line('cp-2', 12)}${line('cp-3', 13)}` };
const SAVED = { pair: once(() => broughtUp(FILES.pair)), three: once(() => broughtUp(FILES.three)) };

async function reservingAllCores(shape: keyof typeof FILES, more = ''): Promise<OperatorWorld> {
  const inside = await edited(FILES[shape], {}, SAVED[shape]);
  const cpu = String(inside.simulation.world().machines['cp-1']?.definition.cores);
  const patch = { machine: { kubelet: { extraConfig: { systemReserved: { cpu } } } } };

  return operatorWorld({ text: `${FILES[shape]}${more}patches: [${JSON.stringify(patch)}]\n` }, { inside });
}

test.each([
  ['pair', 0],
  ['three', 1],
] as const)('on the cluster "%s", the revert brings them back with %i kubelet restarts', async (shape, restarts) => {
  const world = await reservingAllCores(shape);
  const startedAt = world.clock.now();

  const { exit, message, conditions } = await world.apply();

  expect([exit, message]).toEqual([3, expect.stringMatching(/kube-apiserver.*The change was reverted on cp-1$/)]);
  expect(conditions.filter(({ state }) => state === 'failed')).toEqual([]);
  expect(JSON.stringify(world.events).match(/restarted the kubelet/g) ?? []).toHaveLength(restarts);
  expect(world.clock.now() - startedAt).toBeLessThan(6 * 60_000);
});

test("the doctor points to the kubelet, and to none of the API server's settings", async () => {
  const world = await reservingAllCores('pair', 'limits: { onFailure: stop }\ncertSANs: [api.example.com]\n');
  await world.apply();
  await world.clock.advance(30 * 60_000);

  const advice = JSON.stringify((await world.status()).causes);

  expect(advice).toContain('ichor logs cp-1 kubelet');
  expect(advice).not.toMatch(/certSANs|certExtraSANs|ichor logs cp-1 kube-apiserver/);
});

test('an edit of the only API server is estimated to take longer than that of one among three', async () => {
  const estimateOn = async (shape: keyof typeof FILES): Promise<number> => {
    const text = `${FILES[shape]}patches: [{ cluster: { apiServer: { extraArgs: { event-ttl: 2h } } } }]\n`;
    const { steps } = (await (await edited(text, {}, SAVED[shape])).plan()).plan;

    return steps.find(({ id }) => id === 'change-config/cp-1')?.estimateMs ?? NaN;
  };

  expect(await estimateOn('pair')).toBeGreaterThan(await estimateOn('three'));
});
