/** An import encrypts each free text whole, and the cluster is then managed from the new file as if the texts were in it. */
import { execFileSync } from 'node:child_process';
import { readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { patchConfig } from '../../../../src/talos/patch/patch.ts';
import { watchedCluster } from '../../../support/canaries/watched-cluster.ts';

const UPSMON = 'MONITOR ups@nas 1 monitor Plain7words secondary\n';
const SCRIPT = '\n#!/bin/sh\n\tcurl "https://chat.example/Hook4path/${HOSTNAME}/${SITE:-home}"  \n\n';
const MANIFEST =
  'apiVersion: v1\nkind: ConfigMap\nmetadata: { name: own, namespace: default }\ndata: { login: Plain8words }\n';
const HIDDEN = /Plain\dwords|Hook4path|007341/;

const container = {
  name: 'agent',
  image: 'registry.example/agent:1',
  args: ['--join=Plain9words', '--site=${SITE}'],
  env: [{ name: 'PIN', value: '007341' }],
};

const PATCHES = [
  {
    machine: {
      sysctls: { 'vm.swappiness': '17' },
      files: [{ path: '/var/notify.sh', op: 'create', permissions: 0o700, content: SCRIPT }],
      pods: [
        {
          apiVersion: 'v1',
          kind: 'Pod',
          metadata: { name: 'agent' },
          spec: { terminationGracePeriodSeconds: 300, containers: [container] },
        },
      ],
    },
    cluster: { inlineManifests: [{ name: 'own', contents: MANIFEST }] },
  },
  {
    apiVersion: 'v1alpha1',
    kind: 'ExtensionServiceConfig',
    name: 'nut-client',
    configFiles: [{ mountPath: '/usr/local/etc/nut/upsmon.conf', content: UPSMON }],
  },
];

const KEY_FILE = 'home/.config/sops/age/keys.txt';

async function importedCluster(patches: readonly object[]) {
  const cluster = await watchedCluster('v1.13.9');
  await cluster.run('apply --yes');
  await cluster.run('talosconfig --to talosconfig');

  const texts = patches.map((patch) => stringify(patch));
  await cluster.applyByHand(patchConfig(await cluster.activeConfig(), texts, 'v1.13.9').text);

  const report = await cluster.run('import cluster --talosconfig talosconfig --to new/cluster.yaml');
  expect(report.code, report.output).toBe(0);

  return {
    ...cluster,
    report: report.output,
    file: readFileSync(join(cluster.folder, 'new/cluster.yaml'), 'utf8'),
    ichor: (words: string) => cluster.run(`${words} -f new/cluster.yaml`),
    takeKeyAway: () => renameSync(join(cluster.folder, KEY_FILE), join(cluster.folder, 'elsewhere.txt')),
  };
}

test('the import encrypts whole texts, lists them, and its first plan is empty', async () => {
  const { file, report, ichor, activeConfig } = await importedCluster(PATCHES);

  expect(file + report).not.toMatch(HIDDEN);
  expect(file).toContain('vm.swappiness: "17"');
  expect(file).toContain('image: registry.example/agent:1');
  expect(report).toMatch(/UPSMON_CONF_CONTENT +ExtensionServiceConfig\/nut-client configFiles.content/);
  expect(report).toContain('The machine configs are the same as before.');

  const before = await activeConfig();
  expect(await ichor('plan')).toMatchObject({ code: 0 });
  expect(await ichor('apply --yes')).toMatchObject({ code: 0 });
  expect(await activeConfig()).toBe(before);
  expect((await ichor('render')).output).not.toMatch(HIDDEN);
});

test('the first plan is also empty in a simulation, which has only samples for the texts', async () => {
  const { run } = await importedCluster(PATCHES);

  const { code, output } = await run('plan -f new/cluster.yaml', { isRehearsal: true });

  expect(output).toContain('Sample values are used');
  expect(code, output).toBe(0);
});

test('a text becomes readable in the way that the import says, and the plan stays empty', async () => {
  const { file, report, ichor, run, write } = await importedCluster(PATCHES);
  expect(report).toContain('`ichor secrets decrypt variables.sops.yaml` in the cluster file’s directory');

  const { output } = await run('secrets decrypt new/variables.sops.yaml');
  const text: string = parse(output).UPSMON_CONF_CONTENT;
  write('new/cluster.yaml', file.replace('${UPSMON_CONF_CONTENT}', text).replace(/^ +UPSMON_CONF_CONTENT: .*\n/m, ''));

  expect(await ichor('plan')).toMatchObject({ code: 0 });
});

test('`check` examines an encrypted text with the key, and names it without the key', async () => {
  const content = '[plugins."io.containerd.grpc.v1.cri"]\n  login = "Plain1words"\n';
  const { ichor, takeKeyAway } = await importedCluster([
    { machine: { files: [{ path: '/etc/cri/conf.d/20-customization.part', op: 'create', content }] } },
    { cluster: { inlineManifests: [{ name: 'own', contents: MANIFEST }] } },
  ]);

  const withKey = await ichor('check');
  expect(withKey.output).toContain('[cri-fragment]');
  expect(withKey.output).not.toContain('[texts-not-examined]');

  takeKeyAway();
  const withoutKey = await ichor('check --strict');
  expect(withoutKey.code, withoutKey.output).toBe(0);
  expect(withoutKey.output).toMatch(/not examined: CUSTOMIZATION_PART_CONTENT, OWN_CONTENTS \[texts-not-examined]/);
});

test('an encrypted manifest still counts as what it installs', async () => {
  const contents =
    'apiVersion: apps/v1\nkind: DaemonSet\nmetadata: { name: kube-router, namespace: kube-system }\nspec: { template: { spec: { containers: [{ name: a, image: "kube-router:2" }] } } }\n';
  const { ichor, takeKeyAway } = await importedCluster([
    { cluster: { proxy: { disabled: true }, inlineManifests: [{ name: 'router', contents }] } },
  ]);

  expect(await ichor('check')).toMatchObject({ code: 0 });
  takeKeyAway();
  expect(await ichor('check')).toMatchObject({ code: 0 });
});

test('the lines of an encrypted manifest may recur in Git', async () => {
  const { folder, write, run } = await importedCluster(PATCHES);
  write('new/app.yaml', MANIFEST.replace('Plain8words', 'none'));
  write('.gitignore', '/*\n!/new\n');
  for (const words of ['init -q', 'add -A']) execFileSync('git', words.split(' '), { cwd: folder });

  const { code, output } = await run('secrets check --staged');

  expect(code, output).toBe(0);
});
