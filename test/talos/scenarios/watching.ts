/** `ichor watch` beside a running cluster. */
import { expect } from 'vitest';
import { generateIdentity } from '../../../src/secrets/age.ts';
import { parseBundle } from '../../../src/secrets/bundle.ts';
import { secretValuesOf } from '../../../src/secrets/redact.ts';
import { KUBERNETES_VERSIONS } from '../cluster/versions.ts';
import { at, nodeObject } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Run } from '../lab/run.ts';
import type { Scenario } from '../lab/scenario.ts';

const WATCH = 'watch --apply --interval 5 --alert-after 20';
const PAGES = ['', 'plan', 'doctor', 'protection', 'runs', 'nodes/cp-1', 'nodes/cp-1/logs', 'nodes/cp-1/config'];

export const watching: Scenario = {
  name: 'watch',
  makesFaults: true,
  title: 'a watcher backs up, shows and alerts, and a second one finishes the Kubernetes upgrade of one that is killed',
  on: { controlPlanes: 1, workers: 1, kubernetes: KUBERNETES_VERSIONS.older },
  isRealOnly: true,
  async run(lab) {
    const { recipient } = await generateIdentity();
    lab.edit((file) => Object.assign(file, { backup: { recipients: [recipient], every: '24h' } }));
    const first = lab.start(WATCH);
    await expectSaid(lab, first, /Took the backup/);
    await expectSaid(lab, first, /apply-applied/);

    const version = `v${KUBERNETES_VERSIONS.newer}`;
    lab.edit((file) => (file.kubernetes = version));
    await expectSaid(lab, first, /: done, kube-apiserver/);
    const killed = await first.stop('SIGKILL');
    const second = lab.start(WATCH);
    await expectSaid(lab, second, /apply-applied/);

    expect(await lab.witness.get('/version')).toMatchObject({ gitVersion: version });
    for (const node of lab.nodes)
      expect(at(await nodeObject(lab, node), 'status', 'nodeInfo', 'kubeletVersion')).toBe(version);
    expect.soft(killed.text).not.toContain('alert-firing');

    await expectServed(lab, second);

    await lab.real.kill('w-1');
    await expectSaid(lab, second, /alert-firing.*"NodeDown","node":"w-1"/);
    await lab.machines.start('w-1');
    await expectSaid(lab, second, /alert-resolved.*"NodeDown","node":"w-1"/);
    await lab.eventually(async () => expect(await get(lab, 'metrics')).toMatch(/^ichor_cluster_healthy.* 1$/m));
    const { code, text } = await second.stop();
    expect([code, text.includes('Took the backup'), text.includes('apply-failed')]).toEqual([0, false, false]);
  },
};

export async function expectSaid(lab: Lab, run: Run, line: RegExp): Promise<void> {
  expect(await Promise.race([run.says(line), lab.wait(600_000)]), `a line like ${String(line)}`).toBe(true);
}

async function expectServed(lab: Lab, run: Run): Promise<void> {
  const metrics = await get(lab, 'metrics');
  for (const series of [/^ichor_node_ready.*"w-1".* 1$/m, /^ichor_certificate_expiry.*"cp-1"/m, /^ichor_backups.* 1$/m])
    expect.soft(metrics).toMatch(series);
  const token = /#token=(\S+)/.exec(run.said())?.[1];
  const secrets = secretValuesOf(parseBundle(lab.readFile('secrets.yaml')));

  for (const page of PAGES) {
    const text = await get(lab, `api/clusters/${lab.file.name}${page === '' ? '' : '/'}${page}`, token);
    expect.soft(secrets.filter((secret) => text.includes(secret)).length, page).toBe(0);
  }
}

/** From inside the cluster's network, where the watcher listens. */
export function get(lab: Lab, path: string, token = ''): Promise<string> {
  const script = `fetch('http://127.0.0.1:9750/${path}', { headers: { authorization: 'Bearer ${token}' } })
    .then(async (reply) => { console.log(await reply.text()); process.exitCode = reply.ok ? 0 : 1; })`;
  return lab.real.output(process.execPath, '--eval', script);
}
