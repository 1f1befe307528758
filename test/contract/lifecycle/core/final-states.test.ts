/** A state that no wait ends is named in the plan, and ends the run with a fix that works. */
import { expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { readActiveMachineConfig } from '../../../../src/talos-api/resources/machine-config.ts';
import { cureLab, type CureLab } from '../../../support/cure-lab.ts';

const open = () => cureLab(3, (file) => (file.talos = 'v1.14.1'));
const LOGIN =
  '---\n{ apiVersion: v1alpha1, kind: RegistryAuthConfig, name: registry.test, username: me, password: long-enough }\n';

/** Sets a kubelet argument behind Ichor's back. With a login in the same config, the kubelet loses the race against `cri`. */
async function setMaxPods({ witness, lab }: CureLab, node: string, value: string, more = ''): Promise<void> {
  await witness.ask(node, async (session) => {
    const documents = parseAllDocuments((await readActiveMachineConfig(session, {}))?.text ?? '');
    documents.find((one) => one.get('kind') === 'KubeletConfig')?.setIn(['extraArgs', 'max-pods'], value);
    await session.applyConfiguration({ config: `${documents.map(String).join('')}${more}`, mode: 'auto' });
  });
  await lab.wait(60_000);
}

async function failsSoon({ lab, simulation }: CureLab, words: string, withinMs = 120_000): Promise<string> {
  const since = simulation.clock.now();
  const { text } = await lab.ichor(words, 3);
  expect(simulation.clock.now() - since).toBeLessThan(withinMs);
  return text;
}

test('a stopped kubelet is in the plan, and ends both the wait for its node and the wait for a turn', async () => {
  const world = await open();
  await setMaxPods(world, 'cp-2', '99', LOGIN);

  for (const words of ['plan', 'reboot cp-1 --dry-run'])
    expect((await world.lab.ichor(words, 2)).text).toMatch(/the run will fail[^]*`ichor reboot cp-2`/);
  for (const words of ['apply --yes', 'reboot cp-1 --yes'])
    expect(await failsSoon(world, words)).toContain('Waiting will not help. Run `ichor reboot cp-2`.');
});

test('two stopped kubelets do not block the reboots that cure them', async () => {
  const world = await open();
  for (const node of ['cp-2', 'cp-3']) await setMaxPods(world, node, '99', LOGIN);

  for (const node of ['cp-2', 'cp-3'])
    expect((await world.lab.ichor(`reboot ${node} --yes`)).text).not.toContain('the run will fail');

  expect((await world.lab.ichor('status')).text).toContain('healthy');
});

test('a refused setting ends a reboot, whose cordon is undone, but not the run that removes the setting', async () => {
  const world = await open();
  await setMaxPods(world, 'cp-2', 'many');

  expect(await failsSoon(world, 'reboot cp-2 --yes', 600_000)).toMatch(/Waiting will not help[^]*ichor apply --prune/);
  expect(await world.witness.get('/api/v1/nodes/cp-2')).not.toMatchObject({ spec: { unschedulable: true } });

  expect((await world.lab.ichor('apply --prune --yes')).text).not.toContain('the run will fail');
});

test('a Talos upgrade ends when the kubelet refuses a setting after the boot', async () => {
  const world = await cureLab(3, (file) => (file.talos = 'v1.14.0'));
  world.lab.edit((file) => (file.talos = 'v1.14.1'));

  const run = world.lab.start('apply --yes --node cp-2');
  await run.says(/cp-2 is cordoned and drained/);
  await setMaxPods(world, 'cp-2', 'many');

  const { code, text } = await run.ended;
  expect(text).toMatch(/upgrade cp-2[^]*Waiting will not help/);
  expect(code).toBe(3);
});

test('firewall rules for etcd are removed from all members while one is cut off', async () => {
  const { lab, witness } = await open();
  for (const [node, subnet] of Object.entries({ 'cp-1': '0.0.0.0/0', 'cp-3': '192.0.2.0/24' }))
    await witness.ask(node, async (session) => {
      const running = (await readActiveMachineConfig(session, {}))?.text ?? '';
      const rule = `{ apiVersion: v1alpha1, kind: NetworkRuleConfig, name: etcd, portSelector: { ports: [2380], protocol: tcp }, ingress: [{ subnet: ${subnet} }] }`;
      await session.applyConfiguration({ config: `${running}\n---\n${rule}\n`, mode: 'auto' });
    });

  await lab.wait(60_000);
  await lab.ichor('status', 3);

  expect((await lab.ichor('apply --prune --yes')).text).not.toContain('waits until all members');
});

test('a wait for power shows its cause, and goes on', async () => {
  const { lab } = await open();
  await lab.machines.stop('cp-3');

  const run = lab.start('apply --yes');
  await run.says(/warning: cp-3 is unreachable/);
  await lab.wait(120_000);
  await lab.machines.start('cp-3');

  expect((await run.ended).code).toBe(0);
});
