/** The steps of .github/workflows/qemu.yml: `node tools/run.js test/talos/qemu/main.ts STEP JOB`. They are meant for a runner that is thrown away. */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { stringify } from 'yaml';
import { readTextFileIfThere } from '../../../src/base/text-file.ts';
import { createGitServer } from '../../support/git-server.ts';
import { keepEvidence } from './evidence.ts';
import {
  addressesOf,
  consentsFor,
  GATEWAY,
  jobOnPublished,
  JOBS,
  NEWEST,
  newestPublished,
  README_MACHINES,
  SUBNET,
  WITHOUT_TIME_SYNC,
  type Job,
  type Machines,
} from './jobs.ts';

/** Outside the checkout, since `init --repo` looks for a Git repository above its folder. Short, since QEMU's sockets lie in it. */
const WORK = '/tmp/qemu';
const CLUSTER = 'ci';
const GIT = { port: 8001, token: 'token-of-the-local-git-server' };

const [step, name = ''] = process.argv.slice(2);
// The step `versions` chooses it, and the workflow passes it on to the later steps.
const talos = process.env['TALOS'] ?? NEWEST.talos;
const chosen = name === 'newest-talos' ? jobOnPublished(talos) : JOBS[name];
if (chosen === undefined && name !== 'readme')
  throw new Error(`name a job: readme, newest-talos, ${Object.keys(JOBS).join(', ')}`);

const project = chosen === undefined ? join(WORK, 'ops') : resolve('tmp/given/qemu');

if (step === 'versions') printVersions();
else if (step === 'machines') await startMachines(chosen?.machines ?? README_MACHINES);
else if (step === 'run') process.exitCode = await (chosen === undefined ? followReadme() : runScenarios(chosen));
else if (step === 'evidence') await collectEvidence();
else throw new Error('name a step: versions, machines, run, evidence');

function printVersions(): void {
  const wanted = name === 'newest-talos' ? newestPublished(publishedTags()) : NEWEST.talos;

  process.stdout.write(`TALOS=${wanted}\nKUBERNETES=${NEWEST.kubernetes}\n`);
}

function publishedTags(): readonly string[] {
  const args = ['release', 'list', '--repo=siderolabs/talos', '--json=tagName', '--jq=.[].tagName'];

  return execFileSync('gh', args, { encoding: 'utf8' }).split('\n');
}

/** A standard runner has 16 GB, and carries about 7 GiB of machines: three small ones, or two larger ones. */
async function startMachines(machines: Machines): Promise<void> {
  const flags = {
    name: CLUSTER,
    state: WORK,
    cidr: SUBNET,
    presets: 'iso,maintenance',
    'talos-version': machines.talos,
    'kubernetes-version': machines.kubernetes.slice(1),
    controlplanes: machines.controlPlanes,
    workers: machines.workers,
    'memory-controlplanes': machines.controlPlanes === 1 ? '4GiB' : '2GiB',
    'memory-workers': '3GiB',
    disks: 'virtio:40GiB',
  };
  const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);

  // With the preset `maintenance`, talosctl writes unused configs into its folder, and does not wait for the machines.
  mkdirSync(WORK, { recursive: true });
  execFileSync('sudo', ['talosctl', 'cluster', 'create', 'qemu', ...args], { cwd: WORK, stdio: 'inherit' });

  for (const address of addressesOf(machines)) {
    const query = ['get', 'discoveredvolumes', 'vda', '--insecure', '--nodes', address];

    while (spawnSync('talosctl', query, { stdio: 'inherit', timeout: 30_000 }).status !== 0) await wait(5_000);
  }
}

function runScenarios(job: Job): Promise<number> {
  const file = join(WORK, 'given.yaml');
  writeFileSync(file, stringify(job.file));

  return run(process.execPath, [
    'tools/test-talos.ts',
    `--file=${file}`,
    `--confirm=${consentsFor(job).join(',')}`,
    `--only=${job.only.join(',')}`,
    ...Object.entries(job.upgrades).map(([part, version]) => `--upgrade-${part}=${version}`),
    ...(job.keepsStack ? ['--keep-stack'] : []),
  ]);
}

async function followReadme(): Promise<number> {
  const served = join(WORK, 'git');
  execFileSync('git', ['init', '--bare', '--initial-branch=main', join(served, 'ops')]);
  execFileSync('git', ['-C', join(served, 'ops'), 'config', 'http.receivepack', 'true']);
  mkdirSync(project);

  const server = createGitServer(served, () => `git:${GIT.token}`).listen(GIT.port, GATEWAY);
  await once(server, 'listening');

  const env = {
    ...process.env,
    SUBNET,
    REPOSITORY: `http://${GATEWAY}:${GIT.port}/ops`,
    GIT_TOKEN: GIT.token,
    PATCH: JSON.stringify(WITHOUT_TIME_SYNC),
  };

  try {
    return await run('bash', [resolve('test/talos/qemu/readme.sh')], { cwd: project, env });
  } finally {
    server.close();
    server.closeAllConnections();
  }
}

async function collectEvidence(): Promise<void> {
  if (existsSync(join(project, 'cluster.yaml'))) {
    const args = ['doctor', '--verbose', '--report', 'doctor.json'];
    const { stdout, stderr } = spawnSync('ichor', args, { cwd: project, encoding: 'utf8', timeout: 300_000 });

    writeFileSync(join(project, 'doctor.txt'), `${stdout}${stderr}`);
  }

  const machines = join(WORK, CLUSTER);
  if (existsSync(machines)) execFileSync('sudo', ['chmod', '-R', 'a+rX', machines]);

  const configHome = process.env['XDG_CONFIG_HOME'] ?? join(homedir(), '.config');
  const ageKeys = readTextFileIfThere(join(configHome, 'sops/age/keys.txt'))?.match(/^AGE-SECRET-KEY-\S+/gm) ?? [];

  await keepEvidence({ project, machines, to: 'tmp/evidence' }, [GIT.token, ...ageKeys]);
}

async function run(program: string, args: readonly string[], options: object = {}): Promise<number> {
  const [code] = await once(spawn(program, args, { ...options, stdio: 'inherit' }), 'exit');

  return code ?? 1;
}
