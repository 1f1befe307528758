/** Configs, patches and client configs from bundles and flags alone. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { CommandFolder, GENERATE_QUICKLY, runInProcess } from '../../../test/support/cli-in-process.ts';
import { homeCluster } from '../../../test/support/home-cluster.ts';
import { parseBundle } from '../../secrets/bundle.ts';

describe('the commands without a cluster file', () => {
  const folder = new CommandFolder();
  afterAll(() => folder.remove());

  it("`config generate` writes both roles' configs and a talosconfig, with shared and per-role patches", async () => {
    const { code, stderr } = await folder.run([
      'config',
      'generate',
      'demo',
      'https://10.0.4.100:6443',
      '--output-dir',
      'made',
      '--config-patch',
      'machine: { sysctls: { a.all: "1" } }',
      '--config-patch-control-plane',
      'machine: { sysctls: { b.plane: "1" } }',
      '--config-patch-worker',
      'machine: { sysctls: { c.worker: "1" } }',
    ]);
    const [plane, worker, client] = ['controlplane.yaml', 'worker.yaml', 'talosconfig'].map((name) =>
      readFileSync(folder.path('made', name), 'utf8'),
    );
    const verdicts = await Promise.all(
      ['controlplane', 'worker'].map((name) => folder.run(['config', 'validate', `made/${name}.yaml`, '--strict'])),
    );

    expect(code, stderr).toBe(0);
    expect([plane?.includes('a.all'), plane?.includes('b.plane'), plane?.includes('c.worker')]).toEqual([
      true,
      true,
      false,
    ]);
    expect([worker?.includes('a.all'), worker?.includes('b.plane'), worker?.includes('c.worker')]).toEqual([
      true,
      false,
      true,
    ]);
    expect(plane).toContain('endpoint: https://10.0.4.100:6443');
    expect(plane).toMatch(/image: \S*installer\S*:v1\.\d+\.\d+/);
    expect(client).toContain('context: demo');
    expect(verdicts.map((verdict) => verdict.code)).toEqual([0, 0]);
  });

  it('a config fragment fails validation, and the errors list the missing fields', async () => {
    writeFileSync(folder.path('cp.yaml'), 'machine:\n  certSANs: [10.0.4.100]\n');

    const { code, stdout } = await folder.run(['config', 'validate', 'cp.yaml']);

    expect(code).toBe(1);
    expect(stdout).toMatch(/the section cluster is required/);
    expect(stdout).toMatch(/machine\.ca/);
  });

  it('applying a patch twice reports the duplicated list entries', async () => {
    writeFileSync(folder.path('san.yaml'), 'machine:\n  certSANs: [10.0.4.199]\n');
    const first = await folder.run([
      'config',
      'patch',
      'made/controlplane.yaml',
      '--patch',
      '@san.yaml',
      '--output',
      'once.yaml',
    ]);
    const second = await folder.run(['config', 'patch', 'once.yaml', '--patch', '@san.yaml', '--output', 'twice.yaml']);

    expect([first.code, first.stderr]).toEqual([0, '']);
    expect(second.stderr).toMatch(/machine\.certSANs.*more than once/);
  });

  it("another cluster's context with the same name is not overwritten, and the error says why", async () => {
    for (const name of ['first', 'second']) {
      await folder.run([...GENERATE_QUICKLY, '--to', `${name}.secrets.yaml`]);
      writeFileSync(folder.path(`${name}.yaml`), homeCluster({ controlPlanes: 1, secrets: `${name}.secrets.yaml` }));
    }

    await folder.run(['talosconfig', '--file', 'first.yaml']);
    const before = readFileSync(folder.path('.talos', 'config'), 'utf8');

    const second = await folder.run(['talosconfig', '--file', 'second.yaml']);

    expect(second.code).toBe(4);
    expect(second.stderr).toMatch(/already has "home", which belongs to another cluster/);
    expect(readFileSync(folder.path('.talos', 'config'), 'utf8')).toBe(before);
  });

  it('the Terraform provider’s machine secrets and talosctl’s bundle render the same config', async () => {
    const bundle = parseBundle(readFileSync(folder.path('first.secrets.yaml'), 'utf8'), 'first.secrets.yaml');
    const pair = ({ crt, key }: { readonly crt: string; readonly key: string }) => ({ cert: crt, key });
    const { certs, secrets, cluster, trustdinfo } = bundle;
    const machineSecrets = {
      certs: {
        etcd: pair(certs.etcd),
        k8s: pair(certs.k8s),
        k8s_aggregator: pair(certs.k8saggregator),
        k8s_serviceaccount: { key: certs.k8sserviceaccount.key },
        os: pair(certs.os),
      },
      cluster,
      secrets: {
        aescbc_encryption_secret: null,
        bootstrap_token: secrets.bootstraptoken,
        secretbox_encryption_secret: secrets.secretboxencryptionsecret,
      },
      trustdinfo,
    };
    writeFileSync(
      folder.path('output.json'),
      JSON.stringify({ values: { root_module: { resources: [{ values: { machine_secrets: machineSecrets } }] } } }),
    );
    const imported = await folder.run([
      'secrets',
      'import',
      '--from-terraform',
      'output.json',
      '--plaintext',
      '--to',
      'taken.yaml',
    ]);
    writeFileSync(folder.path('taken-cluster.yaml'), homeCluster({ controlPlanes: 1, secrets: 'taken.yaml' }));

    const [ours, theirs] = await Promise.all(
      ['first.yaml', 'taken-cluster.yaml'].map((file) => folder.run(['render', '--file', file, '--show-secrets'])),
    );

    expect(imported.code, imported.stderr).toBe(0);
    expect(ours?.code).toBe(0);
    expect(theirs?.stdout).toBe(ours?.stdout);
  });
});

it.each(['doctor', 'status'])('`%s` names the talosconfig that talosctl would use, if it exists', async (command) => {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  const hint = async (env = {}): Promise<string> => (await folder.run([command], env)).stderr;

  expect(await hint()).toContain('--talosconfig FILE');
  expect((await runInProcess([command], folder.path())).stderr).toContain('--talosconfig FILE');

  mkdirSync(folder.path('.talos'));
  for (const name of ['.talos/config', 'lab']) writeFileSync(folder.path(name), 'context: lab\n');

  expect(await hint()).toContain(`--talosconfig ${folder.path('.talos/config')} `);
  expect(await hint({ TALOSCONFIG: 'lab' })).toContain('--talosconfig lab ');
  expect(await hint({ TALOSCONFIG: 'gone' })).toContain('--talosconfig FILE');
});
