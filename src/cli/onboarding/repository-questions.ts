/** What `init` must know for a first repository. Flags answer first, and a person answers the rest. */
import { resolve } from 'node:path';
import { unescape } from 'node:querystring';
import { poolOf, poolProblem, type AddressPool } from '../../app/first-repository/address-pool.ts';
import type { GitAccess } from '../../app/first-repository/gitops-block.ts';
import { parseRepositoryUrl, tokenInUrl, type RepositoryUrl } from '../../spec/repository-url.ts';
import { scanHostKeys } from '../../app/first-repository/ssh-keys.ts';
import type { AddressSpace } from '../../app/onboarding/addresses.ts';
import { IchorError } from '../../base/errors.ts';
import { readTextFile } from '../../base/text-file.ts';
import type { InitFlags } from '../commands/init.ts';
import type { IchorContext } from '../context.ts';
import { ask, NONE, type Prompts } from './prompts.ts';
import { CredentialError, parseCredential, unwrapped } from '../../base/credential.ts';
import { describeFileError } from '../../base/file-trouble.ts';
import { hostKeysIn, knownHostsProblem } from '../../spec/known-hosts.ts';
import { readInput } from '../input.ts';
import { NothingWritten } from '../../base/no-change.ts';

export interface GitSource {
  readonly repository: RepositoryUrl;
  readonly access: GitAccess;
}

function wrong(message: string, hint = ''): IchorError {
  return new NothingWritten('invalid-input', message, hint);
}

export function refuseMisplacedFlags(flags: InitFlags): void {
  const { repo, tokenFile, knownHosts, loadBalancerRange } = flags;
  if (repo === undefined && (flags.public || (tokenFile ?? knownHosts ?? loadBalancerRange) !== undefined))
    throw wrong('--token-file, --public, --known-hosts and --load-balancer-range need --repo');
  if (repo !== undefined && flags.print) throw wrong('--repo writes several files, so it cannot be used with --print');
}

/** The repository that the flags name. It is read before the scan, so that a wrong flag costs no answers. */
export async function sourceFromFlags(
  context: IchorContext,
  flags: InitFlags,
  prompts: Prompts | undefined,
): Promise<GitSource | undefined> {
  const { repo, tokenFile, knownHosts } = flags;
  refuseMisplacedFlags(flags);
  if (repo === undefined) return undefined;

  const repository = parseRepositoryUrl(repo);
  const isSsh = repository.protocol === 'ssh';
  if (isSsh && (flags.public || tokenFile !== undefined))
    throw wrong('--token-file and --public need an https:// URL', 'For SSH, Ichor generates a deploy key.');
  if (!isSsh && knownHosts !== undefined) throw wrong('--known-hosts needs an SSH URL');
  if (flags.public && tokenFile !== undefined) throw wrong('a --public repository needs no --token-file');
  if (flags.public) return { repository, access: { kind: 'public' } };
  if (knownHosts !== undefined) {
    const text = await readInput(context, knownHosts);
    const problem = knownHostsProblem(text, repository, 'picked');
    if (problem !== undefined) throw wrong(`${knownHosts} ${problem.message}`, problem.hint);
    return { repository, access: { kind: 'ssh', hostKeys: hostKeysIn(text, repository) } };
  }

  if (tokenFile === undefined) return { repository, access: await findAccess(context, repository, prompts) };

  return { repository, access: tokenAccess(context, repository, await readToken(context, tokenFile)) };
}

/** The error does not name the file, since a token that was typed in its place would be printed. */
async function readToken(context: IchorContext, file: string): Promise<string> {
  if (file === '-') return context.readStdin();

  const path = resolve(context.cwd, file);
  const named = 'the file of --token-file';

  try {
    return readTextFile(path, named);
  } catch (reason) {
    if (reason instanceof IchorError) throw wrong(reason.message, reason.hint);
    throw wrong(
      `${named} cannot be read: ${describeFileError(reason).replaceAll(path, '…')}`,
      'Give the path of a text file, or - for standard input.',
    );
  }
}

/** Offers a repository. Undefined if the person wants none. */
export async function askSource(context: IchorContext, prompts: Prompts): Promise<GitSource | undefined> {
  let source: GitSource | undefined;
  const question = `URL of an empty Git repository to set up with Flux and a sample application (or "${NONE}")`;
  await ask(prompts, question, NONE, async (text) => {
    if (text === NONE) return undefined;
    try {
      const repository = parseRepositoryUrl(text);
      source = { repository, access: await findAccess(context, repository, prompts) };
      return undefined;
    } catch (reason) {
      if (!(reason instanceof IchorError) || reason.code === 'interrupted') throw reason;

      const advice = reason instanceof NothingWritten ? reason.advice : reason.hint;
      return `This cannot work: ${reason.message}. ${advice ?? ''}`;
    }
  });

  return source;
}

async function findAccess(
  context: IchorContext,
  repository: RepositoryUrl,
  prompts: Prompts | undefined,
): Promise<GitAccess> {
  if (repository.protocol === 'ssh') return { kind: 'ssh', hostKeys: await scanHostKeys(context, repository) };
  if (prompts === undefined)
    throw wrong(
      `Flux may need a token to read ${repository.url}`,
      'Add --token-file FILE, or --token-file - for standard input. If the repository is public, add --public.',
    );

  const question = 'Access token for Flux to read the repository (press Enter if it is public)';
  const token = await prompts.text(question, '', { isSecret: true });
  return token === '' ? { kind: 'public' } : tokenAccess(context, repository, token);
}

function tokenAccess({ redactor }: IchorContext, { username }: RepositoryUrl, text: string): GitAccess {
  const token = parseToken(text);
  redactor.add([token]);
  // The user's name goes into the cluster file.
  if (unescape(username) === token) throw tokenInUrl();
  return { kind: 'token', token };
}

function parseToken(text: string): string {
  try {
    return unwrapped(parseCredential('token', text, 'the token'));
  } catch (reason) {
    throw reason instanceof CredentialError ? wrong(reason.message, reason.hint) : reason;
  }
}

/** The pool of a new cluster with Cilium. There is no proposal, since no probe shows where the DHCP pool lies. */
export async function choosePool(
  range: string | undefined,
  space: AddressSpace,
  prompts: Prompts | undefined,
): Promise<AddressPool | undefined> {
  const problemOf = async (text: string): Promise<string | undefined> =>
    text === NONE ? undefined : poolProblem(poolOf(text), space);
  const question = `Addresses for load balancers as FIRST-LAST, outside your DHCP pool; or "${NONE}" for a NodePort`;
  const answer = prompts === undefined ? (range ?? NONE) : await ask(prompts, question, range ?? NONE, problemOf);
  const problem = prompts === undefined ? await problemOf(answer) : undefined;
  if (problem !== undefined)
    throw wrong(
      `--load-balancer-range ${answer} cannot be used: ${problem}`,
      `Write FIRST-LAST, with free addresses of ${space.subnet} outside your DHCP pool.`,
    );

  return answer === NONE ? undefined : poolOf(answer);
}
