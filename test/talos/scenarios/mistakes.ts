/** A bad setting: Ichor names what the node says, lets it go no further, and the corrected file repairs it. */
import { expect } from 'vitest';
import { mirrorPatch, SITE } from '../cluster/site.ts';
import { configMap, configMapPath, configOf } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';

export const badMirror: Scenario = {
  name: 'bad-mirror',
  makesFaults: true,
  title: 'a registry mirror that refuses connections at the first bring-up is named, and corrected through the file',
  on: { isBlank: true },
  async run(lab) {
    const good = lab.file;
    lab.edit((file) => (file.patches[0] = mirrorPatch(SITE.deadMirror)));
    await lab.ichorUntil('apply --yes', /connection refused/);

    lab.write(good);
    await lab.ichor('apply --yes');

    // Without an API nothing recorded that the file once had it, so it goes only on request.
    await lab.ichor('apply --yes --prune');
    expect(await nodesWith(lab, SITE.deadMirror)).toEqual([]);
  },
};

export const badKubeletArgument: Scenario = {
  name: 'bad-kubelet-argument',
  makesFaults: true,
  title: "an argument that the kubelet refuses is named in the kubelet's words, stays on one node, and is taken back",
  on: {},
  async run(lab) {
    const good = lab.file;
    lab.edit((file) => file.patches.push({ machine: { kubelet: { extraArgs: { 'max-pods': 'many' } } } }));

    await expectRefusal(lab, /step-failed.*invalid argument .*many.* for .*--max-pods/);

    expect(await nodesWith(lab, 'max-pods: many')).toEqual([]);
    lab.write(good);
    await lab.ichor('apply --yes');
  },
};

export const refusedApiServerArgument: Scenario = {
  name: 'refused-api-server-argument',
  makesFaults: true,
  title: 'an argument that the API server refuses ends the run at once, and its old crash does not fail the correction',
  on: { controlPlanes: 1, workers: 0 },
  async run(lab) {
    const good = lab.file;
    setEventTtl(lab, good, '2days');

    await expectRefusal(lab, /step-failed.*invalid argument .*2days.* for .*--event-ttl/);
    // The second run has nothing to send, and must not wait either.
    await expectRefusal(lab, /invalid argument .*2days/);

    setEventTtl(lab, good, '48h');
    await lab.ichor('apply --yes');
    expect(await nodesWith(lab, 'event-ttl: 48h')).toEqual(['cp-1']);
  },
};

export const firstApiServerArgument: Scenario = {
  name: 'first-api-server-argument',
  makesFaults: true,
  title: 'an argument that the API server refuses at the first bring-up is named, and corrected through the file',
  on: { isBlank: true, controlPlanes: 1, workers: 0 },
  async run(lab) {
    const good = lab.file;
    setEventTtl(lab, good, '2days');
    await lab.ichorUntil('apply --yes', /invalid argument .*2days/);

    // The kubelet has never reached an API server, and starts the corrected one only after a restart.
    setEventTtl(lab, good, '48h');
    await lab.ichor('apply --yes');
    expect(await nodesWith(lab, 'event-ttl: 48h')).toEqual(['cp-1']);
  },
};

export const correctionWithoutApi: Scenario = {
  name: 'correction-without-api',
  makesFaults: true,
  isRealOnly: true,
  title:
    'a setting that keeps the only kubelet from starting is refused, and once accepted, is corrected without the Kubernetes API',
  on: { controlPlanes: 1, workers: 0 },
  async run(lab) {
    const good = lab.file;
    const nodeIP = { validSubnets: ['192.168.42.0/24'] };
    lab.edit((file) => file.patches.push({ machine: { kubelet: { nodeIP } } }));
    expect(JSON.stringify(await lab.ichor('apply --yes', 4))).toContain('no-address-selected');

    // The kubelet keeps its address until the next boot.
    lab.edit((file) => (file['accept'] = [{ rule: 'no-address-selected', reason: 'the scenario breaks the node' }]));
    await lab.ichor('apply --yes');
    await lab.machines.stop('cp-1');
    await lab.machines.start('cp-1');

    const codes = new Set<number | null>();
    await lab.eventually(async () => {
      const { code, text } = await lab.start('doctor').ended;
      codes.add(code);
      expect(text).toContain('kubelet-without-address');
    });
    expect([...codes]).toEqual([3]);

    lab.write(good);
    await lab.ichor('apply --yes');
  },
};

function setEventTtl(lab: Lab, good: Lab['file'], value: string): void {
  lab.write(good);
  lab.edit((file) => file.patches.push({ cluster: { apiServer: { extraArgs: { 'event-ttl': value } } } }));
}

/** The run ends by itself, long before the ten minutes that a step may take. */
async function expectRefusal(lab: Lab, cause: RegExp): Promise<void> {
  const run = lab.start('apply --yes');
  await run.says(/run-started/);
  await Promise.race([run.ended, lab.wait(240_000)]);
  const { code, text } = await run.stop();
  expect(text).toMatch(cause);
  expect(code, text).toBe(3);
}

/** A healthy API server is replaced in under a minute, so the second would have had its turn by then. */
const WATCHED_MS = 150_000;

export const badApiServerArgument: Scenario = {
  name: 'bad-api-server-argument',
  makesFaults: true,
  title: 'an argument with which the API server runs but cannot be reached never gets to the second control plane',
  on: { controlPlanes: 3 },
  async run(lab) {
    const good = lab.file;
    lab.edit((file) => file.patches.push({ cluster: { apiServer: { extraArgs: { 'bind-address': '127.0.0.1' } } } }));

    for (const watchedMs of [WATCHED_MS, WATCHED_MS / 5]) {
      const run = lab.start('apply --yes');
      await run.says(/step-started/);
      await Promise.race([run.ended, lab.wait(watchedMs)]);

      expect((await run.stop()).code).not.toBe(0);
      expect(await nodesWith(lab, 'bind-address: 127.0.0.1')).toHaveLength(1);
    }

    lab.write(good);
    await lab.ichor('apply --yes');
    expect(await nodesWith(lab, 'bind-address: 127.0.0.1')).toEqual([]);
  },
};

export const fullEtcd: Scenario = {
  name: 'full-etcd',
  makesFaults: true,
  title: 'a quota that etcd is over makes status fail with NOSPACE, and is corrected through the file',
  on: { controlPlanes: 1 },
  async run(lab) {
    const good = lab.file;
    // From Talos 1.15 on, etcd restarts without a reboot.
    const apply = 'apply --yes --confirm reboot:cp-1,interrupt:cp-1';
    const write = (): Promise<void> => lab.witness.put(configMapPath('quota'), configMap('quota'));
    const patches = [{ cluster: { etcd: { extraArgs: { 'quota-backend-bytes': '100000' } } } }];
    lab.edit((file) => Object.assign(file.nodes['cp-1'] ?? {}, { patches }));

    await lab.ichorUntil(apply, /NOSPACE/, 300_000);

    await expect(write()).rejects.toThrow();
    const status = await lab.start('status').ended;
    expect(status.text).toContain('NOSPACE');
    expect(status.code).not.toBe(0);

    lab.write(good);
    await lab.ichor(apply);

    expect(await configOf(lab, 'cp-1')).not.toContain('quota-backend-bytes');
    await write();
  },
};

async function nodesWith(lab: Lab, text: string): Promise<readonly string[]> {
  const configs = await Promise.all(lab.nodes.map((node) => configOf(lab, node)));
  return lab.nodes.filter((_, index) => configs[index]?.includes(text));
}
