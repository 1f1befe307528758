/** What `ichor status` and the web view say about a node's volumes. */
import type { Plan } from '../../lifecycle/core/index.ts';
import { valueOf, type Observation } from '../../observe/facts/observation.ts';
import type { Finding } from '../../spec/finding.ts';
import { VOLUME_PROVISIONING } from '../../talos/settings/rows/storage.ts';

/** The volumes that grow at the next boot. One does so only once its node has the document. */
export function announcedGrowth({ findings, steps }: Plan, { nodes }: Observation): readonly Finding[] {
  return nodes.flatMap(({ node, facts }) => {
    const isPending =
      steps.some((step) => step.node === node && step.kind === 'apply-volumes') ||
      valueOf(facts.config)?.differences.some(VOLUME_PROVISIONING.has);
    return isPending === true ? [] : findings.filter((one) => one.rule === 'volume-grows' && one.node === node);
  });
}
