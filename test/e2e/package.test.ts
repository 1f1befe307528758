/** The package as others install it: outside of this repository, from Git by way of a packed file. */
import { execFile, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { Sandbox, startSimulator } from '../support/cli.ts';
import { homeCluster } from '../support/home-cluster.ts';

const root = fileURLToPath(new URL('../../', import.meta.url));
const NPM_FLAGS = ['--prefer-offline', '--no-audit', '--no-fund', '--loglevel=warn'];
/** Everything that the build needs: the others would only be fetched and thrown away again. */
const BUILD_TOOLS: ReadonlySet<string> = new Set(['rolldown', 'typescript', '@types/node', 'preact']);

describe('the installed package', () => {
  const sandbox = new Sandbox();
  // The cache of packages is shared with the user who runs the tests.
  const env = { ...process.env, XDG_STATE_HOME: sandbox.path('state'), npm_config_update_notifier: 'false' };
  const run = (folder: string, command: string, args: readonly string[]): string => {
    const result = spawnSync(command, args, { cwd: sandbox.path(folder), env, encoding: 'utf8' });
    if (result.status !== 0)
      throw new Error(`${command} ${args.join(' ')} ended with ${result.status}:\n${result.stdout}${result.stderr}`);
    return result.stdout + result.stderr;
  };

  afterAll(() => sandbox.remove());

  // npm has the clone built and packed, and then unpacks that as it does a published file.
  it('is installed globally from a Git repository, and works as a program and as a library', () => {
    run('.', 'git', ['clone', '--quiet', '--depth', '1', `file://${root}`, 'source']);
    for (const name of ['package.json', 'package-lock.json']) keepBuildTools(sandbox.path('source', name));
    run('source', 'git', ['-c', 'user.name=test', '-c', 'user.email=test@example.com', 'commit', '-qam', 'Trim']);
    const global = ['--global', '--prefix', sandbox.path('prefix')];
    const installed = run('.', 'npm', ['install', ...global, ...NPM_FLAGS, `git+file://${sandbox.path('source')}`]);
    expect(installed).not.toMatch(/warn tar/i);

    mkdirSync(sandbox.path('user'));
    writeFileSync(sandbox.path('user', 'cluster.yaml'), homeCluster({ controlPlanes: 1 }));

    const rehearsal = run('user', '../prefix/bin/ichor', ['rehearse', 'cluster.yaml', '--speed', '60']);

    expect(rehearsal).toContain('done: home is up');
    // Unlike the program, the library needs the package's dependencies.
    const load = "await import('ichor'); await import('ichor/sim'); console.log('loaded')";
    expect(run('prefix/lib', process.execPath, ['--input-type=module', '-e', load])).toContain('loaded');
    expect(run('.', 'npm', ['rebuild', ...global])).toContain('rebuilt dependencies successfully');
  });

  it("runs the example of the library's guide as it is written", async () => {
    const example = /```js\n(.*?)```/s.exec(readFileSync(join(root, 'docs/guide/library.md'), 'utf8'))?.[1] ?? '';
    writeFileSync(sandbox.path('prefix/lib/example.mjs'), example);
    writeFileSync(sandbox.path('cluster.yaml'), homeCluster({ controlPlanes: 1, workers: 0 }));
    await sandbox.writeSecrets();
    const simulator = await startSimulator(sandbox, 'cluster.yaml', { speed: 120 });
    onTestFinished(async () => void (await simulator.stop()));
    const world = { ...sandbox.env, ICHOR_WORLD: simulator.world };
    expect(await sandbox.run(['apply', '--yes', '--plaintext'], world)).toMatchObject({ code: 0 });

    const options = { cwd: sandbox.folder, env: world };
    const { stdout } = await promisify(execFile)(process.execPath, ['prefix/lib/example.mjs'], options);

    expect(stdout).toContain('1 nodes, 0 failed checks');
    expect(stdout).toContain('needs reboot:cp-1');
    expect((await simulator.inspect()).calls).toMatchObject({ 'cp-1 Reboot': 1 });
  });

  it("runs the guide's example with the simulator in the same process, and ends", async () => {
    const [, example] = readFileSync(join(root, 'docs/guide/library.md'), 'utf8').matchAll(/```js\n(.*?)```/gs);
    const script = sandbox.path('prefix/lib/simulated.mjs');
    writeFileSync(script, example?.[1] ?? '');
    mkdirSync(sandbox.path('own-test'));
    writeFileSync(sandbox.path('own-test/cluster.yaml'), homeCluster({ controlPlanes: 1, workers: 0 }));

    const options = { cwd: sandbox.path('own-test'), env: sandbox.env };
    const { stdout } = await promisify(execFile)(process.execPath, [script], options);

    expect(stdout).toContain('home is up');
  });
});

function keepBuildTools(path: string): void {
  const file = JSON.parse(readFileSync(path, 'utf8'));
  const owner = file.packages?.[''] ?? file;
  owner.devDependencies = Object.fromEntries(
    Object.entries(owner.devDependencies).filter(([name]) => BUILD_TOOLS.has(name)),
  );
  writeFileSync(path, `${JSON.stringify(file, null, 2)}\n`);
}
