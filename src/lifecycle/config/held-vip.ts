/**
 * Delays kube-vip while a control plane's running config conflicts with it: Talos announces the VIP, or may pick it as the node's own address.
 * This happens in an adopted cluster, or while the config change awaits consent.
 */
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { controlPlanes } from '../../spec/model.ts';
import type { Draft } from '../core/step/draft.ts';
import { isPlannedChange } from '../core/step/step-kind.ts';

const VIP_SETTINGS = /^Layer2VIPConfig\b|\bvip\b|\b(?:validSubnets|advertisedSubnets)\b/;

/** Returns undefined if kube-vip can take the VIP once the planned steps are done. */
export function kubeVipDelayFinding(draft: Draft): Finding | undefined {
  const { cluster, observation } = draft.input;
  const names = controlPlanes(cluster).flatMap(({ name }) => {
    const observed = nodeIn(observation, name);
    const { differences = [] } = (observed && valueOf(observed.facts.config)) ?? {};
    const isHeld = differences.some(
      (difference) =>
        difference.isInert !== true &&
        VIP_SETTINGS.test(`${difference.document} ${difference.path}`) &&
        !isPlannedChange(draft, name, difference),
    );

    return isHeld ? [name] : [];
  });
  if (names.length === 0) return undefined;

  const where = cluster.originOf(['features', 'kube-vip'])?.where;
  return {
    ...byRule('vip-held'),
    message: `kube-vip does not get the VIP yet: the running config of ${names.join(', ')} may still make Talos announce the VIP or use it as a node address`,
    hint: 'Apply the pending config change on those nodes first. Then run `ichor apply` again.',
    where,
  };
}
