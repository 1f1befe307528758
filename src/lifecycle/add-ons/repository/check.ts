/** The one check of the GitOps repository. None of its findings stops a run: the applications belong to Git. */
import type { GitFiles } from '../../../addons/git/held-chart.ts';
import type { AddonSources } from '../../../addons/sources.ts';
import { IchorError } from '../../../base/errors.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import { markAccepted } from '../../../spec/accept.ts';
import type { Finding } from '../../../spec/finding.ts';
import { repositoryToRead } from '../../../spec/gitops.ts';
import { findingAt } from '../../../spec/lint/rule.ts';
import type { Cluster } from '../../../spec/model.ts';
import { cycleFindings } from './cycles.ts';
import { hostPortFindings } from './host-ports.ts';
import { identityFindings } from './identities.ts';
import { keyFindings } from './keys.ts';
import { operatorFindings } from './operators.ts';
import { pathFindings } from './paths.ts';
import { surveyRepository } from './survey.ts';
import { unreadableFindings } from './unreadable.ts';

/** Checks the checkout, or else the files that the caller has at hand. It fetches nothing. */
export async function checkRepository(
  cluster: Cluster,
  sources: AddonSources,
  signal: AbortSignal,
  atHand?: GitFiles,
): Promise<readonly Finding[]> {
  const repository = repositoryToRead(cluster);
  try {
    const files = repository?.checkout === undefined ? atHand : await sources.readRepository(repository, signal);
    if (files === undefined) return [];

    const survey = surveyRepository(cluster, files);
    const findings = [
      ...unreadableFindings(survey),
      ...pathFindings(survey),
      ...identityFindings(survey),
      ...cycleFindings(survey),
      ...(await keyFindings(survey, sources, signal)),
      ...operatorFindings(survey),
      ...hostPortFindings(survey),
    ];

    // Several builds may share a file.
    return markAccepted(cluster, [...new Map(findings.map((one) => [JSON.stringify(one), one])).values()]);
  } catch (reason) {
    signal.throwIfAborted();
    if (!(reason instanceof IchorError)) throw reason;
    const problem = { message: `the repository was not checked: ${reason.message}`, hint: reason.hint };
    return markAccepted(cluster, [findingAt(cluster, { ...byRule('git-not-checked'), ...problem }, ['gitops'])]);
  }
}
