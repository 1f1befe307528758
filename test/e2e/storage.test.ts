/** Storage by the built program: disks that are tight for images, one that runs full, and local-path-provisioner installed by the real kubectl. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { Sandbox, startSimulator, type CliResult, type Simulator } from '../support/cli.ts';
import { noteSkip } from '../support/real.ts';

const FILE = `ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], timeservers: [time.cloudflare.com] }
scheduling: true
nodes:
  cp-1:
    role: controlplane
    platform: metal
    address: 10.0.4.101
    mac: "00:23:24:00:00:01"
    install: { disk: { serial: S6Z1 } }
    volumes: { data: { size: 40GB, disk: nvme } }
features: { local-path: { volume: data } }
`;

const VM = `${FILE.split('nodes:')[0]}nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S6Z1 } } }
  w-1: { role: worker, platform: nocloud, address: 10.0.4.111, mac: "00:23:24:00:00:02", install: { disk: { type: virtio } }, proxmox: { disk: 32GB } }
`;

it('check says how large an image the disk of a worker has room for', async () => {
  const sandbox = new Sandbox();
  writeFileSync(sandbox.path('cluster.yaml'), VM);

  const { code, stdout } = await sandbox.run(['check']);
  sandbox.remove();

  expect(code, stdout).toBe(0);
  expect(stdout).toMatch(
    /29\.8 GiB\) may be too small for the images of workloads\. .*an image above 10\.8 GiB .*install-disk-tight/,
  );
});

const hasKubectl = spawnSync('kubectl', ['version', '--client']).status === 0;
if (!hasKubectl) noteSkip('needs kubectl on the PATH');

describe('one node with a volume for pods', () => {
  const sandbox = new Sandbox();
  let simulator: Simulator;
  beforeAll(async () => {
    writeFileSync(sandbox.path('cluster.yaml'), FILE);
    await sandbox.writeSecrets();
    simulator = await startSimulator(sandbox, 'cluster.yaml', { speed: 60 });
    const { code, stderr } = await sandbox.run(['apply', '--yes', '--plaintext', '--world', simulator.world]);
    expect(code, stderr).toBe(0);
  });
  afterAll(async () => {
    await simulator.stop();
    sandbox.remove();
  });

  const status = (): Promise<CliResult> => sandbox.run(['status', '--evidence', '--world', simulator.world]);

  it('a disk that images fill and firmware that is missing are told with what helps', async () => {
    const line = 'r8169 0000:02:00.0: Direct firmware load for rtl_nic/rtl8125b-2.fw failed with error -2';
    await simulator.command({ machine: 'cp-1', fault: { kind: 'kernel-log', line } });
    await simulator.command({ machine: 'cp-1', fault: { kind: 'images', unusedBytes: 1e12 } });
    const full = await status();
    await simulator.command({ machine: 'cp-1', fault: { kind: 'heal' } });
    const healed = await status();

    expect(full.code).toBe(3);
    expect(full.stdout).toMatch(/rtl8125b-2\.fw: the extension realtek-firmware provides it/);
    expect(full.stdout).toMatch(
      /✗ disk pressure: cp-1 has DiskPressure\. Make the kubelet remove unused images earlier \(imageGCHighThresholdPercent: 70/,
    );
    expect(healed.stdout).toContain('✓ no node is low on disk: 1 of 1 nodes');
  });

  it('what others wrote is not written over', async () => {
    mkdirSync(sandbox.path('taken'));
    writeFileSync(sandbox.path('taken', 'values.yaml'), 'mine: true\n');

    const refused = await sandbox.run(['export', 'feature', 'local-path', '--to', 'taken']);

    expect([refused.code, refused.stdout]).toEqual([4, '']);
    expect(refused.stderr).toContain('taken/values.yaml already exists');
    expect(readFileSync(sandbox.path('taken', 'values.yaml'), 'utf8')).toBe('mine: true\n');
  });

  it.skipIf(!hasKubectl)(
    'what export writes is taken by kubectl, and status then sees the provisioner use the volume',
    async () => {
      const before = await status();
      const written = await sandbox.run(['export', 'feature', 'local-path', '--to', 'local-path']);
      standInForUpstream(sandbox);
      const applied = await kubectl('apply', '--server-side', '--validate=false', '-k', sandbox.path('local-path'));
      const after = await status();

      expect(before.stdout).toContain(
        '! feature local-path: not installed in the cluster: `ichor export feature local-path --world ',
      );
      expect(written.code, written.stderr).toBe(0);
      expect(applied.status, applied.stderr).toBe(0);
      expect(after.stdout).toContain('✓ feature local-path: 1 of 1 nodes');
      expect(after.stdout).toContain(
        'local-path-provisioner creates volumes in /var/mnt/data, where u-data is mounted',
      );
      expect(after.stdout).toMatch(/u-data +ready .* \/var\/mnt\/data/);
    },
  );

  async function kubectl(
    ...args: readonly string[]
  ): Promise<{ readonly status: number | null; readonly stderr: string }> {
    await sandbox.run(['kubeconfig', '--to', sandbox.path('kubeconfig')]);
    const { sockets } = JSON.parse(readFileSync(simulator.world, 'utf8'));
    const { host, port } = sockets['10.0.4.101:6443'];
    const server = [`--server=https://${host}:${port}`, '--tls-server-name=10.0.4.101', '--request-timeout=20s'];

    return spawnSync('kubectl', ['--kubeconfig', sandbox.path('kubeconfig'), ...server, ...args], {
      encoding: 'utf8',
      env: sandbox.env,
    });
  }
});

/** Upstream’s manifest comes from GitHub; its objects that matter here, under its names. */
function standInForUpstream(sandbox: Sandbox): void {
  const namespace = 'local-path-storage';
  const labels = { app: 'local-path-provisioner' };
  const objects = [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } },
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: 'local-path-provisioner', namespace },
      spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers: [] } } },
    },
    {
      apiVersion: 'storage.k8s.io/v1',
      kind: 'StorageClass',
      metadata: { name: 'local-path' },
      provisioner: 'rancher.io/local-path',
    },
    {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: 'local-path-config', namespace },
      data: {
        'config.json':
          '{"nodePathMap":[{"node":"DEFAULT_PATH_FOR_NON_LISTED_NODES","paths":["/opt/local-path-provisioner"]}]}',
      },
    },
  ];
  const path = sandbox.path('local-path', 'kustomization.yaml');
  const text = readFileSync(path, 'utf8');
  expect(text).toContain('- https://github.com/rancher/local-path-provisioner//deploy?ref=v');

  writeFileSync(path, text.replace(/- https:.*/, '- upstream.yaml'));
  writeFileSync(sandbox.path('local-path', 'upstream.yaml'), objects.map((object) => stringify(object)).join('---\n'));
}
