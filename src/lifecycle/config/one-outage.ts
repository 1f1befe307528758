/** On the only control plane, a restart of the API server and a reboot are two outages of Kubernetes. The reboot can apply both changes. */
import { whyClusterNotReady } from '../../observe/facts/holds.ts';
import { STATIC_POD_COMPONENTS } from '../../observe/facts/kubernetes-components.ts';
import { isEndpointChange, isIssuerChange } from '../../observe/facts/new-endpoint.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { isOnlyControlPlane } from '../core/step/admissions.ts';
import type { Draft } from '../core/step/draft.ts';
import { isSentAsRepair } from '../core/step/repairs.ts';
import { isPlannedChange } from '../core/step/step-kind.ts';
import { upgradeAwaitedBy } from './component-settings.ts';
import { changesWithReboot, isSendable } from './config-differences.ts';
import { lastingArgument } from './lasting-changes.ts';
import { needsManifestSync } from './steps/sync-manifests.ts';
import { rebootsNode } from '../core/plan/disruption-order.ts';

/**
 * The API server's changes that go with the node's reboot for its config. Empty unless that reboot has its consent and a way back. A repair,
 * and a change that other steps have to follow, keep their own step.
 */
export function changesLeftToReboot(draft: Draft, node: NodeSpec, seen: NodeObservation): readonly ConfigDifference[] {
  const config = valueOf(seen.facts.config);
  if (config === undefined || config.isRewritten === true || !rebootsAloneForConfig(draft, node, seen)) return [];

  return config.differences.filter(
    (difference) =>
      restartsOnlyControlPlane(difference) &&
      isSendable(difference, config) &&
      !isPlannedChange(draft, node.name, difference) &&
      !isSentAsRepair(draft.input, seen, difference) &&
      !(isEndpointChange(difference) || isIssuerChange(difference) || needsManifestSync(draft, difference)) &&
      upgradeAwaitedBy(draft, seen, difference) === undefined,
  );
}

function rebootsAloneForConfig(draft: Draft, node: NodeSpec, seen: NodeObservation): boolean {
  const { cluster, observation, confirmed } = draft.input;
  if (!isOnlyControlPlane(cluster, node) || confirmed?.has(`reboot:${node.name}`) !== true) return false;
  if (whyClusterNotReady(cluster, observation) !== undefined) return false;
  if (draft.steps.some((step) => step.node === node.name && rebootsNode(step))) return false;

  const differences = changesWithReboot(seen).filter((one) => !isPlannedChange(draft, node.name, one));

  return differences.length > 0 && lastingArgument(draft, seen, differences).lasts === undefined;
}

function restartsOnlyControlPlane({ effect }: ConfigDifference): boolean {
  const services = effect?.kind === 'restart' ? (effect.services ?? []) : [];
  const components: readonly string[] = STATIC_POD_COMPONENTS;

  return services.includes('kube-apiserver') && services.every((name) => components.includes(name));
}
