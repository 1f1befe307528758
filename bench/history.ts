/** `ichor secrets check --git` in a Flux repository with 10,000 commits, against `git log --all -p`. A deleted file has one secret. */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { systemRandom } from '../src/base/system.ts';
import { generateIdentity } from '../src/secrets/age.ts';
import { generateBundle, renderBundle } from '../src/secrets/bundle.ts';
import { encryptSops } from '../src/secrets/sops/file.ts';
import { SECRET_VALUES_RULE } from '../src/secrets/sops/rules.ts';
import { fluxRepository } from './flux-repository.ts';
import { benchEnvironment, median, type BenchResult } from './measure.ts';
import { specOf } from './simulated-cluster.ts';

const COMMITS = 10_000;
const RELEASES = 150;
const SECRETS = 30;
const ROUNDS = 5;

export async function benchHistory(): Promise<readonly BenchResult[]> {
  const cwd = mkdtempSync(join(tmpdir(), 'ichor-bench-'));
  const { identity, recipient } = await generateIdentity();
  const options = { cwd, env: { ...benchEnvironment(), SOPS_AGE_KEY: identity } };
  const check = (what: string): void => {
    const said = execFileSync(
      process.execPath,
      [resolve('bin/ichor.js'), 'secrets', 'check', what],
      options,
    ).toString();
    if (!said.includes('in the clear: trustd-token')) throw new Error(`the leak was not found: ${said}`);
  };

  try {
    execFileSync('git', ['init', '--quiet', '--initial-branch=main'], options);
    execFileSync('git', ['fast-import', '--quiet'], { ...options, input: await historyFor(recipient) });
    execFileSync('git', ['reset', '--quiet', '--hard'], options);

    // Packs it as a server would.
    execFileSync('git', ['repack', '-adfq'], options);
    const rounds = Array.from({ length: ROUNDS }, () => ({
      log: secondsOf(() => execFileSync('git', ['log', '--all', '-p'], { ...options, stdio: 'ignore' })),
      'secrets.sops.yaml': secondsOf(() => check('secrets.sops.yaml')),
      '--git': secondsOf(() => check('--git')),
    }));

    return (['secrets.sops.yaml', '--git'] as const).map((what) => ({
      name: `ichor secrets check ${what} on ${COMMITS} commits, against git log --all -p`,
      value: median(rounds.map((round) => round[what] / round.log)),
      unit: 'ratio',
      limit: { atMost: 2 },
      detail: `${median(rounds.map((round) => round[what])).toFixed(2)} and ${median(rounds.map(({ log }) => log)).toFixed(2)} s`,
    }));
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

function secondsOf(work: () => unknown): number {
  const start = performance.now();
  work();
  return (performance.now() - start) / 1000;
}

/** The input of `git fast-import`. Each commit changes one line of one release, as Renovate does. */
async function historyFor(recipient: string): Promise<string> {
  const context = { file: 'a.yaml', now: new Date(), random: systemRandom };
  const bundle = await generateBundle({ ...context, talos: 'v1.14.1' });
  const files = new Map(fluxRepository(RELEASES));
  const releases = [...files].filter(([, text]) => /^kind: HelmRelease/m.test(text));
  files.set('cluster.yaml', `${specOf(3).replace(/^secrets:.*\n/m, '')}secrets: secrets.sops.yaml\n`);
  files.set('.sops.yaml', `creation_rules: [{ age: ${recipient} }]\n`);
  files.set('secrets.sops.yaml', await encryptSops(renderBundle(bundle), { recipients: [recipient] }, context));

  for (let index = 0; index < SECRETS; index += 1) {
    const values = `  host: db.example\n  password: p${randomBytes(12).toString('hex')}\n  token: t${randomBytes(20).toString('hex')}\n`;
    const plain = `kind: Secret\nmetadata:\n  name: s${index}\nstringData:\n${values}`;
    files.set(
      `secrets/${index}.sops.yaml`,
      await encryptSops(plain, { recipients: [recipient], rule: SECRET_VALUES_RULE }, context),
    );
  }

  files.set('notes.txt', bundle.trustdinfo.token);
  const changes = [[...files].map(([path, text]) => changeOf(path, text)).join(''), 'D notes.txt\n'];

  while (changes.length < COMMITS) {
    const [path = '', text = ''] = releases[changes.length % releases.length] ?? [];
    changes.push(changeOf(path, `${text}# update ${changes.length}\n`));
  }

  return changes
    .map(
      (change, index) =>
        `commit refs/heads/main\ncommitter A <a@example.org> ${1.7e9 + index} +0000\ndata 7\nUpdate\n${change}`,
    )
    .join('\n');
}

function changeOf(path: string, text: string): string {
  return `M 100644 inline ${path}\ndata ${Buffer.byteLength(text)}\n${text}\n`;
}
