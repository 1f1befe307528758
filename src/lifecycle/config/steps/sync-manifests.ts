/**
 * Updates the objects that Talos created (kube-proxy, CoreDNS, flannel, inline manifests) to match its current manifests. Runs at the end of a
 * Kubernetes upgrade, or on request after a settings change. Removes nothing, and skips objects owned by GitOps, Helm or a user.
 */
import { imageVersion } from '../../../catalog/kubernetes-upgrade.ts';
import { syncManifests as syncObjects, type ManifestStatus } from '../../../kubernetes/bootstrap-manifests.ts';
import { noteManifestsSynced } from '../../../kubernetes/due-manifests.ts';
import { controlPlanes } from '../../../spec/model.ts';
import { readBootstrapManifests } from '../../../observe/facts/bootstrap-manifests.ts';
import type { ConfigDifference } from '../../../observe/machine-config/diff.ts';
import { affectsTalosManifests } from '../../../observe/machine-config/kubernetes-images.ts';
import { featureOfRemovedManifest } from '../../../observe/machine-config/removed-manifests.ts';
import { SYNC_MANIFESTS } from '../../core/consent/consent.ts';
import { openNode } from '../../core/step/change-node.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import { valueOf, type Observation } from '../../../observe/facts/observation.ts';
import { defineStep, done, due, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { ClusterStep } from '../../core/step/step.ts';
import { requestConsent, type Draft } from '../../core/step/draft.ts';

type SyncStep = ClusterStep<{ version: string; hasNoProxy?: true; hasNoDns?: true }>;

export function requestManifestSyncConsent(draft: Draft): boolean {
  const loss = 'objects that Talos created are overwritten from its manifests';
  return requestConsent(draft, { action: 'sync', subject: 'manifests', loss, need: 'override' });
}

/** Whether a change of Talos' manifests may be sent. */
export function mayChangeManifests(draft: Draft, difference: ConfigDifference): boolean {
  const feature = removedFeatureOf(draft, difference);
  if (feature === undefined) return requestManifestSyncConsent(draft);

  const { observation, confirmed } = draft.input;
  const addon = (observation.platform && valueOf(observation.platform))?.addons.find(({ name }) => name === feature);

  // The removal of the add-on asks for the same consent.
  if (addon !== undefined && addon.size > addon.handedOver.length)
    return confirmed?.has(`remove:addon/${feature}`) === true;

  const loss = `the manifest of ${feature}, which is no longer in the file, is removed from the configs`;
  return requestConsent(draft, { action: 'remove', subject: `addon/${feature}`, loss, need: 'optional' });
}

/**
 * The removed feature whose consent takes this manifest out of the config. That changes no object, so no sync follows. Undefined if
 * `sync:manifests` decides: because it was given, or because a saved plan has not shown the change.
 */
export function removedFeatureOf({ input }: Draft, difference: ConfigDifference): string | undefined {
  const { cluster, confirmed, reviewedSends } = input;
  const feature = featureOfRemovedManifest(difference);
  if (feature === undefined || confirmed?.has(SYNC_MANIFESTS) === true) return undefined;
  const isShown = reviewedSends === undefined || [...reviewedSends.values()].flat().includes(difference.place ?? '');
  return isShown && !cluster.features.some(({ name }) => name === feature) ? feature : undefined;
}

export function needsManifestSync(draft: Draft, difference: ConfigDifference): boolean {
  return affectsTalosManifests(difference) && removedFeatureOf(draft, difference) === undefined;
}

export const syncManifests = defineStep<SyncStep>({
  kind: 'sync-manifests',
  scope: 'control-planes',
  reads: ['stage'],
  readsKubernetes: true,
  readsManifests: true,
  deadlineMs: 15 * 60_000,
  traits: () => ({ isRoutine: true, syncsManifests: true, isOfStage: true }),
  outcome: (step) => ({
    change: 'upgrade',
    does: [updateText(step)],
    goalIfAlone: 'update the Talos manifests',
    finished: 'Talos manifests updated',
  }),
  describe: (step) => `${updateText(step)} to ${step.args.version || 'match the config'}`,
  judge,
  action: { run },
});

function updateText({ args }: SyncStep): string {
  const named = [args.hasNoProxy ? [] : 'kube-proxy', args.hasNoDns ? [] : 'CoreDNS'].flat();
  return named.length === 0 ? 'update the Talos manifests' : `update ${named.join(', ')} and the other Talos manifests`;
}

function judge(_step: SyncStep, { manifests, kubernetes, areManifestsDue }: Observation): Judgement {
  if (manifests === undefined || manifests.kind === 'unread')
    return pending(
      `the objects of the Talos manifests to be read${manifests === undefined ? '' : ` (${manifests.why})`}`,
    );

  const behind = manifests.value.filter(({ state, isCreated }) => state === 'behind' || isCreated === true);
  if (behind.length > 0) return due(`${namesOf(behind)} to be updated`);
  if (areManifestsDue === true) return due('the objects to be compared with the new manifests');

  const own = manifests.value.filter(({ state }) => state === 'same');
  const unreadyWorkload = own.find(({ unready }) => unready !== undefined);
  const away = (valueOf(kubernetes)?.nodes ?? []).filter(({ ready }) => !ready).map(({ name }) => name);
  if (unreadyWorkload !== undefined && away.length > 0)
    return pending(
      `${unreadyWorkload.object} (${unreadyWorkload.unready}; not Ready: ${away.join(', ')})`,
      'The rollout is waiting for a pod on a node that is not Ready. Bring the node back or remove it, and run this again.',
    );

  if (unreadyWorkload !== undefined)
    return pending(
      `${unreadyWorkload.object} (${unreadyWorkload.unready})`,
      'The updated pods are not becoming ready. `kubectl -n kube-system get pods` shows them.',
    );

  const versions = own.flatMap(({ object, image = '' }) => {
    const version = imageVersion(image);
    return version === undefined ? [] : [`${object} ${version}`];
  });
  const absent = manifests.value.filter(({ state }) => state === 'absent');
  const missing = absent.length === 0 ? '' : `; not in the cluster: ${namesOf(absent)}`;

  return done(`${versions.length === 0 ? 'no versioned workload is managed by Talos' : versions.join(', ')}${missing}`);
}

function namesOf(statuses: readonly ManifestStatus[]): string {
  return statuses.map(({ object }) => object).join(', ');
}

async function run(_step: SyncStep, context: StepContext): Promise<ActionOutcome> {
  const { cluster, signal, report } = context;
  const server = context.kubernetes?.()?.objects;
  if (server === undefined) return { kind: 'retry', why: 'the Kubernetes API to answer' };

  for (const { name } of controlPlanes(cluster)) {
    const node = await openNode(name, context);
    const manifests = node === undefined ? [] : await readBootstrapManifests(node.session, node.options);

    // A control plane that has just booted has not rendered its manifests yet.
    if (manifests.length === 0) continue;

    const changed = await syncObjects(server, manifests, { signal });
    await noteManifestsSynced(server, { signal });
    report(changed.length === 0 ? 'no existing object was updated' : `updated ${changed.join(', ')}`);
    return { kind: 'accepted' };
  }

  return { kind: 'retry', why: 'a control plane to report its manifests' };
}
