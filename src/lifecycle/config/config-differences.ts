/** Describes and classifies single differences between a running and a wanted config. */
import { valueOf, type ConfigObservation, type NodeObservation } from '../../observe/facts/observation.ts';
import { shownName, withContentShown, type ConfigDifference } from '../../observe/machine-config/diff.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { isImageRelated } from './steps/match-image.ts';
import { acceptsConfigChanges } from '../core/step/repairs.ts';
import { isWholeDocument } from '../../talos/settings/setting.ts';
import { NODE_TAINTS, REGISTRATION_TAINTS } from '../../talos/settings/rows/kubelet.ts';
import { SECRET } from '../../talos/settings/value-text.ts';

/** Describes one config change, such as `machine.sysctls.vm.max_map_count = 262144` */
export function changeText(difference: ConfigDifference): string {
  const subject = changeSubject(withContentShown(difference));

  return difference.change === 'removed' ? `without ${subject}` : subject;
}

/** Names a change as the object of a sentence, such as `the removal of machine.env.A`. A secret value is left out. */
export function changePhrase(difference: ConfigDifference): string {
  const { from, to, ...rest } = withContentShown(difference);
  const subject = changeSubject({
    ...rest,
    from: from === SECRET ? undefined : from,
    to: to === SECRET ? undefined : to,
  });

  return difference.change === 'removed' ? `the removal of ${subject}` : subject;
}

function changeSubject(difference: ConfigDifference): string {
  const { change, from, to } = difference;
  const name = shownName(difference);

  // Show the value of a removed list entry, since its index alone is meaningless.
  if (change === 'removed') return name.endsWith(']') && from !== undefined ? `${name} (${from})` : name;

  // Add "new", or the document's name would seem to continue a preceding "without".
  return `${isWholeDocument(difference) ? 'new ' : ''}${name}${to === undefined ? '' : ` = ${to}`}`;
}

/** Differences between the file and the running config that only a boot can apply. */
export function changesWithReboot(observed: NodeObservation): readonly ConfigDifference[] {
  const config = valueOf(observed.facts.config);
  if (config === undefined || !acceptsConfigChanges(observed)) return [];
  return config.differences.filter(
    (difference) => difference.effect?.kind === 'reboot' && isSendable(difference, config),
  );
}

/** False for a difference that another step kind applies, or that has no effect on a running node. */
export function isSendable(difference: ConfigDifference, config: ConfigObservation): boolean {
  const { isInert, wasFound, isUndecided, awaitsUpgrade, wasTakenBack, place } = difference;
  if (
    (isInert ?? wasFound ?? isUndecided ?? awaitsUpgrade ?? wasTakenBack) ||
    place === undefined ||
    isImageRelated(config, difference)
  )
    return false;

  // Keep settings that were made directly on the node or that predate the cluster file.
  return difference.change !== 'removed' || difference.mayGo === true;
}

/**
 * True for a taint change that a config cannot apply. A registered Node ignores taints in its kubelet's config. A worker's kubelet may not
 * change its own taints either: Kubernetes rejects the whole write, so Talos could no longer label or cordon the Node.
 */
export function isRegistrationOnlyTaint(role: NodeSpec['role'] | undefined, difference: ConfigDifference): boolean {
  return REGISTRATION_TAINTS.has(difference) || (role !== 'controlplane' && NODE_TAINTS.has(difference));
}

export function networkChanges(observed: NodeObservation): readonly ConfigDifference[] {
  const config = valueOf(observed.facts.config);
  if (config === undefined || !acceptsConfigChanges(observed)) return [];
  return config.differences.filter(
    (difference) => difference.effect?.kind === 'network' && isSendable(difference, config),
  );
}
