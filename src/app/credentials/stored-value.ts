/** Judges a value that `secrets set` has stored, by the use that the cluster file in the working directory has for it. */
import { resolve } from 'node:path';
import { CredentialError, parseCredential, unwrapped } from '../../base/credential.ts';
import { gitOpsCredentials } from '../../spec/gitops.ts';
import { sayWarning, type Host } from '../environment/host.ts';
import { loadFile } from '../project/cluster-file.ts';

/** Says nothing about a value that is no credential of the GitOps tool, or without a cluster file that loads. */
export async function warnOfStoredValue(host: Host, file: string, key: string, value: string): Promise<void> {
  const cluster = (await loadFile(host).catch(() => undefined))?.cluster;
  const kind = (cluster === undefined ? [] : gitOpsCredentials(cluster)).find(
    ({ reference }) =>
      reference.kind === 'sops' &&
      reference.key === key &&
      resolve(host.cwd, reference.path) === resolve(host.cwd, file),
  )?.kind;
  if (kind === undefined) return;

  try {
    const sent = parseCredential(kind, value, `the value of ${key}`);
    if (kind === 'password' && /^[ \t]|[ \t]$/.test(sent))
      host.say(`The value of ${key} begins or ends with white space, which becomes part of the password.`);

    if (kind === 'password' && !sent.includes('\n') && unwrapped(sent) !== sent.trim())
      sayWarning(
        host,
        `the value of ${key} has quotes or a variable's name around it, which become part of the password\n  hint: Set it again with only the token.`,
      );
  } catch (reason) {
    if (!(reason instanceof CredentialError)) throw reason;
    sayWarning(host, `${reason.message}, so Ichor will not send it\n  hint: ${reason.hint}`);
  }
}
