/** The result of `ichor render` for one cluster file: one render for all tests, which check the configs of its nodes. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { runInProcess, type CommandResult } from '../../../test/support/cli-in-process.ts';
import { generateBundle, renderBundle } from '../../secrets/bundle.ts';
import { systemRandom } from '../../base/system.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { fileOf } from '../../../test/support/cluster-shape.ts';
import { NEXT_TALOS } from '../../../test/support/next-release.ts';

const folder = mkdtempSync(join(tmpdir(), 'ichor-render-'));
afterAll(() => rmSync(folder, { recursive: true }));

const KEY = '0123456789abcdef0123456789abcdef0123456789abcdef';
const ichor = (...args: readonly string[]): Promise<CommandResult> => runInProcess(args, folder, { TS_KEY: KEY });

interface Configs {
  readonly stderr: string;
  text(node: string): string;
  /** Returns the node's document of that kind. Without `kind`, returns the v1alpha1 document. */
  document(node: string, kind?: string): unknown;
}

async function render(...args: readonly string[]): Promise<Configs> {
  const { code, stdout, stderr } = await ichor('render', '--show-secrets', '--output', 'json', ...args);
  expect(code, stderr).toBe(0);
  const { nodes }: { readonly nodes: readonly { readonly node: string; readonly config: string }[] } =
    JSON.parse(stdout);
  const text = (node: string): string => nodes.find((one) => one.node === node)?.config ?? '';

  return {
    stderr,
    text,
    document: (node, kind) =>
      parseAllDocuments(text(node))
        .map((document) => document.toJS())
        .find((document) => document.kind === kind),
  };
}

let bundle: SecretsBundle;
beforeAll(async () => {
  bundle = await generateBundle({
    talos: 'v1.13.9',
    now: new Date(),
    random: systemRandom,
    serviceAccountKey: 'ecdsa-p256',
  });
  writeFileSync(join(folder, 'secrets.yaml'), renderBundle(bundle));
});

