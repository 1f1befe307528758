/** Names the volumes whose data the next boot would hide, in every plan that applies the file or takes their node down. */
import { shellWord } from '../../../base/shell-word.ts';
import { declaredVolumes } from '../../../images/disks/volume-documents.ts';
import { valueOf, type NodeObservation } from '../../../observe/facts/observation.ts';
import { pendingType } from '../../../observe/facts/pending-volumes.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import { markAccepted } from '../../../spec/accept.ts';
import type { Finding } from '../../../spec/finding.ts';
import type { PlanInput } from '../step/draft.ts';
import { kindOf, traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import type { Plan } from './plan.ts';
import { VOLUME_TYPE } from '../../../talos/settings/rows/storage.ts';

export function withPendingVolumes(plan: Plan, input: PlanInput, appliesFile: boolean): Plan {
  const found = input.observation.nodes.flatMap((observed) => {
    const steps = plan.steps.filter(({ node }) => node === observed.node);
    const isConcerned = appliesFile || steps.some((step) => traitsOf(step).takesNodeDown);
    return isConcerned ? findingsOn(observed, input.rendered.get(observed.node)?.config ?? '', steps) : [];
  });
  return found.length === 0 ? plan : { ...plan, findings: [...plan.findings, ...markAccepted(input.cluster, found)] };
}

function findingsOn(observed: NodeObservation, config: string, steps: readonly Step[]): readonly Finding[] {
  const { node, facts } = observed;
  const running = valueOf(facts.config);
  if (running === undefined) return [];

  const stops = steps.filter(({ impact }) => ['reboot', 'upgrade', 'resize'].includes(impact)).map(({ id }) => id);
  const corrected = running.differences.filter(
    (difference) =>
      VOLUME_TYPE.is(difference) && steps.some((step) => kindOf(step).settles?.(step, difference, running)),
  );

  return declaredVolumes(config).flatMap((volume) => {
    const pending = pendingType(observed, volume);
    if (pending === undefined || corrected.some(({ document }) => document === volume.document)) return [];

    return {
      ...byRule('volume-type-pending'),
      node,
      subject: volume.id,
      message: `${node}: ${volume.id} changes from a ${pending.from} to a ${pending.to} at the next boot, which hides its data`,
      hint: `To keep the data, declare the volume as a ${pending.from} again and run \`ichor apply\`. Otherwise \`ichor wipe ${shellWord(node)} ${shellWord(volume.id)}\` recreates it now.`,
      stops: stops.length > 0 ? stops : undefined,
    };
  });
}
