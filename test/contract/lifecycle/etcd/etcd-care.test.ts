/** `ichor etcd` and `ichor certificates` on simulated machines. */
import { expect, test } from 'vitest';
import { runInProcess } from '../../../support/cli-in-process.ts';
import { simulatedLab } from '../../../support/simulated-lab.ts';
import { configMap, configMapPath, jsonOf } from '../../../talos/lab/facts.ts';

const GIB = 2 ** 30;

test('etcd status suggests a defragmentation, which takes the leader last, and --clear ends NOSPACE', async () => {
  const { lab, simulation } = await simulatedLab({ controlPlanes: 3 });
  const write = (): Promise<void> => lab.witness.put(configMapPath('written'), configMap('written'));
  simulation.fault('cp-1', { kind: 'etcd-size', fileBytes: 600e6, usedBytes: 110e6 });

  const { text } = await lab.ichor('etcd status');
  expect(text).toMatch(/^cp-1 +\w+ +leader +3\.6\.\d+ +600 MB +110 MB +28% of 2.1 GB +0$/m);
  expect(text).toContain('`ichor etcd defrag` shrinks it');

  const { plan } = jsonOf(await lab.ichor('etcd defrag --dry-run --output json', 2));
  expect(plan.steps.map(({ node }: { node: string }) => node)).toEqual(['cp-2', 'cp-3', 'cp-1']);

  simulation.fault('cp-1', { kind: 'etcd-size', fileBytes: 2.25 * GIB, usedBytes: 2 * GIB });
  await expect(write()).rejects.toThrow('space exceeded');
  expect((await lab.ichor('etcd alarms', 3)).text).toContain('cp-2: etcd has the alarm NOSPACE');
  expect((await lab.ichor('etcd alarms --clear --yes', 4)).text).toContain('quota-backend-bytes` to "4294967296"');

  simulation.fault('cp-1', { kind: 'etcd-size', fileBytes: 2.25 * GIB, usedBytes: 110e6 });
  expect((await lab.ichor('etcd alarms --clear --yes')).text).toContain('etcd accepted a test write');
  await write();
  expect((await lab.ichor('etcd alarms')).text).toContain('etcd has no alarms.');

  await lab.machines.stop('cp-3');
  expect((await lab.ichor('etcd status', 3)).text).toContain('cp-3 does not answer');
});

test('no command disarms NOSPACE while CORRUPT is listed', async () => {
  const { lab, simulation } = await simulatedLab();
  simulation.fault('cp-1', { kind: 'etcd-size', fileBytes: 2.25 * GIB, usedBytes: 1e6 });
  simulation.fault('cp-1', { kind: 'etcd-corrupt' });
  await lab.ichor('etcd defrag --yes');

  expect((await lab.ichor('etcd alarms --clear --yes', 4)).text).toContain('CORRUPT, raised for cp-1');
  await lab.ichorUntil('apply --yes', /CORRUPT/);

  expect(simulation.faults.calls.get('cp-1 EtcdDefragment')).toBe(1);
  expect(simulation.faults.calls.get('cp-1 EtcdAlarmDisarm')).toBeUndefined();
});

test('other etcd commands point to talosctl', async () => {
  const { code, stderr } = await runInProcess(['etcd', 'members'], '.');

  expect(code).toBe(1);
  expect(stderr).toContain('`ichor talosctl NODE -- etcd members`');
});

test('certificates lists the bundle, the nodes and your own configs, and says how to renew one that expires', async () => {
  const { lab } = await simulatedLab({ workers: 1 });
  await lab.ichor('talosconfig --days 1');
  await lab.ichor('kubeconfig');
  await lab.wait(21.5 * 3_600_000);

  const { text } = await lab.ichor('certificates');

  expect(text).toMatch(/^Talos CA +bundle +\d{4}-\d\d-\d\d +9y +ichor rotate talos-ca$/m);
  expect(text).toMatch(/^bootstrap token +bundle +never/m);
  expect(text).toMatch(/^your kubeconfig +here .* 364d +ichor kubeconfig$/m);
  expect(text).toMatch(/^kubelet serving +cp-1 \+1 .* 364d +at each boot$/m);
  expect(text).toMatch(/config expires on [\d-]+\.\n +ichor talosconfig$/);
  expect((await lab.ichor('status')).text).toMatch(/expires\s+on\s+[\d-]+[^]*ichor talosconfig/);

  await lab.ichor('talosconfig');
  expect((await lab.ichor('certificates')).text).not.toContain('expires on');
});
