/**
 * An import gives a file that one can live with. Each cluster is first made without Ichor; then: import, an empty plan, an extension, a
 * worker, the next Talos minor, the next Kubernetes, an empty plan.
 */
import { cpSync, readFileSync } from 'node:fs';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { systemRandom } from '../../../../src/base/system.ts';
import { generateIdentity } from '../../../../src/secrets/age.ts';
import { renderBundle } from '../../../../src/secrets/bundle.ts';
import { encryptSops } from '../../../../src/secrets/sops/file.ts';
import { renderAsTalhelper } from '../../../../src/spec/import/talhelper/made.ts';
import { readProject } from '../../../../src/spec/import/talhelper/project.ts';
import { encodeDocumentsFor } from '../../../../src/talos/documents-text.ts';
import { schematicId } from '../../../../src/talos/schematic/schematic.ts';
import { CommandFolder } from '../../../support/cli-in-process.ts';
import { foreignBundle, foreignCluster, foreignSetup, type ForeignCluster } from '../../../support/foreign-cluster.ts';
import { importInto, importRunning, live, valuesIn, writeFiles } from '../../../support/imported-life.ts';

let folder: CommandFolder;
beforeEach(() => void (folder = new CommandFolder()));
afterEach(() => folder.remove());

const LIFE_MS = 600_000;
const { identity: AGE_KEY, recipient } = await generateIdentity();

async function imported(cluster: ForeignCluster, ...args: readonly string[]) {
  const { code, stderr } = await importInto(folder, cluster, args, { SOPS_AGE_KEY: AGE_KEY });
  const text = readFileSync(folder.path('cluster.yaml'), 'utf8');
  expect(code, `${stderr}${text}`).toBe(0);
  return parse(text);
}

it(
  'Terraform: nocloud VMs and a metal worker, with a VIP beside default DHCP',
  async () => {
    const cluster = await foreignCluster(foreignSetup('0-terraform'));
    const resources = cluster.setup.machines.flatMap(({ name, ip, mac, platform, schematic }) => [
      {
        address: `talos_machine_configuration_apply.this["${name}"]`,
        type: 'talos_machine_configuration_apply',
        values: { node: ip, machine_configuration: cluster.configs.get(name) },
      },
      {
        address: `talos_image_factory_schematic.this["${name}"]`,
        type: 'talos_image_factory_schematic',
        values: { schematic: stringify(schematic) },
      },
      ...(platform === undefined
        ? []
        : [
            {
              type: 'proxmox_virtual_environment_vm',
              values: { name, node_name: 'nuc', vm_id: 7101, network_device: [{ mac_address: mac }] },
            },
          ]),
    ]);
    writeFiles(folder, { 'state.json': { values: { root_module: { resources } } } });

    const secretFlags = ['--secrets-to', 'secrets.sops.yaml', '--own-key'];
    const file = await imported(cluster, 'terraform', 'state.json', '--offline', ...secretFlags);
    const secretOf = valuesIn(
      parse((await folder.run(['secrets', 'decrypt', 'variables.sops.yaml'], { SOPS_AGE_KEY: AGE_KEY })).stdout),
    );

    expect(file.network).toMatchObject({ vip: '10.0.128.10', cni: 'none', kubeProxy: false });
    expect(file.nodes['tiles-cp-1']).toMatchObject({ platform: 'nocloud', hardware: ['qemu'] });
    expect(file.nodes['lancer'].image.extensions).toEqual(['amdgpu', 'amd-ucode']);

    const worker = {
      ip: '10.0.128.52',
      mac: '84:47:09:00:00:03',
      flags: ['--class', 'worker', '--address', '10.0.128.52/24', '--disk', 'DISK500'],
    };
    await live(folder, cluster, { worker, secretOf, talos: 'v1.14.1', kubernetes: 'v1.37.0' });
  },
  LIFE_MS,
);

