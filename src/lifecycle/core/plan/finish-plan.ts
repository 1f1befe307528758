/** Turns a draft into a plan. */
import { isAccepted, markAccepted } from '../../../spec/accept.ts';
import type { WantedConfig } from '../../../observe/machine-config/wanted-config.ts';
import { canonicalJson } from '../../../observe/machine-config/digest.ts';
import type { Draft, PlanInput } from '../step/draft.ts';
import { criticalPathMs } from '../step/estimates.ts';
import type { Plan } from './plan.ts';

export function planOf({ input, steps, differences, findings, consents }: Draft, path?: Plan['path']): Plan {
  const marked = markAccepted(input.cluster, findings);
  const accepted = marked.filter(isAccepted);

  return {
    v: 1,
    cluster: input.cluster.name,
    specDigest: specDigest(input),
    limitsDigest: input.digest(canonicalJson([input.cluster.limits, input.cluster.gates ?? []])),
    createdAt: input.now,
    steps,
    differences,
    findings: marked.filter((finding) => !isAccepted(finding)),
    accepted: accepted.length > 0 ? accepted : undefined,
    consents: consents.length > 0 ? consents : undefined,
    path,
    estimateMs: criticalPathMs(steps),
  };
}

/** Returns a digest that is equal for plans made from the same spec and secrets. */
function specDigest(input: Pick<PlanInput, 'cluster' | 'rendered' | 'digest'>): string {
  return input.digest(
    canonicalJson(
      input.cluster.nodes.map((node) => [node.name, withoutShortLivedSecrets(input.rendered.get(node.name))]),
    ),
  );
}

/** Masks short-lived secrets, so that regenerating them does not change the digest. */
function withoutShortLivedSecrets(wanted: WantedConfig | undefined): string {
  let config = wanted?.config ?? '';
  for (const value of wanted?.ephemeral ?? []) config = config.replaceAll(value, '<ephemeral>');
  return config;
}
