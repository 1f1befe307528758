/** The part of `init` that gives a cluster its first repository: drafts the files, and tells the user what is left to do. */
import { dirname, isAbsolute, relative, resolve, sep } from 'node:path';
import { withAnnouncements } from '../../app/first-repository/address-pool.ts';
import { withGitOps } from '../../app/first-repository/gitops-block.ts';
import { placeRepository, type Placement } from '../../app/first-repository/placement.ts';
import { pagesOf } from '../../spec/repository-url.ts';
import { draftRepository, refuseOccupied, type FirstRepository } from '../../app/first-repository/repository.ts';
import { networkOwners, type IsInUse } from '../../app/onboarding/addresses.ts';
import { loadFile, refuseErrors } from '../../app/project/cluster-file.ts';
import { isMoreThanToken } from '../../base/credential.ts';
import { IchorError } from '../../base/errors.ts';
import { readTextFileIfThere } from '../../base/text-file.ts';
import { cniWants, gitOpsToolOf } from '../../spec/bootstrap/roles.ts';
import { wantedIp, type Cluster } from '../../spec/model.ts';
import type { InitFlags } from '../commands/init.ts';
import type { IchorContext } from '../context.ts';
import { print, say } from '../output.ts';
import type { Prompts } from './prompts.ts';
import { choosePool, type GitSource } from './repository-questions.ts';
import { publishedFiles } from '../../app/first-repository/published-files.ts';

export interface RepositoryOrder {
  readonly file: string;
  /** The cluster file without `gitops`. */
  readonly text: string;
  readonly source: GitSource;
  /** Present if the file is new. Only then may its `network` change. */
  readonly newCluster?: { readonly isInUse: IsInUse; readonly prompts: Prompts | undefined };
}

export interface DraftedRepository extends FirstRepository, GitSource {
  /** The cluster file with `gitops`. */
  readonly text: string;
  readonly cluster: Cluster;
  readonly placement: Placement;
}

/** Throws unless the cluster file and its folder can take a first repository. */
export async function loadWithoutGitOps(context: IchorContext, file: string, text: string): Promise<Cluster> {
  const cluster = await load(context, file, text);
  if (cluster.gitops !== undefined || gitOpsToolOf(cluster) !== undefined)
    throw new IchorError('refused', `${file} already specifies a GitOps tool`, {
      hint: 'Nothing was written. To change its repository, edit `gitops`.',
    });

  refuseOccupied(context, dirname(file));
  return cluster;
}

/** Every check has passed once this returns, and no file of the repository is written yet. */
export async function prepareRepository(
  context: IchorContext,
  flags: InitFlags,
  { file, text: plain, source, newCluster }: RepositoryOrder,
): Promise<DraftedRepository> {
  const cluster = await loadWithoutGitOps(context, file, plain);
  const { network, nodes, kubernetes } = cluster;
  const hasCilium = cniWants(network.cni)?.product === 'cilium';
  if (flags.loadBalancerRange !== undefined && !hasCilium)
    throw new IchorError('invalid-input', '--load-balancer-range needs Cilium, which announces the addresses', {
      hint: 'Nothing was written. Add --cni cilium, or leave the range out to get a NodePort.',
    });

  const owners = [...networkOwners(network), ...nodes.map((node) => [wantedIp(node), node.name] as const)];
  const space = { subnet: network.subnet ?? '', owners };
  const pool =
    newCluster && hasCilium
      ? await choosePool(flags.loadBalancerRange, { ...space, isInUse: newCluster.isInUse }, newCluster.prompts)
      : undefined;
  const settings = { ...source, ...placeRepository(context, dirname(file), source.repository), kubernetes };
  const text = withGitOps(pool === undefined ? plain : withAnnouncements(plain), file, settings);
  await load(context, file, text);
  const drafted = await draftRepository(context, { ...settings, cluster, pool, recipients: flags.age });

  return { ...drafted, ...source, text, cluster, placement: settings };
}

async function load(context: IchorContext, file: string, text: string): Promise<Cluster> {
  const own = resolve(context.cwd, file);
  const { cluster, findings } = await loadFile(context, file, (path, named) =>
    path === own ? text : readTextFileIfThere(path, named),
  );
  refuseErrors(file, findings);
  if (cluster === undefined) throw new IchorError('invalid-input', `${file} is not a cluster file`);

  return cluster;
}

