/** Looks in the observation for the premise of a predicted failure. Only a premise that is seen stops a run. */
import {
  nodeIn,
  valueOf,
  type NodeFacts,
  type Observation,
  type NodeObservation,
} from '../../../observe/facts/observation.ts';
import type { Finding } from '../../../spec/finding.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import { controlPlanes, type Cluster } from '../../../spec/model.ts';
import { type SettingMatcher, matchSettings } from '../../../talos/settings/setting.ts';

export type Premise = 'seen' | 'refuted' | 'unknown';

/** `steps` are those that the finding concerns. */
export function premiseOf(finding: Finding, steps: readonly Step[], observation: Observation): Premise {
  const { certain, causedBy, node = '' } = finding;
  if (certain === undefined) return 'unknown';
  if (causedBy !== undefined)
    return bringsSetting(matchSettings(...causedBy), steps, nodeIn(observation, node)) ? 'seen' : 'unknown';
  if (certain === 'on-bare-metal') return bareMetalPremise(nodeIn(observation, node)?.facts);

  // The add-on may be running, and then the step does nothing.
  if (steps.some((step) => traitsOf(step).addon?.isUnseen)) return 'unknown';

  const platform = observation.platform && valueOf(observation.platform);
  if (certain === 'always' || platform === undefined) return 'seen';

  // In a running cluster, somebody may have supplied by hand what the file lacks.
  if (certain === 'in-new-cluster' || platform.hasDns === undefined) return 'unknown';

  return platform.hasDns ? 'refuted' : 'seen';
}

/** Returns true if the steps give the node a setting that it does not run yet. A machine that has no config runs none. */
function bringsSetting(setting: SettingMatcher, steps: readonly Step[], seen: NodeObservation | undefined): boolean {
  const installs = steps.some((step) => traitsOf(step).enrollsMachine === true);
  const config = seen && valueOf(seen.facts.config);
  if (config === undefined) return installs && seen?.reached.kind === 'maintenance';

  const sent = new Set(steps.flatMap((step) => traitsOf(step).sends ?? []));

  return config.differences.some(
    (difference) => setting.overlaps(difference) && (installs || sent.has(difference.place ?? '')),
  );
}

/** If a machine that does not answer yet will show a premise, the run first waits for it, and plans again before it sends anything. */
export function awaitingPremises(
  steps: readonly Step[],
  findings: readonly Finding[],
  cluster: Cluster,
): readonly Step[] {
  const isUnseen = steps.some((step) => traitsOf(step).addon?.isUnseen);
  const plane = isUnseen ? controlPlanes(cluster)[0]?.name : undefined;
  const witnesses = findings
    .filter(({ certain, stops, accepted }) => certain !== undefined && stops === undefined && accepted === undefined)
    .flatMap(
      ({ certain, causedBy, node }) => (certain === 'on-bare-metal' || causedBy !== undefined ? node : plane) ?? [],
    );

  // A preparing round includes the step that powers the machine on, but no earlier one.
  const startsAtOnce = ({ waitsFor }: Step): boolean =>
    !steps.some((earlier) => waitsFor.includes(earlier.id) && earlier.waitsFor.length > 0);

  return steps.map((step) =>
    witnesses.includes(step.node ?? '') && traitsOf(step).milestone === 'answers' && startsAtOnce(step)
      ? { ...step, args: { ...step.args, preparesPlan: true } }
      : step,
  );
}

const VIRTUAL_DISK = /virtio|qemu|vmware|vbox|virtual disk|\bxvd/i;
/** This matches a locally administered MAC address, or one of Proxmox, VMware, Xen or Hyper-V. */
const VIRTUAL_MAC = /^(.[26ae]|bc:24:11|00:50:56|00:0c:29|00:16:3e|00:15:5d):/i;

/** A VM can have a real disk or a real NIC by passthrough, so bare metal takes both as evidence. */
function bareMetalPremise(facts: NodeFacts | undefined): Premise {
  if (facts === undefined) return 'unknown';

  // A BMC's virtual media and iSCSI volumes appear on bare metal too.
  const disks = (valueOf(facts.disks) ?? []).filter(
    ({ cdrom, transport }) => !cdrom && transport !== 'usb' && transport !== 'iscsi',
  );
  if (disks.some(({ name, model, transport }) => VIRTUAL_DISK.test(`${name} ${model} ${transport}`))) return 'refuted';

  const cards = (valueOf(facts.links) ?? []).filter(({ physical }) => physical);
  const hasRealCards = cards.length > 0 && !cards.some(({ mac, permanentMac = mac }) => VIRTUAL_MAC.test(permanentMac));
  return disks.length > 0 && hasRealCards ? 'seen' : 'unknown';
}
