import { execFile } from 'node:child_process';
import { basename, resolve } from 'node:path';
import { promisify } from 'node:util';
import { IchorError, messageOf } from '../../../base/errors.ts';
import { wallClock } from '../../../base/system.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import { checkBundle } from '../../../secrets/bundle-check.ts';
import { loadRequiredBundle } from '../../../secrets/bundle-file.ts';
import { checkPlaintextSecrets, readTrackedFiles } from '../../../secrets/plaintext.ts';
import { checkCreationRules } from '../../../secrets/sops/creation-rules.ts';
import { createSystemSources } from '../../../secrets/system-sources.ts';
import type { Finding } from '../../../spec/finding.ts';
import type { IchorContext } from '../../context.ts';
import { Exit } from '../../failure.ts';
import type { OutputFlags } from '../../flags.ts';
import { readInput } from '../../input.ts';
import { stdoutColours, printJson, printProse } from '../../output.ts';
import { countFindings, renderFindings } from '../../terminal/findings.ts';
import { readAs } from '../../../app/project/other-files.ts';
import { BUNDLE_KIND } from '../../../spec/other-file.ts';
import { leakFindings } from '../../../app/credentials/committed-secrets.ts';
import { renderBundle } from '../../../secrets/bundle.ts';

const run = promisify(execFile);
const MAX_GIT_BYTES = 64 * 1024 * 1024;

export async function runCheckSecrets(
  this: IchorContext,
  flags: OutputFlags & { readonly git: boolean; readonly staged: boolean },
  file?: string,
): Promise<void> {
  const isGit = flags.git || flags.staged;
  if (file === undefined && !isGit)
    throw new IchorError('invalid-input', 'there is nothing to check', {
      hint: 'Specify a bundle, or pass --git or --staged.',
    });
  const findings: Finding[] = [];
  if (file !== undefined) findings.push(...(await bundleFindings(this, file)));
  if (isGit)
    findings.push(
      ...checkPlaintextSecrets(await readTrackedFiles(createGitRunner(this), flags.staged ? 'staged' : 'all')),
    );
  const isBad = findings.some((finding) => finding.severity === 'error');
  if (flags.output === 'json') {
    printJson(this, { ok: !isBad, findings });
  } else {
    if (findings.length > 0) printProse(this, renderFindings(findings, stdoutColours(this)));
    printProse(this, countFindings(findings));
  }
  if (isBad) throw new Exit(1);
}

async function bundleFindings(context: IchorContext, file: string): Promise<readonly Finding[]> {
  if (basename(file) === '.sops.yaml') return checkCreationRules(await readInput(context, file), file);
  const { identities, exec } = createSystemSources({ folder: context.cwd, env: context.env, signal: context.signal });
  const { bundle, isEncrypted, warnings } = await readAs(context.cwd, file, BUNDLE_KIND, () =>
    loadRequiredBundle({
      path: resolve(context.cwd, file),
      env: context.env,
      exec,
      identities,
    }),
  );
  const plain: readonly Finding[] = isEncrypted
    ? []
    : warnings.map((message) => ({ ...byRule('plaintext-bundle'), message }));
  return [
    ...checkBundle(bundle, { now: wallClock.date() }),
    ...plain,
    ...leakFindings(context, file, renderBundle(bundle)),
  ];
}

function createGitRunner(context: IchorContext): (args: readonly string[]) => Promise<string> {
  return async (args) => {
    try {
      return (await run('git', [...args], { cwd: context.cwd, maxBuffer: MAX_GIT_BYTES, signal: context.signal }))
        .stdout;
    } catch (reason) {
      throw new IchorError('failed', `git ${args.join(' ')} failed: ${messageOf(reason)}`, {
        hint: 'Run this inside a Git work tree.',
        cause: reason,
      });
    }
  };
}
