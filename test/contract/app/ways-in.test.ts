/** Whatever a person still has of a cluster, each command says what it is, and its advice leads to a working cluster file. */
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { stringify } from 'yaml';
import { variedFile } from '../../support/checked.ts';
import { CommandFolder } from '../../support/cli-in-process.ts';
import { operatorShell } from '../../support/operator-shell.ts';

const config = (type: string): string => `version: v1alpha1\nmachine:\n  type: ${type}\n---\nkind: KubeClusterConfig\n`;
const resource = (spec: string): string =>
  stringify({ node: '10.0.4.101', metadata: { type: 'MachineConfigs.config.talos.dev' }, spec });
const NO_WAY = 'from it alone';

/** Each command, and the files that it takes. */
const COMMANDS = {
  check: /own/,
  'plan -f': /own/,
  'secrets check': /secrets/,
  'secrets import --from-bundle': /secrets/,
  'secrets import --from-controlplane-config': /plane|worker/,
  'import cluster --talosconfig': /^talosconfig/,
  'import talosctl': /plane/,
  'import talhelper': /helper/,
  'import topf': /topf/,
  'import terraform': /shown/,
  'import matchbox': /^$/,
  'import nodes': /^$/,
  restore: /etcd|tar/,
};

test.each([
  ['own.yaml', 'ichor: 1\n', '(a|an Ichor) cluster file', 'ichor check own.yaml'],
  ['plane.yaml', config('controlplane'), 'of a control plane', 'import talosctl plane.yaml'],
  ['plane-mc.yaml', resource(config('controlplane')), 'of a control plane', 'import talosctl plane-mc.yaml'],
  ['worker.yaml', config('worker'), 'of a worker', NO_WAY],
  ['worker-mc.yaml', resource(config('worker')), 'of a worker', NO_WAY],
  ['node.sops.yaml', `${config('ENC[…]')}sops: {}\n`, 'SOPS has encrypted', 'sops decrypt node.sops.yaml'],
  ['secrets.yaml', 'trustdinfo: {}\ncerts: {}\nichor: {}\n', 'secrets bundle', '--with-secrets secrets.yaml'],
  ['secrets.sops.json', '{"trustdinfo":{},"certs":{},"sops":{}}', 'secrets bundle', '--with-secrets'],
  ['talosconfig', 'context: a\ncontexts: {}\n', 'a talosconfig', '--talosconfig talosconfig'],
  ['kubeconfig', 'clusters: []\ncontexts: []\n', 'a kubeconfig', NO_WAY],
  ['helper.yaml', 'clusterName: a\nnodes: [{ hostname: a }]\n', "talhelper's", 'import talhelper helper.yaml'],
  ['my-topf.yaml', 'clusterName: a\nclusterEndpoint: b\nnodes: []\n', "topf's", 'import topf my-topf.yaml'],
  [
    'shown.json',
    '{"format_version":"1.0","terraform_version":"1.9.0"}',
    'Terraform state',
    'import terraform shown.json',
  ],
  ['terraform.tfstate', '{\n  "version": 4,\n  "terraform_version": "1.9.0"\n}', 'state file', 'terraform show -json'],
  [
    'template.yaml',
    'kind: Cluster\ntalos: {}\n---\nkind: Workers\n',
    'an Omni template',
    'neither examine nor take over',
  ],
  ['etcd.db', Buffer.from(`${'00'.repeat(16)}edda0ced`, 'hex'), 'etcd snapshot', NO_WAY],
  ['home.tar.age', 'age-encryption.org/v1\n\0', 'an Ichor backup', 'restore home.tar.age --dry-run'],
])('every command recognises %s, as its argument or in its folder', async (name, content, what, wayIn) => {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  writeFileSync(folder.path(name), content);
  const given = Object.entries(COMMANDS).flatMap(([command, taken]) => (taken.test(name) ? [] : `${command} ${name}`));
  const inFolder = ['plan', 'check .', 'import cluster', 'import talhelper', 'import topf', 'import matchbox .'];
  if (!name.startsWith('plane')) inFolder.push('import talosctl .');

  for (const line of [...given, ...(name === 'own.yaml' ? [] : inFolder)]) {
    const { code, stdout, stderr } = await folder.run(line.split(' '));

    expect.soft(code, line).toBe(1);
    expect.soft((stdout + stderr).replaceAll(/\s+/g, ' '), line).toMatch(new RegExp(`${name} is .*${what}.*${wayIn}`));
  }
});

test.each([
  ['nodes', { clusterName: 'a', nodes: [{ hostname: 'cp', role: 'controlplane', ip: '10.0.4.11' }] }],
  [
    'talhelper',
    {
      clusterName: 'a',
      endpoint: 'https://10.0.4.11:6443',
      talosVersion: 'v1.13.9',
      kubernetesVersion: 'v1.36.3',
      nodes: [
        {
          hostname: 'cp',
          controlPlane: true,
          ipAddress: '10.0.4.11',
          installDisk: '/dev/sda',
          nodeLabels: { ichor: 'a' },
        },
      ],
    },
  ],
])('import %s takes its own input that looks like another kind of file', async (tool, content) => {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  writeFileSync(folder.path('old.json'), JSON.stringify(content));

  const { stdout, stderr } = await folder.run(['import', tool, 'old.json']);

  expect(stdout, stderr).toContain('ichor: 1');
});

test('the advice leads from each file to a cluster file with an empty plan', async () => {
  const { folder, ichor } = await operatorShell(
    variedFile('secrets: secrets.yaml, scheduling: true, nodes: { w: null }'),
  );
  const read = (name: string): string => readFileSync(join(folder, name), 'utf8');
  mkdirSync(join(folder, 'old'));
  await ichor('apply --yes');
  await ichor('render --to old');
  await ichor('talosconfig --to old/talosconfig');
  await ichor('backup --to old --plaintext');
  await ichor('secrets import --from-bundle secrets.yaml --to old/secrets.sops.yaml');
  writeFileSync(join(folder, 'old/secrets.yaml'), read('secrets.yaml'));
  writeFileSync(join(folder, 'old/mc.yaml'), resource(read('old/cp.yaml')));
  const follow = async (check: string): Promise<void> => {
    const advice = (await ichor(check, 1)).replace(/If you lack.*/, '').replaceAll('ADDRESS', '10.0.4.101');
    for (const [, line = ''] of advice.matchAll(/`ichor ([^`]+)`/g))
      await ichor(line, line.startsWith('restore') ? 2 : 0);
  };
  const files = readdirSync(join(folder, 'old')).filter((name) => !name.startsWith('.'));
  expect(files).toHaveLength(6);

  for (const file of files) {
    for (const name of readdirSync(folder).filter((one) => !['old', 'home', '.sops.yaml'].includes(one)))
      rmSync(join(folder, name), { recursive: true });
    await follow(`check old/${file}`);

    expect(await ichor(file.startsWith('secrets') ? 'plan -f imported/cluster.yaml' : 'plan'), file).toContain(
      'Nothing to do',
    );
  }
});
