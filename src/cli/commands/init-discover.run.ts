/** Implements `ichor init --discover`, which writes a cluster file and its secrets for the machines that wait in maintenance mode. */
import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { defaultFile } from '../../app/project/default-file.ts';
import { findMachines, startOverHint, type FoundMachines, isAddressInUse } from '../../app/onboarding/find-machines.ts';
import { noDiskMessage, proposedDisk, usedDisksFor } from '../../app/onboarding/install-disks.ts';
import { NEW_SECRETS_FILE, proposalText } from '../../app/onboarding/proposal-file.ts';
import { lacksDisk, proposeCluster, type ClusterProposal } from '../../app/onboarding/proposal.ts';
import { ownKeyProtection } from '../../app/credentials/own-key.ts';
import { IchorError } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import { wallClock } from '../../base/system.ts';
import { checkProtection, createBundle } from '../../secrets/bundle-file.ts';
import { readOptionalFile } from '../../secrets/private-file.ts';
import { findCreationRule } from '../../secrets/sops/creation-rules.ts';
import { canAsk } from '../cluster/approval.ts';
import type { IchorContext } from '../context.ts';
import { fileNotes } from '../onboarding/file-notes.ts';
import { reviewCluster, type Interview } from '../onboarding/interview.ts';
import {
  DHCP_NOTE,
  keepsAddress,
  memoryWarnings,
  renderProposals,
  renderSurveys,
  timeWarnings,
} from '../onboarding/machines.ts';
import { fileExists, refuseWrongValues, writeNewFile } from '../onboarding/new-file.ts';
import { terminalPrompts } from '../onboarding/prompts.ts';
import { explainRepository, prepareRepository, repositoryJson, warnOfToken } from '../onboarding/first-repository.ts';
import { askSource, sourceFromFlags } from '../onboarding/repository-questions.ts';
import { refuseOccupied, takenName, writeRepository } from '../../app/first-repository/repository.ts';
import { print, printJson, say } from '../output.ts';
import { openEnvironment } from '../world.ts';
import type { InitFlags } from './init.ts';
import { gatewayDoubt, numberedFrom, numberingProblem } from '../../app/onboarding/addresses.ts';
import { plainIsoUrl } from '../../app/onboarding/plain-images.ts';
import { recommendedRelease } from '../../catalog/versions.ts';
import { fullVersion } from '../../spec/template.ts';
import { identitiesOf, throwawayBundle } from '../../app/credentials/secrets.ts';
import { reportAccess } from '../../app/credentials/file-access.ts';
import type { Environment } from '../../app/environment/environment.ts';
import type { Survey } from '../../observe/discovery/survey.ts';
import { askBucketKeys, bucketNotes, writeBucketKeys } from '../onboarding/bucket-questions.ts';
import { noteGeneratedBundle } from '../../app/credentials/new-bundle.ts';

export async function initFromMachines(context: IchorContext, flags: InitFlags, file: string): Promise<void> {
  const secrets = join(dirname(file), NEW_SECRETS_FILE);
  const subnet = requireSubnet(context, flags);

  if (!flags.print) {
    refuseExisting(context, { file, secrets });
    await checkSopsRule(context, resolve(context.cwd, secrets), flags);
  }

  const prompts = flags.yes ? undefined : (context.prompts ?? terminalPrompts(context.signal));
  if (flags.repo !== undefined) refuseOccupied(context, dirname(file));
  const givenSource = await sourceFromFlags(context, flags, prompts);

  const environment = openEnvironment(context, flags);
  const isInUse = (ip: string): Promise<boolean> => isAddressInUse(environment, ip, context.signal);
  const machines = await scanForMachines(context, flags, environment, subnet);
  const proposal = await agreeOnCluster(context, flags, machines, { file, isInUse });
  const content = proposalText(proposal);
  if (flags.print) return flags.output === 'json' ? printJson(context, { content }) : print(context, content);

  const keys = proposal.bucket && prompts && (await askBucketKeys(context, prompts, file));
  const offersRepository = prompts !== undefined && takenName(context, dirname(file)) === undefined;
  const source = givenSource ?? (offersRepository ? await askSource(context, prompts) : undefined);
  const repository =
    source &&
    (await prepareRepository(context, flags, { file, text: content, source, newCluster: { isInUse, prompts } }));

  await writeSecrets(context, resolve(context.cwd, secrets), { ...flags, talos: proposal.talos });
  await writeNewFile(context, file, repository?.text ?? content);
  if (keys !== undefined) await writeBucketKeys(context, file, keys);

  if (repository !== undefined) {
    await writeRepository(context, repository);
    warnOfToken(context, flags, file, repository);
  }

  reportWritten(context, flags, { file, secrets, proposal, repository, hasStoredKeys: keys !== undefined });
}