it(
  'talosctl: one machine with many patches, as the node gives its config back',
  async () => {
    const cluster = await foreignCluster(foreignSetup('1-talosctl'));
    const resource = {
      node: '192.168.1.194',
      metadata: { type: 'MachineConfigs.config.talos.dev' },
      spec: cluster.configs.get('ryzen'),
    };
    writeFiles(folder, { 'configs/ryzen.yaml': stringify(resource) });

    const file = await imported(cluster, 'talosctl', 'configs');

    expect(file.nodes['ryzen'].image.extensions).toContain('kata-containers');
    expect(file.network.nameservers).toEqual(['1.1.1.1', '8.8.8.8']);
    const worker = {
      ip: '192.168.1.203',
      mac: '38:05:25:00:00:02',
      flags: ['--address', '192.168.1.203/24', '--disk', 'DISK500'],
    };
    await live(folder, cluster, { worker, talos: 'v1.13.9', kubernetes: 'v1.36.3' });
  },
  LIFE_MS,
);

it(
  'the running nodes: VMs with addresses from META in a /16, without discovery',
  async () => {
    const cluster = await foreignCluster(foreignSetup('2-meta'));

    const { text, findings, bundle, variables, files = [] } = await importRunning(cluster);
    const secretOf = valuesIn(Object.fromEntries(variables.map(({ name, value = '' }) => [name, value])));

    expect(findings).toEqual([]);
    expect(bundle).toEqual(cluster.bundle);
    writeFiles(folder, { 'cluster.yaml': text, ...Object.fromEntries(files) });
    const worker = {
      ip: '10.2.2.200',
      mac: 'bc:24:11:00:02:03',
      isVirtual: true,
      flags: ['--class', 'worker', '--address', '10.2.2.2', '--disk', 'DISK500'],
    };
    await live(folder, cluster, { worker, secretOf, talos: 'v1.12.11', kubernetes: 'v1.35.4' });
  },
  LIFE_MS,
);

it(
  'matchbox: three control planes on any physical link, and no worker yet',
  async () => {
    const cluster = await foreignCluster(foreignSetup('4-matchbox'));
    for (const { name, mac } of cluster.setup.machines) {
      const args = [
        'initrd=initramfs.xz',
        'init_on_free=1',
        'console=ttyS0',
        'talos.platform=metal',
        `talos.config=http://10.0.112.2/assets/${name}.yaml`,
      ];
      writeFiles(folder, {
        [`data/groups/${name}.json`]: { id: name, profile: name, selector: { mac } },
        [`data/profiles/${name}.json`]: { id: name, boot: { kernel: '/assets/talos/1.11.5/amd64/vmlinuz', args } },
        [`data/assets/${name}.yaml`]: cluster.configs.get(name) ?? '',
      });
    }

    const file = await imported(cluster, 'matchbox', 'data');

    expect(file.network).toMatchObject({ subnet: '10.0.0.0/9', gateway: '10.0.0.1', vip: '10.0.4.100' });
    expect(file.nodes['controlplane1']).toEqual({
      class: 'controlplane',
      address: '10.0.4.101',
      mac: '00:23:24:00:04:01',
    });
    expect(file.patches).toEqual([{ machine: { sysctls: { 'fs.inotify.max_user_instances': '8192' } } }]);

    const worker = { ip: '10.0.4.163', mac: '00:23:24:00:04:09', flags: ['--disk', 'DISK500'] };
    await live(folder, cluster, { worker, talos: 'v1.12.11', kubernetes: 'v1.35.4' });
  },
  LIFE_MS,
);

