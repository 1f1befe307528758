/** Starts the installed `sops`, on files in a private temporary folder that hold only public keys and ciphertext. */
import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isatty } from 'node:tty';
import { IchorError } from '../base/errors.ts';
import { memoizeByObject } from '../base/once.ts';
import { endingText, exitCodeOf, isMissing, runProgram } from '../base/program.ts';
import { fieldsOf } from '../base/record.ts';
import { monotonic, wallClock } from '../base/system.ts';
import type { RunSops } from './sops/program.ts';
import { createSopsMemory, createSopsProgram, type SopsMemory, type SopsProgram } from './sops/sops-keys.ts';

type Env = Readonly<Record<string, string | undefined>>;

export interface SopsProcessOptions {
  readonly env: Env;
  readonly signal?: AbortSignal;
}

/** Somebody may have to fetch a hardware key. */
const TIMEOUT_MS = 5 * 60_000;
const MAX_REASON_LENGTH = 1200;
/** These would replace the keys of the rule. */
const KEY_VARIABLES =
  /^SOPS_(?:AGE_RECIPIENTS|PGP_FP|KMS_ARN|GCP_KMS_IDS|HUAWEICLOUD_KMS_IDS|AZURE_KEYVAULT_URLS|VAULT_URIS)$/;

/** All parts of a command share its environment, and so what `sops` has answered. */
const memoryOf = memoizeByObject<Env, SopsMemory>(createSopsMemory);

export function installedSops(options: SopsProcessOptions): SopsProgram {
  return createSopsProgram(createSopsRunner(options), memoryOf(options.env), () => monotonic(wallClock));
}

function createSopsRunner(options: SopsProcessOptions): RunSops {
  return async ({ action, rule, content }) => {
    await using folder = await mkdtempDisposable(join(tmpdir(), 'ichor-sops-'));
    const config = join(folder.path, 'rules.yaml');
    const file = join(folder.path, 'key.json');
    await writeFile(config, JSON.stringify({ creation_rules: [rule] }));
    await writeFile(file, JSON.stringify(content));
    const words = action === 'encrypt' ? ['--encrypt', '--in-place'] : ['updatekeys', '--yes'];
    await runSops(['--config', config, ...words, file], file, options);

    return fieldsOf(JSON.parse(await readFile(file, 'utf8')));
  };
}

/** sops and its plugins ask for a PIN on the controlling terminal, which they inherit. */
async function runSops(args: readonly string[], file: string, { env, signal }: SopsProcessOptions): Promise<void> {
  const own = Object.fromEntries(Object.entries(env).filter(([name]) => !KEY_VARIABLES.test(name)));
  const result = await runProgram('sops', args, {
    env: { ...own, GPG_TTY: env['GPG_TTY'] || (await terminalName()) },
    stdio: ['ignore', 'ignore', 'pipe'],
    signal,
    timeoutMs: TIMEOUT_MS,
  });
  if (exitCodeOf(result) === 0) return;

  const { ending, stderr } = result;
  const failure = (why: string, hint?: string): IchorError => new IchorError('secret-unavailable', why, { hint });
  if (isMissing(result))
    throw failure(
      'sops is not installed',
      'Install sops (https://getsops.io). Without it, Ichor supports only plain age keys.',
    );

  if (ending.kind === 'not-started') throw failure(`sops does not start: ${endingText(ending)}`);
  if (ending.kind === 'timed-out') throw failure(`sops has not answered within ${TIMEOUT_MS / 60_000} minutes`);

  throw failure(`sops says: ${reasonOf(stderr, file)}`);
}

/** One line, without the frame of sops' report and its closing explanation. */
function reasonOf(report: string, file: string): string {
  const text = report
    .split('\n')
    .filter((line) => !line.includes('Syncing keys for file'))
    .map((line) => line.replace(/^[\s|-]+/, ''))
    .join(' ')
    .replaceAll(file, 'the file')
    .replaceAll(
      /Failed to get the data key required to decrypt the SOPS file\.|Group \d+: FAILED|Recovery failed .*/g,
      '',
    )
    .replaceAll(/AGE-(?:SECRET-KEY|PLUGIN)-[A-Z0-9-]+/gi, '<redacted>')
    .replaceAll(/\s+/g, ' ')
    .trim();
  return text.length > MAX_REASON_LENGTH ? `${text.slice(0, MAX_REASON_LENGTH)}…` : text || 'nothing';
}

/** GnuPG's agent has no controlling terminal, and asks on the one that GPG_TTY names. */
async function terminalName(): Promise<string | undefined> {
  const descriptor = [0, 2, 1].find((one) => isatty(one));
  if (descriptor === undefined) return undefined;

  const { stdout } = await runProgram('tty', [], { stdio: [descriptor, 'pipe', 'ignore'] });
  return stdout.trim() || undefined;
}
