/** `npm run test:talos -- --file cluster.yaml`: scenarios on blank machines that somebody else has started (docs/given-machines.md). */
import { mkdirSync, realpathSync } from 'node:fs';
import { isIP } from 'node:net';
import { hostname } from 'node:os';
import { join, resolve, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { IchorError, messageOf } from '../../../src/base/errors.ts';
import { isProcessAlive, tryFileLock } from '../../../src/base/file-lock.ts';
import { withoutUndefined } from '../../../src/base/record.ts';
import { readTextFileIfThere } from '../../../src/base/text-file.ts';
import { runOnGiven, type Request } from './sequence.ts';
import { readTestFile } from './test-file.ts';
import { thisComputer } from './this-computer.ts';

const USAGE = `usage: npm run test:talos -- --file cluster.yaml [--confirm ACTION:SUBJECT,…] [--at NODE=IP,…]
         [--upgrade-talos VERSION] [--upgrade-kubernetes VERSION] [--keep-stack] [--only SCENARIO,…]`;

async function main(signal: AbortSignal): Promise<number> {
  const { path, keepsStack, request } = readArguments();
  const file = await readTestFile(path, readTextFileIfThere, { keepsStack });
  const root = fileURLToPath(new URL('../../..', import.meta.url));
  const folder = resolve(root, process.env['ICHOR_GIVEN_RUNS'] ?? 'tmp/given', encodeURIComponent(file.cluster.name));
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  if (realpathSync(path).startsWith(realpathSync(folder) + sep))
    throw new IchorError('refused', `${path} is in the folder that the run writes`, {
      hint: 'Pass your own cluster file.',
    });

  const owner = { pid: process.pid, host: hostname(), since: Date.now(), command: 'npm run test:talos' };
  const lock = await tryFileLock(join(folder, 'lock'), owner, ({ pid }, isReused) => isReused || !isProcessAlive(pid));
  if (lock.kind === 'taken')
    throw new IchorError('refused', `process ${lock.owner.pid} is testing this cluster`, {
      hint: 'Wait for it, or stop it.',
    });

  try {
    return await runOnGiven(file, request, await thisComputer(file, { root, path, folder }, signal));
  } finally {
    await lock.release();
  }
}

function readArguments(): { readonly path: string; readonly keepsStack: boolean; readonly request: Request } {
  const text = { type: 'string' } as const;
  const list = { type: 'string', multiple: true } as const;
  const options = {
    file: { ...text, short: 'f' },
    confirm: list,
    at: list,
    only: list,
    'keep-stack': { type: 'boolean' } as const,
    'upgrade-talos': text,
    'upgrade-kubernetes': text,
  };

  try {
    const { values } = parseArgs({ options });
    const items = (flag: 'at' | 'confirm' | 'only') => (values[flag] ?? []).flatMap((value) => value.split(','));
    const version = (value?: string) => value?.replace(/^v?/, 'v');
    const pairs = items('at').map((pair) => pair.split('='));
    if (pairs.some(([, ip = '']) => isIP(ip) === 0)) throw new Error('--at takes NODE=IP');

    const upgrades = withoutUndefined({
      talos: version(values['upgrade-talos']),
      kubernetes: version(values['upgrade-kubernetes']),
    });

    // npm runs scripts in the checkout, and names the user's folder in INIT_CWD.
    const path = resolve(process.env['INIT_CWD'] ?? '.', values.file ?? '');
    const request = { confirm: items('confirm'), at: Object.fromEntries(pairs), upgrades, only: items('only') };

    return { path, keepsStack: values['keep-stack'] === true, request };
  } catch (cause) {
    throw new IchorError('invalid-input', messageOf(cause), { hint: USAGE, cause });
  }
}

const stop = new AbortController();
for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, () => stop.abort());
process.exitCode = await main(stop.signal).catch((reason: unknown) => {
  if (stop.signal.aborted) return 130;
  const { code, hint } = reason instanceof IchorError ? reason : {};
  process.stderr.write(`error: ${messageOf(reason)}\n${hint === undefined ? '' : `${hint}\n`}`);
  return code === 'refused' ? 4 : 1;
});
