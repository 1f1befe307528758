/** An `ephemeral` reference may mint a key each time it is resolved, so only a command that hands out a usable config resolves it. */
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { HELP_GROUPS } from '../../../src/cli/commands.ts';
import { Lab } from '../../talos/lab/lab.ts';
import { openSimulatedBackend } from '../../talos/lab/simulated-backend.ts';
import { runOnSimulation } from '../../talos/lab/simulated-command.ts';

const DRY_RUNS = [
  ...['reboot', 'shutdown', 'rollback', 'reset', 'remove', 'power cycle', 'drill node', 'rebuild --node'].map(
    (verb) => `${verb} w-1`,
  ),

  'rebuild',
  'destroy',
  'wipe w-1 EPHEMERAL',
  'rotate talos-ca',
  'etcd defrag',
  'restore BACKUP',
  'recover --snapshot BACKUP',
];
const READING = [
  'check',
  'plan',
  'status --out seen.json',
  'plan --offline --observation seen.json',
  'doctor',
  'certificates',
  'outdated --offline',
  'diff cluster.yaml cluster.yaml',
  'render',
  'render --annotate',
  'render --output json',
  'explain cp-1 machine.type',
  'runbook w-1',
  'logs cp-1 etcd',
  'dmesg w-1',
  'services cp-1',
  'events w-1',
  'etcd status',
  'etcd alarms',
  'power status',
  'backup --plaintext',
  'backup list',
  'backup verify BACKUP',
  'restore BACKUP --rehearse',
  'image list',
  'image urls',
  'export instructions',
  'export balancer',
  'discover --subnet 10.5.0.8/29',
  'kubeconfig --to kubeconfig',
  'talosconfig --to talosconfig',
  'kubectl -- version',
  'talosctl cp-1 -- version',
  ...DRY_RUNS.map((line) => `${line} --dry-run`),
];
const NOT_LISTED = {
  sendsConfigs: ['apply', 'serve'],
  hasOwnTest: ['watch', 'ui'],
  usesSamples: ['rehearse', 'sim'],
  rendersNoFeatures: ['init', 'add', 'import', 'secrets', 'config', 'completion'],
};

let backend: Awaited<ReturnType<typeof openSimulatedBackend>>;
let lab: Lab;
let backup = '';

beforeAll(async () => {
  backend = await openSimulatedBackend({ controlPlanes: 1, workers: 1, talos: '1.13.9', kubernetes: '1.34.3' });
  lab = new Lab(backend, () => {});
  await lab.ichor('apply --yes');
  backup = /^Saved (\S+)/m.exec((await lab.ichor('backup --plaintext')).text)?.[1] ?? '';
  lab.edit((file) => {
    Object.assign(file, {
      variables: { KEY: { exec: ['/bin/sh', '-c', ': > minted; echo a-minted-key'], ephemeral: true } },
    });
    file.patches.push({ machine: { env: { KEY: '${KEY}' } } });
  });
}, 120_000);
afterAll(() => lab.close());

/** `until` stops a command that does not end by itself. */
async function run(line: string, until?: RegExp) {
  const { simulation, folder } = backend;
  const mark = join(folder, 'minted');
  rmSync(mark, { force: true });
  let text = '';
  const command = runOnSimulation(line.replace('BACKUP', backup).split(' '), {
    simulation,
    folder,
    looksReal: true,
    onLine(printed) {
      text += `${printed}\n`;
      if (until?.test(printed) === true) command.kill('SIGINT');
    },
  });

  return { code: await command.ended, text, hasMinted: existsSync(mark) };
}

test('every command is accounted for', () => {
  const known = new Set([...READING.map((line) => line.split(' ')[0]), ...Object.values(NOT_LISTED).flat()]);
  const all = Object.values(HELP_GROUPS).flatMap(({ common, rare }) => [...common, ...rare]);

  expect(all.filter((name) => !known.has(name))).toEqual([]);
});

test.each(READING)('`ichor %s` mints no key', async (line) => {
  const { code, text, hasMinted } = await run(line);

  // A line that the command does not accept would prove nothing.
  expect([0, 2, 4], text).toContain(code);
  expect(hasMinted).toBe(false);
});

test('`ichor watch`, whose loop `ichor ui` shares, mints no key', async () => {
  expect(await run('watch --listen 127.0.0.1:0', /Drift|"look|healthy/)).toMatchObject({ code: 0, hasMinted: false });
}, 60_000);

test.each(['render --to out', 'render --show-secrets', 'export configs --to configs'])(
  '`ichor %s` mints one',
  async (line) => {
    expect(await run(line)).toMatchObject({ code: 0, hasMinted: true });
  },
);