describe('nodes of several classes', () => {
  let configs: Configs;

  beforeAll(async () => {
    const soon = new Date(Date.now() + 5 * 24 * 3_600_000).toISOString().slice(0, 10);
    mkdirSync(join(folder, 'patches'));
    writeFileSync(join(folder, 'patches', 'all.yaml'), 'machine: { sysctls: { vm.max_map_count: "262144" } }\n');
    writeFileSync(
      join(folder, 'cluster.yaml'),
      `ichor: 1
name: lab
endpoint: https://10.0.4.100:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
certSANs: [api.lab.example]
network:
  subnet: 10.0.4.0/24
  gateway: 10.0.4.1
  vip: 10.0.4.100
  nameservers: [1.1.1.1]
  timeservers: [time.cloudflare.com]
classes:
  vm:
    platform: nocloud
    patches: [{ machine: { sysctls: { vm.swappiness: "10" } } }]
nodes:
  cp-1:
    role: controlplane
    address: 10.0.4.101
    mac: "00:23:24:00:00:01"
    install: { disk: { serial: S1 }, wipe: true }
    image: { kernelArgs: [reboot=k] }
    patches: [{ machine: { nodeLabels: { node.kubernetes.io/exclude-from-external-load-balancers: { $patch: delete } } } }]
  cp-2: { role: controlplane, address: 10.0.4.102, mac: "00:23:24:00:00:02", install: { disk: { serial: S2 } } }
  vm-1: { role: worker, class: vm, address: { reserved: 10.0.4.111 }, mac: "00:23:24:00:00:11" }
  gpu-1: { role: worker, address: 10.0.4.112, mac: "00:23:24:00:00:12", install: { disk: { serial: S12 } } }
  w-1:
    role: worker
    address: 10.0.4.113
    mac: "00:23:24:00:00:13"
    install: { disk: { serial: S13 } }
    volumes: { EPHEMERAL: { maxSize: 50GB }, longhorn: { size: 100GB, disk: nvme } }
  w-2: { role: worker, address: 10.0.4.114, mac: "00:23:24:00:00:14", install: { disk: { serial: S14 } } }
features:
  nvidia: { default: true, nodes: [gpu-1] }
  longhorn: { nodes: [w-1, w-2] }
  kata-firecracker: { snapshotter: blockfile, nodes: [vm-1] }
  tailscale:
    authKey: { env: TS_KEY }
    loginServer: https://headscale.example
    hostname: lab-vm
    routes: cluster
    environment: { TS_SOCKS5_SERVER: ":1055" }
    expires: "${soon}"
    nodes: [vm-1]
patches:
  - "@patches/all.yaml"
  - machine: { sysctls: { vm.swappiness: "60" } }
`,
    );
    configs = await render();
  });

  it('a VM and a metal node share secrets, subnets and endpoint, but have different installers', () => {
    const shared = {
      machine: { token: bundle.trustdinfo.token, ca: { crt: bundle.certs.os.crt } },
      cluster: {
        secret: bundle.cluster.secret,
        token: bundle.secrets.bootstraptoken,
        controlPlane: { endpoint: 'https://10.0.4.100:6443' },
        network: { podSubnets: ['10.244.0.0/16'], serviceSubnets: ['10.96.0.0/12'] },
      },
    };
    const installer = (node: string): string => /image: (\S*-installer)/.exec(configs.text(node))?.[1] ?? '';

    for (const node of ['vm-1', 'w-2']) expect(configs.document(node)).toMatchObject(shared);
    expect([installer('vm-1'), installer('w-2')]).toEqual([
      'factory.talos.dev/nocloud-installer',
      'factory.talos.dev/metal-installer',
    ]);
  });

  it('the patch of a class wins over the common one, and explain names both lines', async () => {
    const { stdout } = await ichor('explain', 'vm-1', 'machine.sysctls["vm.swappiness"]');

    expect(configs.text('vm-1')).toContain('vm.swappiness: "10"');
    expect(configs.text('w-2')).toContain('vm.swappiness: "60"');
    expect(stdout).toMatch(/set by: patch of class vm \(cluster\.yaml:17\)\n +before that: "60", by .*cluster\.yaml:/);
  });

  it("the config uses the installer whose schematic has the node's extensions", async () => {
    const { stdout } = await ichor('image', 'list', '--node', 'w-1', '--output', 'json');
    const [{ schematicId, extensions, installer }] = JSON.parse(stdout).nodes;

    expect(extensions).toEqual(['iscsi-tools', 'util-linux-tools']);
    expect(installer).toBe(`factory.talos.dev/metal-installer/${schematicId}:v1.13.9`);
    expect(configs.document('w-1')).toMatchObject({ machine: { install: { image: installer } } });
  });

  it("Tailscale's variables, including a custom login server, are rendered as an ExtensionServiceConfig", () => {
    expect(configs.document('vm-1', 'ExtensionServiceConfig')).toMatchObject({
      name: 'tailscale',
      environment: [
        `TS_AUTHKEY=${KEY}`,
        'TS_HOSTNAME=lab-vm',
        'TS_ROUTES=10.244.0.0/16,10.96.0.0/12',
        'TS_EXTRA_ARGS=--login-server=https://headscale.example',
        'TS_AUTH_ONCE=true',
        'TS_SOCKS5_SERVER=:1055',
      ],
    });
  });

  it('a Tailscale key that expires soon causes a warning', () => {
    expect(configs.stderr).toMatch(/^warning: .*Tailscale key .*[45] days/m);
  });

  it('the snapshotter config is rendered only with --held-back', async () => {
    const released = await render('--node', 'vm-1', '--held-back');

    expect(configs.text('vm-1')).not.toContain('blockfile');
    expect(released.text('vm-1')).toContain('[plugins."io.containerd.snapshotter.v1.blockfile"]');
  });

  it('nodes have a reserved or a static address, and control planes share the VIP', () => {
    expect(configs.document('vm-1', 'DHCPv4Config')).toMatchObject({ name: 'primary' });
    expect(configs.document('vm-1', 'LinkConfig')).not.toHaveProperty('addresses');
    expect(configs.document('cp-1', 'LinkConfig')).toMatchObject({ addresses: [{ address: '10.0.4.101/24' }] });
    for (const plane of ['cp-1', 'cp-2'])
      expect(configs.document(plane, 'Layer2VIPConfig')).toMatchObject({ name: '10.0.4.100' });
  });

  it('the exclude-from-external-load-balancers label stays unless a patch deletes it', () => {
    const label = 'node.kubernetes.io/exclude-from-external-load-balancers';

    expect([configs.text('cp-1').includes(label), configs.text('cp-2').includes(label)]).toEqual([false, true]);
  });

  it("a GPU worker gets NVIDIA's driver and toolkit from one branch, four kernel modules, and nvidia as default runtime", async () => {
    const { stdout } = await ichor('image', 'list', '--node', 'gpu-1', '--output', 'json');

    expect(JSON.parse(stdout).nodes[0].extensions).toEqual([
      'nvidia-container-toolkit-production',
      'nvidia-open-gpu-kernel-modules-production',
    ]);
    expect(configs.document('gpu-1')).toMatchObject({
      machine: {
        kernel: { modules: ['nvidia', 'nvidia_uvm', 'nvidia_drm', 'nvidia_modeset'].map((name) => ({ name })) },
        files: [{ content: expect.stringContaining('default_runtime_name = "nvidia"') }],
      },
    });
  });

  it("a worker without a GPU has Longhorn's mounts and keeps the default runtime", () => {
    expect(configs.document('w-2')).toMatchObject({
      machine: { kubelet: { extraMounts: [{ destination: '/var/lib/longhorn' }] } },
    });
    expect(configs.text('w-2')).not.toContain('default_runtime_name');
  });

  it('Longhorn gets a volume, and a node annotation that points to the volume', () => {
    expect(configs.document('w-1', 'UserVolumeConfig')).toMatchObject({ name: 'longhorn' });
    expect(configs.document('w-1')).toMatchObject({
      machine: {
        nodeLabels: { 'node.longhorn.io/create-default-disk': 'config' },
        nodeAnnotations: {
          'node.longhorn.io/default-disks-config': '[{"path":"/var/mnt/longhorn","allowScheduling":true}]',
        },
      },
    });
  });

  it('a node has its name, its static address, name servers and time servers, and no DHCP', () => {
    expect(configs.document('w-2', 'HostnameConfig')).toMatchObject({ hostname: 'w-2' });
    expect(configs.document('w-2', 'LinkConfig')).toMatchObject({ addresses: [{ address: '10.0.4.114/24' }] });
    expect(configs.document('w-2', 'ResolverConfig')).toMatchObject({ nameservers: [{ address: '1.1.1.1' }] });
    expect(configs.document('w-2', 'TimeSyncConfig')).toMatchObject({ ntp: { servers: ['time.cloudflare.com'] } });
    expect(configs.document('w-2', 'DHCPv4Config')).toBeUndefined();
  });

  it('install disk, wipe, certificate names, link and time servers are in the config, kernel arguments in the image', async () => {
    const { stdout } = await ichor('image', 'list', '--node', 'cp-1', '--output', 'json');

    expect(configs.document('cp-1')).toMatchObject({
      machine: { install: { wipe: true, diskSelector: { serial: 'S1' } }, certSANs: ['10.0.4.100', 'api.lab.example'] },
      cluster: { apiServer: { certSANs: ['10.0.4.100', 'api.lab.example'] } },
    });
    expect(configs.document('cp-1', 'LinkAliasConfig')).toMatchObject({
      selector: { match: expect.stringContaining('00:23:24:00:00:01') },
    });
    expect(configs.document('cp-1', 'TimeSyncConfig')).toMatchObject({ ntp: { servers: ['time.cloudflare.com'] } });
    expect(configs.text('cp-1')).not.toContain('reboot=k');
    expect(JSON.parse(stdout).nodes[0].kernelArgs).toEqual(['reboot=k']);
  });

  it('a patch may be a file beside the cluster file', () => {
    for (const node of ['cp-1', 'vm-1']) expect(configs.text(node)).toContain('vm.max_map_count: "262144"');
  });
});

