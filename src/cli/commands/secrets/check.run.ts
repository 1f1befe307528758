import { basename } from 'node:path';
import { ACCEPT_ATTRIBUTE, isGuess } from '../../../app/credentials/accepted-paths.ts';
import { checkSecrets, type Searched } from '../../../app/credentials/check-secrets.ts';
import { shortList } from '../../../app/credentials/history-findings.ts';
import { searchedHistoryText } from '../../../app/credentials/history-search.ts';
import { IchorError } from '../../../base/errors.ts';
import { counted } from '../../../base/plural.ts';
import { checkCreationRules } from '../../../secrets/sops/creation-rules.ts';
import type { IchorContext } from '../../context.ts';
import { Exit } from '../../failure.ts';
import type { OutputFlags } from '../../flags.ts';
import { readInput } from '../../input.ts';
import { stdoutColours, printJson, printProse } from '../../output.ts';
import { countFindings, renderFindings } from '../../terminal/findings.ts';

const HOW_TO_ACCEPT = `If a file is only a template, add the line \`PATH ${ACCEPT_ATTRIBUTE}\` to .gitattributes, and stage it. Private keys, tokens and secrets in use are still reported.`;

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

  const isRules = file !== undefined && basename(file) === '.sops.yaml';
  const ofRules = isRules ? checkCreationRules(await readInput(this, file), file) : [];
  const scope = flags.staged ? 'staged' : 'all';
  const { findings: others, searched } = await checkSecrets(this, { file, scope: isGit ? scope : undefined });
  const findings = [...ofRules, ...others];
  const isBad = findings.some((finding) => finding.severity === 'error');

  if (flags.output === 'json') {
    printJson(this, { ok: !isBad, findings, searched });
  } else {
    if (findings.length > 0) printProse(this, renderFindings(findings, stdoutColours(this)));
    if (findings.some(isGuess)) printProse(this, HOW_TO_ACCEPT);
    for (const line of searchedLines(searched, flags.staged)) printProse(this, line);
    printProse(this, countFindings(findings));
  }

  if (isBad) throw new Exit(1);
}

function searchedLines(
  { files, accepted, encrypted, history, unread }: Searched,
  isStaged: boolean,
): readonly string[] {
  const lines: string[] = [];
  if (files !== undefined) {
    const skipped = files.skipped === 0 ? '' : `, and skipped ${files.skipped} (binary, over 64 MiB or a submodule)`;
    lines.push(
      `Searched ${counted(files.read, isStaged ? 'staged file' : 'tracked file')} in the repository for secrets${skipped}.`,
    );
  }

  if (accepted !== undefined) lines.push(`Accepted by .gitattributes: ${shortList(accepted)}.`);
  if (encrypted > 0) lines.push(`Checked the recipients of ${counted(encrypted, 'SOPS file')}.`);
  lines.push(history === undefined ? 'The Git history was not searched.' : searchedHistoryText(history, true));
  if (unread.length > 0) lines.push(`Ichor cannot read ${shortList(unread)}, so it did not search for those secrets.`);

  return lines;
}
