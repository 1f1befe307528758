/** Names the credentials of the GitOps tool that cannot work. One that this computer cannot read is no such case. */
import { CredentialError } from '../../base/credential.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { gitOpsCredentials } from '../../spec/gitops.ts';
import { findingAt } from '../../spec/lint/rule.ts';
import type { RunDeps } from '../core/runner/operation.ts';

export async function findUnusableCredentials({ cluster, tools }: RunDeps): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  for (const { reference } of gitOpsCredentials(cluster)) {
    // Reading it could use it up.
    if (reference.isEphemeral === true) continue;
    const error = await tools.addons?.sources.secret(reference).catch((reason: unknown) => reason);
    if (!(error instanceof CredentialError)) continue;
    const problem = { message: `${error.message}, so the GitOps tool does not get it`, hint: error.hint ?? '' };
    findings.push(findingAt(cluster, { ...byRule('gitops-credential'), ...problem, addon: 'gitops' }, ['gitops']));
  }

  return findings;
}
