/**
 * `npm run test:setup [-- NAME …]`: everything that the tests with real programs need. Debian packages are installed without starting
 * their services; ready-made programs (test/real/conda.json) and built ones (test/real/programs/) go into the user's cache. What is there
 * already is left alone. What cannot be provided does not stop the rest: it is listed at the end, with exit code 1.
 */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { condaPackages, hasMicromamba } from '../test/support/conda.ts';
import { buildReal, goPrograms, realPath, removeBuildCache } from '../test/support/real.ts';
import { hasCommand, run } from './run-command.ts';
import { unpackArm64, unpackKernel } from './unpack-linux.ts';
import { pypiPackages } from '../test/support/pypi.ts';

const POLICY = '/usr/sbin/policy-rc.d';
/** Names by the reason why they are missing. */
const notProvided = new Map<string, readonly string[]>();

/** `--packages` and `--builds` are the two halves, for running them at the same time. */
async function main(words: readonly string[]): Promise<void> {
  const wants = (half: string): boolean => words.length === 0 || words.includes(half);
  if (wants('--packages')) {
    await attempt('Debian packages', installPackages);
    await attempt('a Linux kernel for virtual machines', unpackKernel);
    await attempt('Linux and iPXE for ARM64', unpackArm64);
    await provide([...Object.keys(condaPackages()), ...Object.keys(pypiPackages())]);
  }

  const built = goPrograms().flatMap(({ name, isOnRequest }) => (wants('--builds') && !isOnRequest ? [name] : []));
  await provide([...built, ...words.filter((word) => !word.startsWith('--'))]);
  if (notProvided.size === 0) return;

  const lines = [...notProvided].map(([reason, names]) => `  ${names.join(', ')}: ${reason}\n`);
  process.stderr.write(`These are not installed, so their tests are skipped:\n${lines.join('')}`);
  process.exitCode = 1;
}

async function attempt(name: string, task: () => unknown): Promise<void> {
  try {
    await task();
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    notProvided.set(reason, [...(notProvided.get(reason) ?? []), name]);
  }
}

function installPackages(): void {
  const wanted: Readonly<Record<string, string>> = JSON.parse(readFileSync('test/real/packages.json', 'utf8'));
  const missing = Object.entries(wanted).filter(([command]) => !hasCommand(command));
  if (missing.length === 0) return;

  const packages = [...new Set(missing.map(([, name]) => name))];
  if (process.getuid?.() !== 0 || !hasCommand('apt-get')) {
    throw new Error(
      `missing commands: ${missing.map(([command]) => command).join(', ')}. As root on Debian: apt-get install ${packages.join(' ')}`,
    );
  }

  process.stderr.write(`Installing Debian packages: ${packages.join(' ')}\n`);
  // Exit code 101 forbids packages to start services (Debian policy, invoke-rc.d).
  const ownPolicy = !existsSync(POLICY);
  if (ownPolicy) writeFileSync(POLICY, '#!/bin/sh\nexit 101\n', { mode: 0o755 });

  try {
    run('apt-get', ['update', '-qq']);
    run('apt-get', ['install', '-y', '-qq', '--no-install-recommends', ...packages]);
  } finally {
    if (ownPolicy) rmSync(POLICY, { force: true });
  }
}

function provideProgram(name: string): Promise<string> {
  if (name in condaPackages() && !hasMicromamba()) throw new Error('install micromamba (https://mamba.readthedocs.io)');
  if (name in pypiPackages() && !hasCommand('python3')) throw new Error('install Python 3');
  if (goPrograms().some((program) => program.name === name) && !hasCommand('go')) throw new Error('install Go');
  return buildReal(name);
}

async function provide(names: readonly string[]): Promise<void> {
  const missing = names.filter((name) => !existsSync(realPath(name) ?? ''));
  for (const name of missing) await attempt(name, () => provideProgram(name));
  const hasBuilt = missing.some((name) => !(name in { ...condaPackages(), ...pypiPackages() }));
  if (hasBuilt && process.env['ICHOR_KEEP_GOCACHE'] === undefined) await removeBuildCache();
}

// `npm test` ends the builds when a stage has failed. An orderly exit also ends the compiler.
process.once('SIGTERM', () => process.exit(143));
await main(process.argv.slice(2));
