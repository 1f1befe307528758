/** sops chooses a file's format by its name. Ichor encrypts only YAML, so it leaves the other formats to that program. */
import { IchorError } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

/** True for a SOPS file in dotenv or INI format, whose metadata is a list of assignments. */
export function isFlatSopsText(text: string): boolean {
  return /^(?:sops_)?mac *= *ENC\[/m.test(text);
}

/** True if sops, and so Flux, would read a file of this name as JSON or dotenv. */
export function isNamedForOtherFormat(file: string): boolean {
  return /\.(?:json|env)$/.test(file);
}

export function sopsEncryptCommand(file: string): string {
  return `sops encrypt --in-place ${shellWord(file)}`;
}

/** Call it before a file is encrypted. Neither YAML nor a whole-file age encryption would open in sops under such a name. */
export function refuseNameOfOtherFormat(file: string, hint = 'Choose a name that ends in .sops.yaml.'): void {
  if (!isNamedForOtherFormat(file)) return;

  throw new IchorError(
    'invalid-input',
    `${file} cannot be encrypted: Ichor writes no SOPS files in JSON or dotenv format`,
    {
      hint: `Nothing was written. ${hint}`,
    },
  );
}

export function refuseFlatSops(text: string, file: string): void {
  if (!isFlatSopsText(text)) return;

  throw new IchorError('invalid-input', `${file} is a SOPS file in dotenv or INI format, which Ichor does not open`, {
    hint: `${NOTHING_CHANGED} Use \`sops decrypt\`, \`sops edit\`, \`sops rotate --in-place\` or \`sops updatekeys\` on it.`,
  });
}
