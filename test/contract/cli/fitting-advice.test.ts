/** Advice that must fit what the user has just done. */
import { expect, onTestFinished, test } from 'vitest';
import { Lab } from '../../talos/lab/lab.ts';
import { openScenarioBackend } from '../../talos/lab/simulated-backend.ts';

async function oneContainer(): Promise<Lab> {
  const backend = await openScenarioBackend({ controlPlanes: 1, workers: 0, talos: '1.13.9', kubernetes: '1.34.3' });
  const lab = new Lab(backend, () => {});
  onTestFinished(() => lab.close());
  await lab.bringUp();
  return lab;
}

test('after a loss, the plan names the newest backup although `--to` wrote it elsewhere', async () => {
  const lab = await oneContainer();
  await lab.ichor('backup --plaintext');
  await lab.wait(60_000);
  await lab.ichor('backup --plaintext --to share');
  await lab.machines.erase('cp-1', ['STATE', 'EPHEMERAL']);
  await lab.machines.start('cp-1');
  await lab.wait(60_000);

  expect((await lab.ichor('plan', 2)).text).toMatch(/ichor restore \S+\/share\//);
});

test('`add` takes the MAC that it has printed for a container', async () => {
  const lab = await oneContainer();
  for (const node of ['cp-2', 'cp-3']) await lab.machines.start(node);
  await lab.wait(60_000);

  const { text } = await lab.ichor('add cp-2 --yes', 1);
  await lab.ichor(`add cp-2 --yes --discover --mac ${/(\w\w:){5}\w\w/.exec(text)?.[0]}`);

  expect(lab.file.nodes['cp-2']).toMatchObject({ address: '10.5.0.12' });
  expect(lab.file.nodes['cp-2']).not.toHaveProperty('mac');
});