/** Shows the machines that wait in the subnet. Throws if there is none, or if their number differs from `--machines`. */
async function scanForMachines(
  context: IchorContext,
  flags: InitFlags,
  environment: Environment,
  subnet: string,
): Promise<readonly Survey[]> {
  say(context, `Looking for machines in maintenance mode in ${subnet} …`);
  const { machines, skipped } = await findMachines(context, environment, subnet);

  for (const { address, why } of skipped) say(context, `${address} was skipped: ${why}.`);
  if (machines.length > 0) say(context, `\n${renderSurveys(machines)}\n`);
  requireCount({ machines, skipped }, flags);

  return machines;
}

/** Proposes a cluster, lets the user review it unless `--yes` is given, and shows the result with its warnings. */
async function agreeOnCluster(
  context: IchorContext,
  flags: InitFlags,
  machines: readonly Survey[],
  { file, isInUse }: { readonly file: string } & Pick<ProposalChecks, 'isInUse'>,
): Promise<ClusterProposal> {
  const usedDisks = usedDisksFor({ isAllowed: flags.usedDisks, isReviewed: !flags.yes });
  const decide = flags.yes ? acceptProposal : reviewUntilValid;
  const proposal = await decide(context, proposeCluster(machines, { ...flags, usedDisks }), {
    isInUse,
    check: (candidate) => refuseWrongValues(context, file, proposalText(candidate)),
    firstAddress: flags.firstAddress,
  });

  const { nodes, timeservers } = proposal;
  say(context, `${renderProposals(nodes)}\n`);
  for (const line of [...memoryWarnings(...nodes), ...timeWarnings(nodes, timeservers), ...fileNotes(proposal)])
    say(context, line);

  return proposal;
}

interface Written {
  readonly file: string;
  readonly secrets: string;
  readonly proposal: ClusterProposal;
  readonly hasStoredKeys: boolean;
  readonly repository: Awaited<ReturnType<typeof prepareRepository>> | undefined;
}

function reportWritten(
  context: IchorContext,
  flags: InitFlags,
  { file, secrets, proposal, repository, hasStoredKeys }: Written,
): void {
  if (flags.output === 'json')
    return printJson(context, {
      file,
      secrets,
      nodes: proposal.nodes.map(({ name }) => name),
      ...(repository && { repository: repositoryJson(context, repository) }),
    });

  say(context, `Wrote ${file} and ${secrets} (encrypted). Keep both in Git.`);
  for (const note of bucketNotes(proposal, file, hasStoredKeys)) say(context, note);
  if (proposal.nodes.some(keepsAddress)) say(context, DHCP_NOTE);
  if (repository !== undefined) explainRepository(context, repository);
  say(context, `Next: ichor apply${file === defaultFile(context.cwd) ? '' : ` -f ${shellWord(file)}`}`);
}

/** Validates the flags before the scan starts, and returns the subnet. */
function requireSubnet(context: IchorContext, { subnet, yes, machines, workers }: InitFlags): string {
  const wrong = (message: string, hint: string): IchorError => new IchorError('invalid-input', message, { hint });
  if (subnet === undefined)
    throw wrong('--discover needs the subnet of the machines', 'Add --subnet, such as --subnet 192.168.1.0/24.');
  if (workers > 0)
    throw wrong('--workers cannot be used with --discover', 'Every machine beyond --control-planes becomes a worker.');
  if (yes && machines === undefined)
    throw wrong(
      '--yes needs --machines N',
      "The expected number of machines lets Ichor detect a missing machine, or one that isn't yours.",
    );

  if (!yes && context.prompts === undefined && !canAsk(context))
    throw new IchorError('refused', 'the proposed settings cannot be confirmed without a terminal', {
      hint: 'Add --yes --machines N to accept the proposals.',
    });

  return subnet;
}

function refuseExisting({ cwd }: IchorContext, { file, secrets }: Readonly<Record<'file' | 'secrets', string>>): void {
  if (!existsSync(resolve(cwd, dirname(file))))
    throw new IchorError('invalid-input', `the directory of ${file} does not exist`);
  if (existsSync(resolve(cwd, file))) throw fileExists(cwd, file);
  if (existsSync(resolve(cwd, secrets)))
    throw new IchorError('refused', `${secrets} already exists, and may belong to another cluster`, {
      hint: 'Run this in another directory, or remove that file if no cluster uses it.',
    });
}

