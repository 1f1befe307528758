/** Chooses how a new file is encrypted if `.sops.yaml` is missing or has no rules. */
import { existsSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import { readOptionalFile } from '../../secrets/private-file.ts';
import { findRulesFile } from '../../secrets/sops/creation-rules.ts';
import type { SopsEncryption } from '../../secrets/sops/file.ts';
import { namesOf } from '../../secrets/sops/data-key.ts';
import { alsoFor } from '../../secrets/sops/key-rule.ts';
import { SECRET_VALUES_RULE } from '../../secrets/sops/rules.ts';
import { writtenObjects } from '../../secrets/written-values.ts';
import { encryptableFilesOf } from '../../spec/secret-sources.ts';
import { sayWarning, type Host } from '../environment/host.ts';
import { loadFile } from '../project/cluster-file.ts';
import { defaultFile } from '../project/default-file.ts';
import { readFluxKey } from './flux-key.ts';
import { bundleRecipients } from './secrets.ts';
import { smallText } from './surroundings.ts';

/**
 * Unless recipients are `given`, they are those who open the bundle of the cluster in this folder. A Kubernetes Secret that is left to Flux
 * also gets Flux' key, and keeps its kind and name readable.
 */
export async function defaultEncryption(
  host: Host,
  file: string,
  given: readonly string[] | undefined,
  onInherited: (bundle: string) => void,
): Promise<SopsEncryption> {
  const { cwd } = host;
  const path = resolve(cwd, file);
  const isSecret = /\.ya?ml$/.test(file) && writtenObjects(smallText(path)).some(({ kind }) => kind === 'secret');
  if (given !== undefined && !isSecret) return { recipients: given };

  const cluster = existsSync(resolve(cwd, defaultFile(cwd))) ? (await loadFile(host)).cluster : undefined;
  const isInherited = cluster !== undefined && given === undefined;
  const owners = isInherited ? await bundleRecipients(host, cluster) : { recipients: given ?? [] };
  if (isInherited) onInherited(cluster.secrets);
  const isOpenedByIchor = cluster && encryptableFilesOf(cluster).some((one) => resolve(cwd, one) === path);
  if (!isSecret || isOpenedByIchor || namesOf(owners).length === 0) return owners;

  const flux = cluster && (await readFluxKey(host, cluster));
  const rules = await findRulesFile(path, readOptionalFile);
  if (flux === undefined) return { ...owners, rule: rules ? SECRET_VALUES_RULE : undefined };

  const keys = given === undefined ? alsoFor(flux.recipients, owners) : owners;
  const hint = `Write a rule for it in .sops.yaml, with your key, Flux's public key and \`encrypted_regex: ${SECRET_VALUES_RULE.value}\`.`;
  if (rules !== undefined && given === undefined && flux.recipients.length === 0)
    throw new IchorError(
      'refused',
      `${relative(cwd, rules.config)} has no rules, and Ichor cannot read Flux's key to encrypt ${file} for it`,
      {
        hint: `Nothing was written. ${hint}`,
      },
    );

  if (!flux.recipients.some((key) => keys.recipients.includes(key)))
    sayWarning(
      host,
      `no recipient of ${file} is known as Flux's key\n  hint: ${hint} Then run \`ichor secrets recipients ${shellWord(file)}\`.`,
    );

  return { ...keys, rule: SECRET_VALUES_RULE };
}
