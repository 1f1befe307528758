/** Secrets that are other ones each time, on machines that the commands take for real ones: to simulated machines only samples go. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Sandbox, startSimulator, type CliResult, type Simulator } from '../support/cli.ts';
import { homeCluster } from '../support/home-cluster.ts';
import { canMakeNetwork, makeNetwork, type PrivateNetwork } from '../support/private-network.ts';
import { noteSkip } from '../support/real.ts';

const canRun = canMakeNetwork();
if (!canRun) noteSkip('no network namespace can be made here: run as root, or allow unprivileged user namespaces');

/** Prints another key each time, and keeps count. */
const MINT = `echo >> minted\nprintf 'headscale-key-%034d' "$(wc -l < minted)"\n`;
const features = (server: string): string =>
  `features: { tailscale: { authKey: { exec: [sh, mint.sh], ephemeral: true }, loginServer: "https://${server}.example" } }\n`;

describe.skipIf(!canRun)('a key that is minted for one use', () => {
  let network: PrivateNetwork;
  let sandbox: Sandbox;
  let machines: Simulator;

  const write = (server: string): void =>
    writeFileSync(sandbox.path('cluster.yaml'), homeCluster({ controlPlanes: 1, more: features(server) }));
  const minted = (): number =>
    existsSync(sandbox.path('minted')) ? readFileSync(sandbox.path('minted'), 'utf8').length : 0;
  const plan = async (): Promise<CliResult & { readonly keys: number }> => {
    const before = minted();
    const result = await sandbox.run(['plan']);
    return { ...result, keys: minted() - before };
  };

  beforeAll(async () => {
    network = await makeNetwork('10.0.4');
    sandbox = new Sandbox(network.launcher);
    writeFileSync(sandbox.path('mint.sh'), MINT);
    write('headscale');
    await sandbox.writeSecrets();
    machines = await startSimulator(sandbox, 'cluster.yaml', { speed: 40, args: ['--real-addresses'] });

    // The machines answer at their real addresses, the factory only at that of the world file.
    await sandbox.run(['image', 'submit', '--world', machines.world]);
  });

  afterAll(async () => {
    await machines?.stop();
    network?.close();
    sandbox?.remove();
  });

  it('is fetched by the run that sends configs and by no plan; the node that got it does not differ from a later one', async () => {
    const first = await plan();
    const applied = await sandbox.run(['apply', '--yes', '--no-submit']);
    const later = await plan();
    const again = await sandbox.run(['apply', '--yes', '--no-submit']);

    expect([first.code, first.keys], first.stderr).toEqual([2, 0]);
    expect(applied.code, applied.stderr).toBe(0);
    expect([later.code, later.keys, later.stdout.trim()], later.stderr).toEqual([
      0,
      0,
      'Nothing to do: every node matches the file.',
    ]);
    expect(again.code, again.stderr).toBe(0);
    expect(applied.stderr).toContain('machine config sent');
    expect(again.stderr).not.toContain('machine config sent');
    expect(minted()).toBe(2);
    for (const { stdout, stderr } of [first, applied, later, again])
      expect(stdout + stderr).not.toContain('headscale-key-');
  });

  it('hides no other difference of the same document', async () => {
    write('another');

    const { code, stdout, keys } = await plan();

    expect([code, keys]).toEqual([2, 0]);
    expect(stdout).toContain('environment TS_EXTRA_ARGS');
  });
});