function requireCount({ machines, skipped }: Pick<FoundMachines, 'machines' | 'skipped'>, flags: InitFlags): void {
  const { machines: expected, subnet, talos } = flags;
  const found = machines.length;

  if (found === 0)
    throw new IchorError('unreachable', `no machine is waiting in maintenance mode in ${subnet}`, {
      hint: [
        'Boot the machines from the Talos ISO, with Secure Boot off (an image writer such as balenaEtcher puts it on a USB drive):',
        `  ${plainIsoUrl(talos && fullVersion(talos))}`,
        'The machines show their IP addresses on their consoles. This computer must reach TCP port 50000 at those addresses. On a Mac, allow the terminal to use the local network.',
        startOverHint(skipped),
      ].join('\n'),
    });

  if (expected !== undefined && found !== expected)
    throw new IchorError('refused', `--machines is ${expected}, but the scan of ${subnet} found ${found}`, {
      hint: [
        'Nothing was written. Wait for missing machines to boot, or run this without --yes and --machines to skip some.',
        ...(found < expected ? [startOverHint(skipped)] : []),
      ].join('\n'),
    });
}

interface ProposalChecks extends Omit<Interview, 'prompts'> {
  /** Throws if the proposal would produce an invalid cluster file. */
  readonly check: (proposal: ClusterProposal) => Promise<void>;
}

async function acceptProposal(
  context: IchorContext,
  proposed: ClusterProposal,
  { isInUse, check, firstAddress }: ProposalChecks,
): Promise<ClusterProposal> {
  refuseDiskless(proposed);
  const problem = firstAddress === undefined ? undefined : await numberingProblem(firstAddress, proposed, isInUse);
  if (problem !== undefined)
    throw new IchorError('invalid-input', `--first-address ${firstAddress} cannot be used: ${problem}`, {
      hint: `Nothing was written. The nodes need consecutive free addresses in ${proposed.subnet}.`,
    });

  const proposal = firstAddress === undefined ? proposed : numberedFrom(firstAddress, proposed);
  const { nodes, vip } = proposal;
  await check(proposal);
  if (vip !== undefined && (await isInUse(vip)))
    throw new IchorError('refused', `${vip} is already in use, so it cannot be the VIP`, {
      hint: 'Nothing was written. Set --vip to a free address.',
    });

  const doubt = await gatewayDoubt(proposal, isInUse);
  if (doubt !== undefined) say(context, `warning: ${doubt}`);
  if (vip === undefined && nodes[1]?.role === 'controlplane')
    say(context, `Without --vip, the Kubernetes endpoint points only to ${nodes[0]?.name}.`);

  return proposal;
}

function refuseDiskless({ nodes }: ClusterProposal): void {
  const machines = nodes.filter(lacksDisk).map(({ machine }) => machine);
  if (machines.length === 0) return;

  const isFlagEnough = machines.every((machine) => proposedDisk(machine, 'best-disk') !== undefined);
  const flagHint = isFlagEnough ? ' Or add --used-disks. `ichor apply` still asks before it erases known data.' : '';
  throw new IchorError('refused', noDiskMessage(machines), {
    hint: `Nothing was written. Run this in a terminal without --yes to decide for each machine.${flagHint}`,
  });
}

/** Repeats the questions if the answers conflict, with the previous answers as defaults. */
async function reviewUntilValid(
  context: IchorContext,
  proposed: ClusterProposal,
  checks: ProposalChecks,
): Promise<ClusterProposal> {
  const prompts = context.prompts ?? terminalPrompts(context.signal);
  const proposal = await reviewCluster({ ...checks, prompts }, proposed);

  try {
    await checks.check(proposal);
    return proposal;
  } catch (reason) {
    if (!(reason instanceof IchorError)) throw reason;
    if (
      !(await prompts.select(`This cannot work: ${reason.message}`, [
        ['Change the answers', true],
        ['Stop', false],
      ]))
    )
      throw reason;

    return reviewUntilValid(context, proposal, checks);
  }
}

/** Throws what `writeSecrets` would throw about `.sops.yaml`, before the user has answered any question. */
async function checkSopsRule(context: IchorContext, path: string, { age }: InitFlags): Promise<void> {
  if ((await findCreationRule(path, readOptionalFile)) === undefined) return;

  await checkProtection(await throwawayBundle(context, recommendedRelease()), {
    path,
    now: wallClock.date(),
    random: context.random,
    identities: identitiesOf(context, undefined),
    protection: age && { kind: 'recipients', recipients: age },
  });
}

/** Encrypts the new bundle for the `--age` recipients, falling back to `.sops.yaml` and then to the user's own key. */
async function writeSecrets(
  context: IchorContext,
  path: string,
  { age, talos }: InitFlags & { readonly talos: string },
): Promise<void> {
  const hasRule = (await findCreationRule(path, readOptionalFile)) !== undefined;
  const given = age && ({ kind: 'recipients', recipients: age } as const);
  const protection = given ?? (hasRule ? undefined : await ownKeyProtection(context));
  const { bundle } = await createBundle({
    path,
    now: wallClock.date(),
    random: context.random,
    identities: identitiesOf(context, undefined),
    content: { kind: 'new', talos },
    protection,
  });

  await noteGeneratedBundle(context, bundle);
  await reportAccess(context, path);
}
