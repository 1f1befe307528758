/** Opens the texts that patches take whole from SOPS files, so that rules can examine them, and reports those that stay closed. */
import { IchorError } from '../../base/errors.ts';
import { counted } from '../../base/plural.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { findingAt } from '../../spec/lint/rule.ts';
import type { Cluster } from '../../spec/model.ts';
import { encryptedTextsOf, rememberTexts, unopenedTexts } from '../../spec/patch-texts.ts';
import { isPassive, resolverOf } from '../credentials/references.ts';
import type { Host } from '../environment/host.ts';

/** A text that cannot be decrypted on this computer is skipped. A command that needs its value fails later, and says why. */
export async function openEncryptedTexts(host: Host, cluster: Cluster): Promise<void> {
  const secrets = encryptedTextsOf(cluster).filter(({ reference }) => isPassive(reference));
  if (secrets.length === 0) return;

  const resolver = resolverOf(host, cluster);
  const texts = new Map<string, string>();

  for (const { path, reference } of secrets) {
    try {
      texts.set(path.join('.'), (await resolver.resolve(reference)).trim());
    } catch (reason) {
      if (!(reason instanceof IchorError)) throw reason;
    }
  }

  rememberTexts(cluster, texts);
}

export function unexaminedTextFindings(cluster: Cluster): readonly Finding[] {
  const names = unopenedTexts(cluster);
  if (names.length === 0) return [];

  const problem = {
    ...byRule('texts-not-examined'),
    message: `${counted(names.length, 'encrypted text')} of the patches could not be decrypted here, and ${names.length === 1 ? 'was' : 'were'} not examined: ${names.join(', ')}`,
    hint: 'Run `ichor check` on a computer that has the key. There, `ichor render` also says why a text cannot be read.',
  };

  return [findingAt(cluster, problem, ['variables', names[0] ?? ''])];
}
