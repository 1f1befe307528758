/** Finds a falsely encrypted bundle, unexpected recipients, and Secrets of the chain that Git would commit in the clear. It decrypts nothing. */
import { basename, dirname, join, resolve, sep } from 'node:path';
import { messageOf } from '../../base/errors.ts';
import { runGit } from '../../base/git.ts';
import { shellWord } from '../../base/shell-word.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { markAccepted } from '../../spec/accept.ts';
import type { Finding } from '../../spec/finding.ts';
import { findingAt } from '../../spec/lint/rule.ts';
import type { Cluster } from '../../spec/model.ts';
import type { Host } from '../environment/host.ts';
import { findRepositoryRoot, realPathOf } from '../project/repository.ts';
import { falseEncryptionText, readableSecrets } from '../../secrets/readable.ts';
import { isSopsText } from '../../secrets/sops/file.ts';
import { recipientFindings } from '../../secrets/recipient-check.ts';
import { repositoryToRead } from '../../spec/gitops.ts';
import { filesAround, smallText, sopsFilesAmong } from './surroundings.ts';
import { encryptableFilesOf } from '../../spec/secret-sources.ts';

type GitHost = Pick<Host, 'cwd' | 'env' | 'signal'>;

/** Lists a file if it is tracked, or if `git add` would take it. */
const LIST_FILE = ['--literal-pathspecs', 'ls-files', '-z', '--cached', '--others', '--exclude-standard', '--'];

export async function clearSecretFindings(host: GitHost, cluster: Cluster): Promise<readonly Finding[]> {
  const encrypted = sopsFilesAmong(host.cwd, [...encryptableFilesOf(cluster), ...(await manifestsOf(host, cluster))]);
  const findings = [...bundleFindings(host, cluster), ...(await recipientFindings(host.cwd, encrypted))];

  for (const { file, path } of cluster.bootstrap?.secrets ?? []) {
    const problem = await clearSecretProblem(host, file);
    if (problem !== undefined) findings.push(findingAt(cluster, problem, path));
  }

  return markAccepted(cluster, findings);
}

export async function clearSecretProblem(host: GitHost, file: string): Promise<Finding | undefined> {
  const path = realPathOf(resolve(host.cwd, file));
  const names = [...new Set(readableSecrets(smallText(path)).flatMap(({ secret }) => secret ?? []))];
  const why = names.length === 0 ? undefined : await whyExposed(host, path);
  if (why === undefined) return undefined;

  return {
    ...byRule('bootstrap-secret-in-clear'),
    message: `${file} has the ${names.length === 1 ? 'Secret' : 'Secrets'} ${names.join(', ')} in the clear, and ${why}`,
    hint: `Run \`sops encrypt --age RECIPIENT --encrypted-regex '^(data|stringData)$' --in-place ${shellWord(file)}\`, or untrack the file and add it to .gitignore. If it was ever pushed, change its secrets.`,
  };
}

/** The files of the GitOps checkout that SOPS can encrypt. */
async function manifestsOf(host: GitHost, cluster: Cluster): Promise<readonly string[]> {
  const checkout = repositoryToRead(cluster)?.checkout;
  if (checkout === undefined) return [];
  const top = resolve(host.cwd, checkout);
  const files = await filesAround(host, join(top, '.sops.yaml'));
  return files.filter((file) => /\.(?:ya?ml|json|env)$/.test(file) && resolve(host.cwd, file).startsWith(top + sep));
}

/** A bundle without a `sops` block is in the clear by its owner's choice, and each use of it warns. */
function bundleFindings({ cwd }: GitHost, cluster: Cluster): readonly Finding[] {
  const text = smallText(resolve(cwd, cluster.secrets));
  const readable = isSopsText(text) ? readableSecrets(text) : [];
  if (readable.length === 0) return [];

  const problem = {
    ...byRule('plaintext-bundle'),
    message: falseEncryptionText(cluster.secrets, readable),
    hint: `Run \`ichor secrets encrypt ${shellWord(cluster.secrets)}\`. It repairs the file, and says what to rotate.`,
  };

  return [findingAt(cluster, problem, ['secrets'])];
}

/** Undefined if Git ignores the file, or if no repository contains it. */
async function whyExposed({ env: given, signal }: GitHost, path: string): Promise<string | undefined> {
  const folder = dirname(path);
  if (findRepositoryRoot(folder) === undefined) return undefined;

  // A hook sets these for the top of its own repository.
  const env = { ...given, GIT_DIR: undefined, GIT_WORK_TREE: undefined, GIT_INDEX_FILE: undefined };
  try {
    const listed = await runGit(['-C', folder, ...LIST_FILE, basename(path)], { env, signal });
    return listed === '' ? undefined : 'Git does not ignore it';
  } catch (reason) {
    signal.throwIfAborted();
    return `Git cannot say whether it ignores it: ${messageOf(reason)}`;
  }
}