function writtenNames({ files, synced }: DraftedRepository): readonly string[] {
  return [...new Set([...files.keys()].map((path) => (path.startsWith(synced) ? synced : path)))];
}

function isBeside({ cwd }: IchorContext, file: string, path: string): boolean {
  const way = relative(resolve(cwd, dirname(file)), resolve(cwd, path));
  return !isAbsolute(way) && way.split(sep)[0] !== '..';
}

interface Publication {
  readonly commands: readonly string[];
  /** What the commands do not do, and why. */
  readonly warnings: readonly string[];
}

function publicationOf(context: IchorContext, drafted: DraftedRepository): Publication {
  const {
    cluster,
    repository,
    placement: { checkout, commandsFor, withheldPush },
  } = drafted;
  const { files, leftOut } = publishedFiles(context, cluster, checkout);
  const warnings = leftOut.map(
    ({ file, why }) => `these commands do not commit ${file}, because ${why}. A new clone needs that file.`,
  );

  if (withheldPush !== undefined)
    warnings.push(`these commands do not push to ${repository.url}, because ${withheldPush.why}. ${withheldPush.hint}`);

  if (repository.belowHome !== undefined)
    warnings.push(
      `Flux will fetch ${repository.url}. A plain SSH server reads that path from /, and not from the home directory. For such a server, write the full path in \`gitops.flux.repo\`.`,
    );

  return { commands: commandsFor([...new Set([...files, ...writtenNames(drafted)])]), warnings };
}

/** The field `repository` of the JSON output. Call it once the files are written. */
export function repositoryJson(context: IchorContext, drafted: DraftedRepository): object {
  const { repository, access, files, deployKey, missingRule } = drafted;
  return {
    url: repository.url,
    files: [...files.keys()],
    ...(deployKey !== undefined && { deployKey }),
    ...(access.kind === 'ssh' && { hostKeys: access.hostKeys.map(({ fingerprint }) => fingerprint) }),
    ...(missingRule !== undefined && { missingRule }),
    ...publicationOf(context, drafted),
  };
}

/** Warns of what exposes the token, or is unlikely to be one. */
export function warnOfToken(context: IchorContext, { tokenFile }: InitFlags, file: string, source: GitSource): void {
  if (source.access.kind !== 'token') return;

  if (isMoreThanToken(source.access.token))
    say(
      context,
      'warning: the token contains spaces or punctuation, which Flux sends as part of it. To replace it: `ichor secrets set flux.sops.yaml token`',
    );

  if (source.repository.protocol === 'http')
    say(context, 'warning: over http://, Flux sends the token unencrypted. Prefer https:// or SSH.');
  if (tokenFile !== undefined && tokenFile !== '-' && isBeside(context, file, tokenFile))
    say(context, `warning: ${tokenFile} has the token in the clear. Delete it, so that it is never committed.`);
}

/** Lines to copy go to standard output, where they are never wrapped. */
export function explainRepository(context: IchorContext, drafted: DraftedRepository): void {
  const { repository, access, deployKey, missingRule, ownRenovateConfig } = drafted;
  const pages = pagesOf(repository);
  const step = (text: string, lines: readonly string[]): void => {
    say(context, `\n${text}`);
    print(context, lines.map((line) => `  ${line}`).join('\n'));
  };
  say(context, `Wrote a repository for Flux: ${writtenNames(drafted).join(', ')}`);
  if (ownRenovateConfig !== undefined)
    say(context, `${ownRenovateConfig} is unchanged. \`ichor export renovate\` prints what to add to it.`);

  if (missingRule !== undefined) {
    say(
      context,
      `\n${missingRule.file} is unchanged, and ${drafted.synced} has its own rule with Flux's key. If you also encrypt with the sops program, make this the first rule of ${missingRule.file}:`,
    );
    print(context, missingRule.rule);
  }

  if (access.kind === 'ssh')
    step(
      `Flux will trust these keys of ${repository.host}. Compare them with ${pages.fingerprints ?? "the server's own"}`,
      access.hostKeys.map(({ fingerprint }) => fingerprint),
    );

  if (deployKey !== undefined)
    step(`Add this deploy key to the repository, read-only${pages.deployKeys ? `, at ${pages.deployKeys}` : ':'}`, [
      deployKey,
    ]);

  const { commands, warnings } = publicationOf(context, drafted);
  step(drafted.placement.withheldPush === undefined ? 'Commit and push:' : 'Commit:', commands);
  for (const warning of warnings) say(context, `warning: ${warning}`);
  say(context, '');
}