it(
  'talhelper: installers that patches pin, one of them with an older tag',
  async () => {
    const setup = foreignSetup('3-talhelper');
    const [plain, gpu] = setup.machines.map(({ schematic }) => schematicId(schematic ?? {}).id);
    const bundle = await foreignBundle(setup.talos);
    const read = (name: string) => readFileSync(`test/fixtures/take-over/3-talhelper/${name}`, 'utf8');
    const files: Record<string, string> = {
      'talconfig.yaml': read('talconfig.yaml'),
      'talenv.yaml': `${read('talenv.yaml')}PLAIN_SCHEMATIC: "${plain}"\nGPU_SCHEMATIC: "${gpu}"\n`,
      'talsecret.yaml': renderBundle(bundle),
    };
    const project = await readProject({
      file: 'talconfig.yaml',
      env: {},
      read: async (path) => (path in files ? { text: files[path] ?? '', isSecret: false } : undefined),
      has: async (path) => path in files,
    });
    const configs = project.nodes.map((node, index): [string, string] => [
      setup.machines[index]?.name ?? '',
      encodeDocumentsFor(renderAsTalhelper(project, node, bundle), setup.talos),
    ]);
    const cluster = await foreignCluster(setup, { bundle, configs: new Map(configs) });
    writeFiles(folder, files);

    const file = await imported(cluster, 'talhelper');

    expect(file.nodes['gpu-0']).toMatchObject({ talos: 'v1.11.5' });
    expect(file.hardware).toEqual(['qemu']);
    expect(file.nodes['gpu-0'].image.extensions).toContain('nonfree-kmod-nvidia-lts');
    expect(stringify(file).match(/nr_hugepages/g)).toHaveLength(1);

    const worker = {
      ip: '192.168.10.163',
      mac: 'bc:24:11:00:03:09',
      isVirtual: true,
      flags: ['--class', 'worker', '--address', '192.168.10.114', '--disk', 'DISK500'],
    };
    await live(folder, cluster, { worker, talos: 'v1.12.11', kubernetes: 'v1.35.4' });
  },
  LIFE_MS,
);

it(
  'topf: a bond and the host name from templates, and an encrypted password',
  async () => {
    const cluster = await foreignCluster(foreignSetup('topf'));
    cpSync('test/fixtures/take-over/topf', folder.path(), { recursive: true });
    const encrypted = await encryptSops(
      readFileSync(folder.path('topf.yaml'), 'utf8'),
      { recipients: [recipient], rule: { key: 'encrypted_regex', value: 'Password$' } },
      { file: 'topf.yaml', now: new Date(0), random: systemRandom },
    );
    writeFiles(folder, { 'topf.yaml': encrypted, 'secrets.yaml': renderBundle(cluster.bundle) });

    const file = await imported(cluster, 'topf', '--age', recipient);

    const text = readFileSync(folder.path('cluster.yaml'), 'utf8');
    expect(file.patches[0]).toBe('@all/10-sysctls.yaml');
    expect(file.variables).toEqual({ REGISTRY_PASSWORD: { sops: 'variables.sops.yaml#REGISTRY_PASSWORD' } });
    expect(text).toContain('# The mirror wants a login.');
    expect(text + readFileSync(folder.path('variables.sops.yaml'), 'utf8')).not.toContain('correct-horse');
    expect(file.nodes['k8s-0']).toMatchObject({ address: '192.168.42.10', mac: '58:47:ca:00:05:01' });

    const worker = {
      ip: '192.168.42.163',
      mac: '58:47:ca:00:05:09',
      flags: ['--class', 'worker', '--address', '192.168.42.12', '--disk', 'DISK500'],
    };
    const secretOf = () => 'correct-horse-battery';
    await live(folder, cluster, { worker, talos: 'v1.14.1', kubernetes: 'v1.37.0', secretOf });
  },
  LIFE_MS,
);

it(
  'a list of machines: a cluster of plain configs',
  async () => {
    const machines = ['controlplane', 'worker'].map((role, index) => ({
      name: `m${index}`,
      role,
      ip: `10.0.6.1${index}`,
      mac: `00:23:24:00:06:0${index}`,
    }));
    const versions = { name: 'plain', endpoint: 'https://10.0.6.10:6443', talos: 'v1.13.9', kubernetes: 'v1.36.3' };
    const described = machines.map((machine) => ({
      ...machine,
      patches: [stringify({ apiVersion: 'v1alpha1', kind: 'HostnameConfig', auto: 'off', hostname: machine.name })],
    }));
    const cluster = await foreignCluster(
      parse(stringify({ ...versions, prefix: 24, gateway: '10.0.6.1', machines: described })),
    );
    const nodes = machines.map(({ name, role, ip }) => ({ name, role, dhcp: ip, disk: '/dev/sda' }));
    writeFiles(folder, { 'nodes.json': { ...versions, nodes } });

    await imported(cluster, 'nodes', 'nodes.json');

    const worker = {
      ip: '10.0.6.12',
      mac: '00:23:24:00:06:09',
      flags: ['--address', '10.0.6.12/24', '--disk', 'DISK500'],
    };
    await live(folder, cluster, { worker, talos: 'v1.14.1', kubernetes: 'v1.37.0' });
  },
  LIFE_MS,
);
