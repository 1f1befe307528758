/** What an old project knows or computes reaches the cluster file, or the report names it. */
import { chmodSync, cpSync, existsSync, readFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { parse, parseDocument, stringify, visit } from 'yaml';
import { generateConfig } from '../../src/talos/generate/generate.ts';
import { schematicId } from '../../src/talos/schematic/schematic.ts';
import { CommandFolder } from '../support/cli-in-process.ts';
import { writeFiles } from '../support/imported-life.ts';
import { bundle, BUNDLE_FILE } from '../support/talhelper-import.ts';

let folder: CommandFolder;
beforeEach(() => {
  folder = new CommandFolder();
  cpSync(BUNDLE_FILE, folder.path('secrets.yaml'));
});
afterEach(() => folder.remove());

const read = (path: string): string => (existsSync(folder.path(path)) ? readFileSync(folder.path(path), 'utf8') : '');

async function imported(files: Parameters<typeof writeFiles>[1], ...args: readonly string[]) {
  writeFiles(folder, files);
  const { code, stderr } = await folder.run(['import', ...args, '--offline', '--to', 'cluster.yaml']);
  expect(code, stderr).toBe(0);
  expect(stderr).not.toMatch(/not explained|Not compared/);
  return { report: stderr, file: parse(read('cluster.yaml')) };
}

const document = (kind: string, body: string): string => `apiVersion: v1alpha1\nkind: ${kind}\n${body}\n`;

describe('topf', () => {
  const project = (talos = 'v1.13.9') => ({
    'topf.yaml': stringify({
      clusterName: 't',
      clusterEndpoint: 'https://10.0.4.11:6443',
      talosVersion: talos,
      kubernetesVersion: 'v1.36.3',
      nodes: [{ host: 'a', ip: '10.0.4.11', role: 'control-plane', data: { rack: 'r7' } }],
    }),
    'all/0.yaml.tpl': talos.startsWith('v1.13')
      ? 'machine: { install: { disk: /dev/sda } }'
      : document('UnattendedInstallConfig', `provisioning: { diskSelector: { match: 'disk.serial == "S1"' } }`),
  });

  async function renderedWorker(file: { readonly nodes: object }, change: object = {}): Promise<string> {
    const next = { role: 'worker', address: { reserved: '10.0.4.21' }, install: { disk: '/dev/sda' } };
    writeFiles(folder, { 'cluster.yaml': stringify({ ...file, ...change, nodes: { ...file.nodes, next } }) });
    const { code, stdout, stderr } = await folder.run(['render', '--node', 'next', '--show-secrets']);
    expect(code, stderr).toBe(0);
    return stdout;
  }

  it('the kubelet image of a template follows `kubernetes`, and an unset `wipe` stays true', async () => {
    const kubelet = 'machine: { kubelet: { image: "ghcr.io/siderolabs/kubelet:{{ .KubernetesVersion }}" } }';
    const template = `${document('KubeletConfig', '$patch: delete')}---\n${kubelet}`;

    const { file } = await imported({ ...project('v1.14.1'), 'all/k.yaml.tpl': template }, 'topf');

    expect(file.nodes.a.install.wipe).toBe(true);
    expect(await renderedWorker(file, { kubernetes: 'v1.37.0' })).toContain('kubelet:v1.37.0');
  });

  it('a new node gets its own name and address and the common settings, but nothing of another node or role', async () => {
    const template = `machine:
  kubelet: { nodeIP: { validSubnets: [10.0.4.0/24] } }
  nodeAnnotations:
    who: {{ .Node.Host }} at {{ .Node.IP }} on {{ .TalosVersion }}
    rack: {{ .Node.Data.rack }}
    {{ if eq .Node.Role "control-plane" }}leads: always{{ end }}`;
    const files = {
      'all/1.yaml.tpl': template,
      'all/2.yaml.tpl': 'machine: { env: { LOUD: {{ upper .Node.Host }} } }',
    };

    const { file, report } = await imported({ ...project(), ...files }, 'topf');
    const config = await renderedWorker(file, { talos: 'v1.13.8' });

    expect(config).toContain('who: next at 10.0.4.21 on v1.13.8');
    expect(config).toContain('- 10.0.4.0/24');
    expect(config).not.toMatch(/rack:|LOUD:|leads:/);
    expect(report).toMatch(/all\/1\.yaml\.tpl, all\/2\.yaml\.tpl: .*A new node needs its own copy/);
  });

  it.each([
    ['{{ semverCompare ">=1.14.0" .TalosVersion }}', 'talos'],
    ['{{ trunc 5 .KubernetesVersion }}', 'kubernetes'],
    ['{{ .Node.ResolvedSchematicID }}', 'image'],
  ])('the report says that %s does not follow `%s`', async (value, key) => {
    const { report } = await imported(
      { ...project(), 'all/1.yaml.tpl': `machine: { nodeAnnotations: { a: 'x${value}' } }` },
      'topf',
    );

    expect(report).toContain(`all/1.yaml.tpl: values computed from \`${key}\``);
  });

  it.each([
    [
      '{ secureboot: { includeWellKnownCertificates: true }, systemExtensions: { officialExtensions: [siderolabs/i915] } }',
      /`secureboot`.*siderolabs\/i915/,
    ],
    [
      '{ systemExtensions: { officialExtensions: [siderolabs/nonfree-kmod-nvidia-lts, siderolabs/nvidia-container-toolkit-lts] } }',
      /a: an NVIDIA driver without `features.nvidia`/,
    ],
  ])('the report has advice on the schematic %s', async (customization, advice) => {
    const files = {
      'all/m.yaml':
        'machine: { kernel: { modules: [{ name: nvidia }, { name: nvidia_uvm }, { name: nvidia_drm }, { name: nvidia_modeset }] } }',
      's.yaml': `customization: ${customization}`,
      'topf.yaml': `${project()['topf.yaml']}schematicId: "@s.yaml"`,
    };

    expect((await imported({ ...project(), ...files }, 'topf')).report).toMatch(advice);
  });

  it('a bundle that git-crypt has locked does not stop the import', async () => {
    const { report } = await imported({ ...project(), 'secrets.yaml': '\0GITCRYPT\0\0' }, 'topf');

    expect(report).toContain('secrets.yaml: the bundle is used unchanged, but could not be opened now');
  });

  it('a bundle of vals references stays in use', async () => {
    const references = parseDocument(read('secrets.yaml'));
    visit(references, {
      Scalar: (key, scalar) => void (key === 'value' && (scalar.value = `ref+echo://${String(scalar.value)}`)),
    });
    const { file } = await imported(
      { ...project(), 'secrets.yaml': String(references), 'bin/vals': '#!/bin/sh\necho "${2#ref+echo://}"\n' },
      'topf',
    );
    chmodSync(folder.path('bin/vals'), 0o755);

    const rendered = await folder.run(['render', '--show-secrets'], { PATH: folder.path('bin') });

    expect(file.secrets).toBe('secrets.yaml');
    expect(rendered.stdout, rendered.stderr).toContain(`token: ${bundle.trustdinfo.token}`);
  });
});

function configsFor(talos: string, ...all: readonly string[]) {
  const options = { installDisk: '/dev/sda', installImage: `ghcr.io/siderolabs/installer:${talos}` };
  return generateConfig({
    clusterName: 'home',
    endpoint: 'https://10.0.4.11:6443',
    bundle,
    talos,
    kubernetes: 'v1.35.1',
    options,
    patches: { all },
  });
}

describe('Terraform', () => {
  const configs = configsFor('v1.12.0');
  const schematic = 'customization: { systemExtensions: { officialExtensions: [siderolabs/iscsi-tools] } }';
  const { id } = schematicId(schematic);
  const resource = (type: string, values: object) => ({ address: `${type}.this`, type, values });
  const download = (version: string, format: string) =>
    resource('proxmox_virtual_environment_download_file', {
      id: `local:${version}`,
      url: `https://factory.talos.dev/image/${id}/${version}/nocloud-amd64.${format}`,
    });
  const importedState = (...more: readonly object[]) => {
    const plane = resource('talos_machine_configuration_apply', {
      node: '10.0.4.11',
      machine_configuration: configs.controlplane,
    });
    const resources = [plane, resource('talos_image_factory_schematic', { schematic }), ...more];
    return imported({ 'state.json': { values: { root_module: { resources } } } }, 'terraform', 'state.json');
  };
  const vm = resource('proxmox_virtual_environment_vm', {
    name: 'cp',
    ipv4_addresses: [['10.0.4.11']],
    disk: [{ file_id: 'local:v1.12.6' }],
  });

  it.each([
    ['the only disk image', [download('v1.12.6', 'raw.gz')]],
    ['the disk image of its VM', [download('v1.12.7', 'qcow2'), download('v1.12.6', 'qcow2'), vm]],
    [
      'talos_machine',
      [resource('talos_machine', { node: '10.0.4.11', image: `factory.talos.dev/nocloud-installer/${id}:v1.12.6` })],
    ],
  ])('a node gets version, platform and extensions from %s', async (_, resources) => {
    const { file } = await importedState(...resources);

    expect(file.talos).toBe('v1.12.6');
    expect(Object.values(file.nodes)).toMatchObject([{ platform: 'nocloud', image: { extensions: ['iscsi-tools'] } }]);
  });

  it.each([
    ['an ISO, which installs another image', [download('v1.12.6', 'iso')]],
    ['two disk images', [download('v1.12.7', 'qcow2'), download('v1.12.6', 'qcow2')]],
  ])('the schematic of %s is reported as not carried over', async (_, resources) => {
    const { file, report } = await importedState(...resources);

    expect(file.talos).toBe('v1.12.0');
    expect(report).toMatch(/Not carried over:\n.*schematic \w+ at v1\.12\.6/);
  });

  it('talos_machine gives a node or a note, and talos_cluster the Kubernetes version', async () => {
    const { worker } = configsFor(
      'v1.12.0',
      'cluster: { apiServer: { image: "registry.k8s.io/kube-apiserver:v1.35.1" } }',
    );

    const { file, report } = await importedState(
      resource('talos_machine', { node: '10.0.4.21', machine_configuration: worker }),
      resource('talos_machine', { node: '10.0.4.22', machine_configuration: null }),
      resource('talos_cluster', { kubernetes_version: '1.35.4' }),
    );

    expect([Object.keys(file.nodes).length, file.kubernetes]).toEqual([2, 'v1.35.4']);
    expect(report).toContain('the node 10.0.4.22');
    expect(report.match(/.*talos_cluster\.this/g)).toEqual(['  terraform state rm talos_cluster.this']);
  });
});

it('a rendered chart goes into a file of its own, with its placeholders', async () => {
  const data = { run: 'cp a ${BIN_PATH}/a\n'.repeat(900) };
  const contents = stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' }, data });
  const { controlplane } = configsFor(
    'v1.13.9',
    stringify({ cluster: { inlineManifests: [{ name: 'chart', contents }] } }),
  );

  const { file } = await imported(
    { 'c/10.0.4.11.yaml': controlplane, 'inline-manifests.patch.yaml': '# mine' },
    'talosctl',
    'c',
  );

  expect(file.literal).toEqual(['${BIN_PATH}']);
  expect(JSON.stringify(file.nodes)).toContain('10.0.4.11');
  expect(read('cluster.yaml').length).toBeLessThan(2_000);
  expect(read('inline-manifests.patch.yaml')).toBe('# mine');
  expect((await folder.run(['check'])).code).toBe(0);
});

it('an empty list of JWT authenticators is no difference', async () => {
  const { controlplane } = configsFor('v1.14.1', document('KubeAuthenticationConfig', 'configuration: { jwt: [] }'));

  expect((await imported({ 'c/10.0.4.11.yaml': controlplane }, 'talosctl', 'c')).report).not.toContain('jwt');
});

it('a kubelet argument that tries to remove a label is left out, with a note', async () => {
  const { controlplane } = configsFor(
    'v1.12.0',
    'machine: { kubelet: { extraArgs: { node-labels: "!node.kubernetes.io/a" } } }',
  );

  const { report } = await imported({ 'c/10.0.4.11.yaml': controlplane }, 'talosctl', 'c');

  expect(report).toMatch(/Not carried over:\n.*node-labels/);
});

const ALIASES = Array.from({ length: 9 }, (_, at) => `a${at + 1}: &a${at + 1} [${`*a${at},`.repeat(9)}]`).join('\n');

it.each([
  ['import topf', 'topf.yaml', /topf\.yaml: .*200,000 values/, `a0: &a0 x\n${ALIASES}`],
  ['import talhelper', 'talconfig.yaml', /200,000 values/, `a0: &a0 x\n${ALIASES}`],
  ['import talosctl', 'a.yaml', /200,000 values/, `a0: &a0 x\n${ALIASES}`],
  ['import topf', 'topf.yaml', /topf\.yaml is empty/, '# nothing\n'],
  [
    'doctor --from',
    'r.json',
    /r\.json is a damaged report/,
    '{"v":1,"nodes":[{}],"findings":[],"conditions":[],"unread":[]}',
  ],
])('%s %s refuses with %s', async (command, name, message, text) => {
  writeFiles(folder, { [name]: text });

  expect(await folder.run([...command.split(' '), name])).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(message),
  });
});
