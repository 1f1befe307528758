/** Describes and classifies single differences between a running and a wanted config. */
import { valueOf, type ConfigObservation, type NodeObservation } from '../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { isOfImage } from './steps/match-image.ts';
import { takesChanges } from '../core/step/repairs.ts';

/** `machine.sysctls.vm.max_map_count = 262144` */
export function changeText({ document, path, change, from, to }: ConfigDifference): string {
  const name = [document === 'v1alpha1' ? '' : document, path].filter((part) => part !== '').join(' ');
  // The position of an entry says nothing of it.
  if (change === 'removed')
    return path.endsWith(']') && from !== undefined ? `without ${name} (${from})` : `without ${name}`;
  // A document's name alone would read as a part of the "without" before it.
  if (path === '') return `with ${name}`;
  return to === undefined ? name : `${name} = ${to}`;
}

/** Differences that steps of other kinds apply, or that have no effect on a running part, are not sent by this one. */
export function isForSending(difference: ConfigDifference, config: ConfigObservation): boolean {
  const { isInert, wasFound, isUndecided, awaitsUpgrade, place } = difference;
  if ((isInert ?? wasFound ?? isUndecided ?? awaitsUpgrade) || place === undefined || isOfImage(config, difference))
    return false;
  // Settings that were made on the node itself, or before the file existed, stay.
  return difference.change !== 'removed' || difference.mayGo === true;
}

export function isHostname({ document, path }: ConfigDifference): boolean {
  return document === 'v1alpha1'
    ? path === 'machine.network.hostname'
    : document === 'HostnameConfig' && path === 'hostname';
}

/**
 * A Node that is registered takes no taint from its kubelet's config. With its kubelet's rights, a worker may not change its own taints either:
 * Kubernetes refuses the whole write, so that Talos could no longer bring its labels or cordon it.
 */
export function isTaintOfRegistered(role: NodeSpec['role'] | undefined, { document, path }: ConfigDifference): boolean {
  if (document === 'v1alpha1' && /^machine\.kubelet\.extraConfig\.registerWithTaints\b/.test(path)) return true;
  if (document === 'KubeletConfig' && /^config\.registerWithTaints\b/.test(path)) return true;
  if (role === 'controlplane') return false;
  return document === 'v1alpha1'
    ? /^machine\.nodeTaints\b/.test(path)
    : document === 'KubeNodeConfig' && /^taints\b/.test(path);
}

export function networkChanges(observed: NodeObservation): readonly ConfigDifference[] {
  const config = valueOf(observed.facts.config);
  if (config === undefined || !takesChanges(observed)) return [];
  return config.differences.filter(
    (difference) => difference.effect?.kind === 'network' && isForSending(difference, config),
  );
}
