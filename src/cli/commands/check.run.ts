import { loadFile } from '../../app/project/cluster-file.ts';
import { defaultFile } from '../../app/project/default-file.ts';
import { verifyCluster } from '../../app/project/verify.ts';
import { counted } from '../../base/plural.ts';
import { wallClock } from '../../base/system.ts';
import { isAccepted, markAccepted, unusedAcceptances } from '../../spec/accept.ts';
import { type Finding, isAmong } from '../../spec/finding.ts';
import { hasErrors } from '../../spec/load.ts';
import type { Cluster } from '../../spec/model.ts';
import type { IchorContext } from '../context.ts';
import { Exit } from '../failure.ts';
import { stdoutColours, printJson, printProse } from '../output.ts';
import { countFindings, renderFindings } from '../terminal/findings.ts';
import type { LiveCheck } from './check-live.run.ts';
import type { CheckFlags } from './check.ts';
import { repositoryToRead } from '../../spec/gitops.ts';
import type { FleetMember } from '../../app/project/fleet.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { findingAt } from '../../spec/lint/rule.ts';

export async function runCheck(
  this: IchorContext,
  flags: CheckFlags & Partial<Pick<FleetMember, 'sharesBundleWith'>>,
): Promise<void> {
  const file = flags.file ?? defaultFile(this.cwd);
  const { cluster, understood, findings: linted, framed } = await loadFile(this, file);
  const isValid = cluster !== undefined && !hasErrors(linted);
  const inFile = framed([
    ...linted,
    ...(isValid ? await verifyCluster(this, cluster) : await lintConfigsOnly(understood)),
    ...(await expiryFindings(understood)),
    ...(await secretFindings(this, understood)),
    ...sharedBundleFindings(understood, flags.sharesBundleWith),
    ...(await unexaminedFindings(cluster)),
  ]);

  // Skip the live check if the file has errors, since it could contact the wrong machines.
  const canCheckLive = flags.live && cluster !== undefined && !hasErrors(inFile);
  const live = canCheckLive ? await (await import('./check-live.run.ts')).checkLive(this, cluster, flags) : undefined;

  // The live check makes a plan, which repeats the file's findings about its steps.
  const ofMachines = (live?.findings ?? []).filter((one) => one.severity === 'error' || !isAmong(one, inFile));
  const ofGitOps = cluster === undefined || hasErrors(inFile) ? [] : await gitOpsFindings(this, cluster);
  const offline = framed(ofGitOps.filter((one) => !ofMachines.some(({ message }) => message === one.message)));
  const found = [...inFile, ...offline, ...markAccepted(cluster ?? {}, ofMachines)];
  const findings = [...found.map(withCheckSeverity), ...framed(findUnusedAcceptEntries(cluster, found, live))];
  const isBad = hasErrors(findings) || (flags.strict && findings.some((finding) => finding.severity === 'warning'));

  if (flags.output === 'json') {
    printJson(this, { file, ok: !isBad, findings, ...(live === undefined ? {} : { nodes: live.nodes }) });
  } else {
    if (live !== undefined) {
      const { renderLive } = await import('./check-live.run.ts');
      printProse(this, `${renderLive(live, stdoutColours(this))}\n`);
    }

    const open = findings.filter((finding) => !isAccepted(finding));
    if (open.length > 0) printProse(this, renderFindings(open, stdoutColours(this)));
    const size = cluster === undefined ? '' : `${cluster.name}, ${counted(cluster.nodes.length, 'node')}: `;
    printProse(this, `${file}: ${size}${countFindings(findings)}`);
  }

  if (isBad) throw new Exit(1);
  if (live?.nodes.some(({ reached }) => reached.kind === 'unreachable') === true) throw new Exit(5);
}

function withCheckSeverity(finding: Finding): Finding {
  return finding.failsCheck === true && !isAccepted(finding) ? { ...finding, severity: 'error' } : finding;
}

/** Finds unused `accept` entries. An error or unreachable node can hide a warning, so entries are not reported in those cases. */
function findUnusedAcceptEntries(
  cluster: Cluster | undefined,
  found: readonly Finding[],
  live: LiveCheck | undefined,
): readonly Finding[] {
  if (cluster === undefined || hasErrors(found)) return [];
  const reachedAll = live?.nodes.every(({ reached }) => reached.kind === 'secure' || reached.kind === 'maintenance');
  return unusedAcceptances(cluster, found, reachedAll === true ? ['file', 'machines'] : ['file']);
}

/** Lints the configs of a file that has errors. Skips Talos' validation, which would repeat those errors. */
async function lintConfigsOnly(cluster: Cluster | undefined): Promise<readonly Finding[]> {
  if (cluster === undefined) return [];
  const { configFindings } = await import('../../render/configured.ts');
  return configFindings(cluster);
}

async function expiryFindings(cluster: Cluster | undefined): Promise<readonly Finding[]> {
  if (cluster === undefined || cluster.features.length === 0) return [];
  const { featureExpiryFindings } = await import('../../spec/lint/features.ts');
  return featureExpiryFindings(cluster, wallClock.date());
}

async function secretFindings(context: IchorContext, cluster: Cluster | undefined): Promise<readonly Finding[]> {
  if (cluster === undefined) return [];
  const { clearSecretFindings } = await import('../../app/credentials/clear-secrets.ts');
  const { bundleKeyFindings } = await import('../../app/credentials/bundle-findings.ts');

  return [...(await clearSecretFindings(context, cluster)), ...(await bundleKeyFindings(context, cluster))];
}

function sharedBundleFindings(cluster: Cluster | undefined, others: readonly string[] = []): readonly Finding[] {
  if (cluster === undefined || others.length === 0) return [];

  const problem = {
    ...byRule('bundle-shared'),
    message: `${cluster.name} has the same secrets bundle as ${others.join(', ')}`,
    hint: 'A cluster that has run keeps its bundle. In the file of one that has never run, point `secrets` at a file of its own.',
  };

  return [findingAt(cluster, problem, ['secrets'])];
}

async function unexaminedFindings(cluster: Cluster | undefined): Promise<readonly Finding[]> {
  if (cluster?.variables === undefined) return [];
  const { unexaminedTextFindings } = await import('../../app/project/encrypted-texts.ts');
  return unexaminedTextFindings(cluster);
}

async function gitOpsFindings(context: IchorContext, cluster: Cluster): Promise<readonly Finding[]> {
  if (cluster.bootstrap === undefined && repositoryToRead(cluster)?.checkout === undefined) return [];
  const { checkGitOps } = await import('../../app/project/gitops-check.ts');
  const { ofChain, ofRepository } = await checkGitOps(context, cluster);
  // The chain does not matter to a cluster that runs. The plan that installs it has these as warnings.
  const notices = ofChain.map((one): Finding => ({ ...one, severity: 'notice' }));
  return [...markAccepted(cluster, notices), ...ofRepository];
}
