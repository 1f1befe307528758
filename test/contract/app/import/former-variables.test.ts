/** What a variable has filled does not get into a cluster file, although its setting is public. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { stringify } from 'yaml';
import { exposedVariableNotes } from '../../../../src/spec/import/secret-variables.ts';
import { watchedCluster } from '../../../support/canaries/watched-cluster.ts';

const VALUES = { DOMAIN: 'hidden.example', BURST: '73915' };

const PATCH = {
  machine: {
    certSANs: ['api.${DOMAIN}'],
    sysctls: { 'kernel.domainname': '${DOMAIN}' },
    nodeLabels: { site: 'talos.${DOMAIN}', tier: 'db', '${DOMAIN}/rack': 'one' },
    kubelet: { extraArgs: { 'kube-api-burst': '${BURST}' } },
  },
};

async function clusterWithVariables() {
  const cluster = await watchedCluster('v1.13.9');
  const read = (name: string): string => readFileSync(join(cluster.folder, name), 'utf8');
  const write = (name: string, text: string): void => writeFileSync(join(cluster.folder, name), text, { mode: 0o600 });

  const plain = read('cluster.yaml');
  const variables = Object.fromEntries(Object.keys(VALUES).map((name) => [name, { file: `${name}.txt` }]));
  for (const [name, value] of Object.entries(VALUES)) write(`${name}.txt`, value);
  write('cluster.yaml', plain + stringify({ variables, patches: [PATCH] }));

  const applied = await cluster.run('apply --yes');
  expect(applied.code, applied.output).toBe(0);

  return { run: cluster.run, read, removeVariables: () => write('cluster.yaml', plain) };
}

test('`import cluster` makes variables of them again, and its first plan is empty', async () => {
  const { run, read } = await clusterWithVariables();
  await run('talosconfig --to talosconfig');

  const report = await run('import cluster --talosconfig talosconfig --to new/cluster.yaml');

  expect(report.code, report.output).toBe(0);
  expect(read('new/cluster.yaml') + report.output).not.toMatch(/hidden\.example|73915/);
  expect(read('new/cluster.yaml')).toContain('tier: db');
  expect(await run('plan -f new/cluster.yaml')).toMatchObject({ code: 0 });
});

test('a key that takes no reference is named by its line', () => {
  const notes = exposedVariableNotes('name: home\nendpoint: https://api.hidden.example:6443\n', [VALUES.DOMAIN]);

  expect(notes).toMatchObject([{ kind: 'check', place: 'line 2 of the cluster file', what: 'endpoint' }]);
});

test.each([false, true])(
  '`import live` skips them, also a number; without Kubernetes: %s',
  async (isWithoutKubernetes) => {
    const { run, read, removeVariables } = await clusterWithVariables();
    removeVariables();

    const { code, output } = await run('import live cp-1', { isWithoutKubernetes });

    expect(code, output).toBe(0);
    expect(read('cluster.yaml')).not.toMatch(/hidden\.example|73915/);
  },
);
