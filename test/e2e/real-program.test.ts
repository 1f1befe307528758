/** `ichor talosctl` and `ichor kubectl` hand over to the program on the PATH; here that is a script which tells what it was given. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Sandbox } from '../support/cli.ts';
import { homeCluster } from '../support/home-cluster.ts';
import { canMakeNetwork, makeNetwork, type PrivateNetwork } from '../support/private-network.ts';
import { needs } from '../support/needs.ts';

const canRun = needs(canMakeNetwork(), 'needs a network namespace: run as root, or allow unprivileged user namespaces');
const SCRIPT = `#!/bin/sh
config="$TALOSCONFIG$KUBECONFIG"
echo "arguments: $*"
echo "mode: $(stat -c %a "$config")"
grep -E 'server:|endpoints:|nodes:|^ +- ' "$config"
if [ "$1" = sleep ]; then echo "pid: $$"; exec sleep 60; fi
exit 7
`;

let network: PrivateNetwork;
let sandbox: Sandbox;
/** In memory, and of this test alone. */
let runtime: string;

beforeAll(async () => {
  if (!canRun) return;

  network = await makeNetwork('10.0.4');
  sandbox = new Sandbox(network.launcher);
  runtime = mkdtempSync('/dev/shm/ichor-e2e-');
  sandbox.env['XDG_RUNTIME_DIR'] = runtime;
  mkdirSync(sandbox.path('bin'));

  for (const name of ['talosctl', 'kubectl']) {
    writeFileSync(sandbox.path('bin', name), SCRIPT);
    chmodSync(sandbox.path('bin', name), 0o755);
  }

  sandbox.env['PATH'] = `${sandbox.path('bin')}:${sandbox.env['PATH']}`;
  writeFileSync(sandbox.path('cluster.yaml'), homeCluster({ controlPlanes: 3 }));
  await sandbox.writeSecrets();
});
afterAll(() => {
  network?.close();
  sandbox?.remove();
  rmSync(runtime ?? '', { recursive: true, force: true });
});

it.skipIf(!canRun)(
  'talosctl gets the node, its own flags and a file that is gone afterwards; its exit code is Ichor’s',
  async () => {
    const result = await sandbox.run(['talosctl', 'cp-2', '--', 'get', 'members', '-o', 'json']);
    const refused = await sandbox.run(['talosctl', 'cp-2', '--', 'reboot']);

    expect(result.code, result.stderr).toBe(7);
    expect(result.stdout).toContain('arguments: get members -o json\nmode: 600');
    expect(result.stdout.match(/10\.0\.4\.102/g)).toHaveLength(2);
    expect(leftFiles()).toEqual([]);
    expect(refused.code).toBe(4);
    expect(refused.stderr).toContain('`ichor reboot cp-2`');
  },
);

it.skipIf(!canRun)('kubectl gets a control plane that listens where the endpoint does not', async () => {
  const nobody = await sandbox.run(['kubectl', '--', 'get', 'pods']);
  const [program = '', ...before] = network.launcher;
  const listen = "require('net').createServer().listen(6443, '10.0.4.103', () => console.log('ready'))";
  const listener = spawn(program, [...before, process.execPath, '-e', listen]);
  await once(listener.stdout, 'data');
  const third = await sandbox.run(['kubectl', '--', 'get', 'pods']);
  listener.kill();

  expect(nobody.stdout).toContain('server: https://10.0.4.100:6443');
  expect(third.stdout).toContain('server: https://10.0.4.103:6443');
});

it.skipIf(!canRun)('a flag that is meant for the program needs -- before it, and the error says so', async () => {
  const result = await sandbox.run(['kubectl', 'get', 'pods', '-A']);

  expect(result.code).toBe(1);
  expect(result.stderr).toContain('`ichor kubectl -- get pods -A`');
});

it.skipIf(!canRun)('what a killed run leaves is removed by the next one', async () => {
  const run = sandbox.start(['talosctl', 'cp-1', '--', 'sleep']);
  await run.waitFor('pid: ');
  const program = Number(/pid: (\d+)/.exec(run.output())?.[1]);
  const whileRunning = leftFiles().length;
  run.process.kill('SIGKILL');
  process.kill(program);
  await run.ended;
  const afterKill = leftFiles().length;
  await sandbox.run(['talosctl', 'cp-1', '--', 'version']);

  expect([whileRunning, afterKill, leftFiles().length]).toEqual([1, 1, 0]);
});

function leftFiles(): readonly string[] {
  return readdirSync(runtime);
}
