/** Sound edits that look like a break for a while must stay. */
import { expect, onTestFinished, vi } from 'vitest';
import { SILENT_EDITS } from '../../support/breaking-edits.ts';
import { SITE } from '../cluster/site.ts';
import { configOf } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { chosenEdits, containerd, document, flag, kubelet, type Edit } from './config-edits.ts';
import { kubectl } from './doctor.ts';

const ISSUER = { url: `https://${SITE.registry.name}:5556`, audiences: ['kube'] };

const SOUND_EDITS: Readonly<Record<string, Edit>> = {
  apiServerFlag: flag('apiServer', 'event-ttl', '3h'),
  managerMetrics: flag('controllerManager', 'bind-address', '0.0.0.0'),
  schedulerMetrics: flag('scheduler', 'bind-address', '0.0.0.0'),
  absentProvider: document(
    'KubeAuthenticationConfig',
    {
      configuration: {
        anonymous: { enabled: true, conditions: ['/livez', '/readyz', '/healthz'].map((path) => ({ path })) },
        jwt: [{ issuer: ISSUER, claimMappings: { username: { claim: 'sub', prefix: 'oidc:' } } }],
      },
    },
    ISSUER.url,
  ),
  keptLayers: containerd('spegel', '"io.containerd.cri.v1.images"', 'discard_unpacked_layers = false'),
  logRotation: kubelet('containerLogMaxSize', '20Mi'),
  label: { patch: { machine: { nodeLabels: { rack: 'a' } } }, mark: 'rack: a' },
  slowApprover: SILENT_EDITS.servingCertificate,
};

export const soundEdits: Scenario = {
  name: 'sound-edits',
  title: 'edits that look bad for a while stay, beside pods that crash and an image that is missing',
  on: { controlPlanes: 1, workers: 1 },
  isRealOnly: true,
  makesFaults: true,
  minutes: 60,
  async run(lab) {
    const base = lab.file;
    const run = (name: string, image: string, script: string) =>
      kubectl(
        lab,
        'run',
        name,
        '-n',
        'kube-system',
        '--labels=noise=yes',
        `--image=${image}`,
        '--',
        'sh',
        '-c',
        script,
      );
    await run('crashes-at-once', 'busybox', 'exit 1');
    await run('crashes-later', 'busybox', 'sleep 90; exit 1');
    await run('lacks-image', 'busybox:missing', 'true');

    for (const [id, { patch, mark }] of chosenEdits(SOUND_EDITS)) {
      lab.edit((file) => file.patches.push(patch));
      await lab.ichor('check');
      lab.application.allow('outage');

      const startedAt = Date.now();
      const { ended } = lab.start('apply --yes');
      if (id === 'slowApprover') await approveCertificates(lab, ended, 60_000);
      const { code } = await ended;

      lab.log(`RESULT: ${id} ended with ${code} after ${Math.round((Date.now() - startedAt) / 1000)} s`);
      expect.soft(code, id).toBe(0);
      expect.soft(await configOf(lab, 'cp-1'), id).toContain(mark);
    }

    await kubectl(lab, 'delete', 'pod', '-n', 'kube-system', '--selector=noise=yes', '--force');
    lab.write(base);
    await lab.ichor('apply --yes');
  },
};

/** Approves each request for a certificate `delayMs` after it was made, until the run has ended. */
export async function approveCertificates(lab: Lab, ended: Promise<unknown>, delayMs: number): Promise<void> {
  const pause = (): Promise<boolean> => Promise.race([ended.then(() => false), lab.wait(3_000).then(() => true)]);

  while (await pause()) {
    const { items } = JSON.parse(await kubectl(lab, 'get', 'csr', '--output=json'));
    for (const { metadata, status } of items)
      if (status.conditions === undefined && Date.now() - Date.parse(metadata.creationTimestamp) >= delayMs)
        await kubectl(lab, 'certificate', 'approve', metadata.name);
  }
}

const LEADER_AWAY_MS = 90_000;

export const soundEtcdEdit: Scenario = {
  name: 'sound-etcd-edit',
  title: "etcd's timers are tuned, with one restart after another, and the leader stays away for 90 s",
  on: { controlPlanes: 3, workers: 0 },
  isRealOnly: true,
  makesFaults: true,
  rearranges: true,
  async run(lab) {
    const extraArgs = { 'heartbeat-interval': '500', 'election-timeout': '5000' };
    lab.edit((file) => file.patches.push({ cluster: { etcd: { extraArgs } } }));
    const consents = lab.nodes.map((node) => `reboot:${node}`).join(',');
    keepLastAway(lab);

    const startedAt = Date.now();
    const { code } = await lab.start(`apply --yes --confirm ${consents}`).ended;
    lab.log(`RESULT: etcdTimers ended with ${code} after ${Math.round((Date.now() - startedAt) / 1000)} s`);

    expect(code).toBe(0);
    for (const node of lab.nodes) expect(await configOf(lab, node), node).toContain('election-timeout');
  },
};

/** The leader restarts last. */
function keepLastAway(lab: Lab): void {
  const start = lab.real.start.bind(lab.real);
  const spy = vi.spyOn(lab.real, 'start').mockImplementation(async (node) => {
    if (spy.mock.calls.length === lab.nodes.length) await lab.wait(LEADER_AWAY_MS);
    await start(node);
  });

  onTestFinished(() => spy.mockRestore());
}