it('production and staging share a base file, and each adds its own patches', async () => {
  const environment = (name: string, third: number, swappiness: number): string => `extends: base.yaml
name: ${name}
endpoint: https://10.0.${third}.101:6443
network: { subnet: 10.0.${third}.0/24, gateway: 10.0.${third}.1 }
patches+: [{ machine: { sysctls: { vm.swappiness: "${swappiness}" } } }]
nodes: { cp-1: { role: controlplane, address: 10.0.${third}.101, mac: "00:23:24:00:00:01", install: { disk: nvme } } }
`;
  const base = `ichor: 1
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
patches: [{ machine: { sysctls: { vm.max_map_count: "262144" } } }]
`;
  writeFileSync(join(folder, 'base.yaml'), base);
  writeFileSync(join(folder, 'staging.yaml'), environment('staging', 4, 60));
  writeFileSync(join(folder, 'production.yaml'), environment('production', 5, 10));

  const both = await Promise.all(['staging', 'production'].map((name) => render('--file', `${name}.yaml`)));

  expect(both.map((configs) => configs.document('cp-1'))).toMatchObject([
    {
      cluster: { clusterName: 'staging' },
      machine: { sysctls: { 'vm.max_map_count': '262144', 'vm.swappiness': '60' } },
    },
    {
      cluster: { clusterName: 'production' },
      machine: { sysctls: { 'vm.max_map_count': '262144', 'vm.swappiness': '10' } },
    },
  ]);
});

it('a plaintext password in a patch is redacted, even in a document of unknown kind', async () => {
  const patch = '{ apiVersion: v1alpha1, kind: FutureConfig, password: hush-hush }';
  const text = `${fileOf({ controlPlanes: 1, talos: NEXT_TALOS })}patches: [${patch}]\n`;
  writeFileSync(join(folder, 'future.yaml'), text);

  const { stdout, stderr } = await ichor('render', '--file', 'future.yaml');

  expect(stdout, stderr).toContain('password: <redacted>');
  expect(stdout + stderr).not.toContain('hush-hush');
});

it.each([
  ['alone in a block', '"${LOGIN}"'],
  ['within other text', '"before: {}\\n${LOGIN}\\nafter: true\\n"'],
])('the short lines of a secret are redacted %s', async (_, content) => {
  const patch = `{ machine: { files: [{ path: /var/login, op: create, permissions: 0o600, content: ${content} }] } }`;
  const text = `${fileOf({ controlPlanes: 1 })}variables: { LOGIN: { env: LOGIN } }\npatches: [${patch}]\n`;
  writeFileSync(join(folder, 'lines.yaml'), text);
  const LOGIN = '{\n  pin: 4711x\n  url: https://vault.example\n\n  zebra\n}';

  const { stdout, stderr } = await runInProcess(['render', '--file', 'lines.yaml'], folder, { LOGIN });

  expect(stdout, stderr).toContain('path: /var/login');
  expect(stdout + stderr).not.toMatch(/4711x|zebra|vault/);
  expect(stdout).toContain(': true');
});
