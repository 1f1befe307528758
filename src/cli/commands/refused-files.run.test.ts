/** Tests cluster file errors that stop a command before it contacts a machine, and the resolution of secret references. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CommandFolder, GENERATE_QUICKLY } from '../../../test/support/cli-in-process.ts';
import { homeCluster } from '../../../test/support/home-cluster.ts';
import { generateIdentity } from '../../secrets/age.ts';

const one = (more: string): string => homeCluster({ controlPlanes: 1, more });

describe('mistakes in a cluster file', () => {
  const folder = new CommandFolder();
  beforeAll(() => folder.run([...GENERATE_QUICKLY, '--to', 'secrets.yaml']));
  afterAll(() => folder.remove());

  const write = (name: string, text: string): string => {
    writeFileSync(folder.path(name), text);
    return name;
  };

  const expectRefused = async (more: string, expected: RegExp): Promise<void> => {
    const file = write('refused.yaml', one(more));
    const check = await folder.run(['check', file]);
    const apply = await folder.run(['apply', '--file', file, '--yes']);

    expect(check.code, check.stderr).toBe(1);
    expect(check.stdout).toMatch(expected);
    expect([apply.code, apply.stdout]).toEqual([1, '']);
    expect(apply.stderr).toMatch(expected);
  };

  it("etcd on the tailnet's range is only a warning, since it works while Tailscale runs", async () => {
    const file = write('tailnet.yaml', one('patches: [{ cluster: { etcd: { advertisedSubnets: [100.64.0.0/10] } } }]'));
    const check = await folder.run(['check', file]);

    expect(check.stdout).toMatch(/warning: .*only while the Tailscale extension runs.*depends-on-extension/);
    expect(check.code).toBe(0);
  });

  it('check and apply refuse two patches that write a file to the same path', () =>
    expectRefused(
      'patches: [{ machine: { files: [{ path: /etc/cri/conf.d/20-customization.part, op: create, content: a }] } }, { machine: { files: [{ path: /etc/cri/conf.d/20-customization.part, op: create, content: b }] } }]',
      /written twice on `cp-1`.*duplicate-file/,
    ));

  it('check and apply refuse a JSON patch on a multi-document config', () =>
    expectRefused(
      'patches: [[{ op: replace, path: /machine/install/wipe, value: true }]]',
      /accepts a JSON patch \(RFC 6902\) only for a single-document config.*HostnameConfig.* from Talos itself.*strategic merge/s,
    ));

  it('check and apply refuse an environment variable with an empty value', () =>
    expectRefused(
      'image: { extensions: [tailscale] }\npatches: [{ apiVersion: v1alpha1, kind: ExtensionServiceConfig, name: tailscale, environment: ["TS_AUTHKEY="] }]',
      /`TS_AUTHKEY=` has no value.*empty-value/s,
    ));

  it('check and apply refuse a config that Talos would reject', () =>
    expectRefused(
      'patches: [{ machine: { features: { kubernetesTalosAPIAccess: { enabled: true, allowedRoles: [os:nope], allowedKubernetesNamespaces: [a] } } } }]',
      /kubernetesTalosAPIAccess.*not a role.*talos-refuses/s,
    ));

  it('render refuses a config that Talos would reject, but export writes it and reports the error', async () => {
    const patches = 'patches: [{ machine: { kubelet: { nodeIP: { validSubnets: [nonsense] } } } }]';
    const file = write('nonsense.yaml', one(patches));

    const rendered = await folder.run(['render', '--file', file, '--to', 'rendered']);
    const left = await folder.run(['export', '--file', file, '--to', 'left']);

    expect(rendered.code).toBe(1);
    expect(rendered.stderr).toMatch(/validSubnets\[0\].*talos-refuses/);
    expect(readdirSync(folder.path('rendered'))).toEqual([]);
    expect(left.code).toBe(0);
    expect(left.stderr).toMatch(/validSubnets\[0\].*talos-refuses/);
    expect(readFileSync(folder.path('left', 'cp-1.yaml'), 'utf8')).toContain('nonsense');
  });

  it('volumes that do not fit on the declared disk are refused, with the shortfall', async () => {
    const text = one('').replace(
      'install: {',
      'proxmox: { disk: 40GB }, volumes: { EPHEMERAL: { size: 20GB, disk: { type: virtio } }, data: { size: 39GB, disk: { type: virtio } } }, install: {',
    );

    const { code, stdout } = await folder.run(['check', write('over.yaml', text)]);

    expect(code).toBe(1);
    expect(stdout).toMatch(/which is [\d.]+ GB more than the disk's 40\.0 GB/);
  });

  it('a missing secret ends the run with an error that names its reference and shows no secret values', async () => {
    const byEnv = write(
      'env.yaml',
      one(
        'features: { tailscale: { authKey: { env: HEADSCALE_AUTH_KEY }, loginServer: "https://headscale.example" } }',
      ),
    );
    const bySops = write(
      'sops.yaml',
      one(
        'features: { tailscale: { authKey: { sops: keys.sops.yaml#headscale }, loginServer: "https://headscale.example" } }',
      ),
    );
    const { identity, recipient } = await generateIdentity();
    write('keys.sops.yaml', 'other: very-secret-other-key\n');
    await folder.run(['secrets', 'encrypt', 'keys.sops.yaml', '--age', recipient]);

    const env = await folder.run(['render', '--file', byEnv]);
    const sops = await folder.run(['render', '--file', bySops], { SOPS_AGE_KEY: identity });

    expect([env.code, env.stdout]).toEqual([1, '']);
    expect(env.stderr).toContain('HEADSCALE_AUTH_KEY');
    expect([sops.code, sops.stdout]).toEqual([1, '']);
    expect(sops.stderr).toContain('headscale');
    expect(sops.stderr).not.toContain('very-secret');
  });

  it('the key is read from the SOPS file or the environment that the reference names, and is written to no other file', async () => {
    const { identity, recipient } = await generateIdentity();
    write('vault.sops.yaml', 'headscale: 0123456789abcdef-from-sops\n');
    await folder.run(['secrets', 'encrypt', 'vault.sops.yaml', '--age', recipient]);
    const feature = (reference: string): string =>
      one(`features: { tailscale: { authKey: { ${reference} }, loginServer: "https://headscale.example" } }`);
    const bySops = write('by-sops.yaml', feature('sops: vault.sops.yaml#headscale'));
    const byEnv = write('by-env.yaml', feature('env: HEADSCALE_AUTH_KEY'));
    const environment = { SOPS_AGE_KEY: identity, HEADSCALE_AUTH_KEY: '0123456789abcdef-from-env' };

    const shown = await Promise.all(
      [bySops, byEnv].map((file) => folder.run(['render', '--file', file, '--show-secrets'], environment)),
    );
    const hidden = await folder.run(['render', '--file', bySops], environment);

    expect(shown.map(({ stdout }) => /TS_AUTHKEY=(\S+)/.exec(stdout)?.[1])).toEqual([
      '0123456789abcdef-from-sops',
      '0123456789abcdef-from-env',
    ]);
    expect(hidden.stdout).not.toContain('from-sops');
    expect(readFileSync(folder.path('vault.sops.yaml'), 'utf8')).not.toContain('from-sops');
  });
});
