/** Chooses which of a round's changes go back after a failure, and in what order. It has no side effects. */
import type { Cluster } from '../../../spec/model.ts';
import type { Change } from '../engine/change-log.ts';
import { affectsTraffic } from '../precautions/with-probes.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import { changesCniValues, revertMethodOf } from '../step/revert-method.ts';

export interface RevertChoice {
  /** These changes are reverted, the newest first. */
  readonly reverted: readonly Change[];
  /** These suspected changes are not reverted. `why` is a clause that follows "since". */
  readonly kept: readonly { readonly step: Step; readonly why: string }[];
}

/** Chooses, for each node that has broken, the step that broke it and the node's later steps. A config change goes back on all nodes that got it. */
export function chooseForNodes(changes: readonly Change[]): RevertChoice {
  const suspects = changes.flatMap((change, index) => {
    if (change.broke === undefined) return [];

    const isOfNode = ({ step }: Change): boolean => step.node === change.step.node;
    // A step that sends no config, such as a restart, has nothing to revert, so the edit before it is the suspect.
    const first = changes.findLastIndex(
      (other, position) => position <= index && isOfNode(other) && revertMethodOf(other.step).kind !== 'unconcerned',
    );

    return first < 0 ? [] : changes.slice(first).filter(isOfNode);
  });

  const placesOf = ({ step }: Change): readonly string[] =>
    revertMethodOf(step).kind === 'config' ? (traitsOf(step).sends ?? []) : [];
  const places = new Set(suspects.flatMap(placesOf));
  const alike = changes.filter((change) => placesOf(change).some((place) => places.has(place)));

  return choose(changes, new Set([...suspects, ...alike]), { takesVersions: true });
}

/** Chooses all config changes after a failed pod test, if one of them can affect pods at all. */
export function chooseForCluster(changes: readonly Change[]): RevertChoice {
  const { reverted, kept } = choose(changes, new Set(changes), { takesVersions: false });

  return { reverted: reverted.some(({ step }) => affectsTraffic(step)) ? reverted : [], kept };
}

/** Chooses only the CNI's values, after its agents have crashed with them. */
export function chooseForAgents(changes: readonly Change[]): RevertChoice {
  return { reverted: changes.filter(({ step }) => changesCniValues(step)), kept: [] };
}

function choose(
  changes: readonly Change[],
  suspects: ReadonlySet<Change>,
  { takesVersions }: { readonly takesVersions: boolean },
): RevertChoice {
  const reverted: Change[] = [];
  const kept: { step: Step; why: string }[] = [];
  const closedNodes = new Set<string | undefined>();
  let areManifestsSynced = false;

  for (const change of changes.toReversed()) {
    const { step } = change;
    const revertMethod = revertMethodOf(step);
    areManifestsSynced ||= traitsOf(step).syncsManifests === true;
    if (revertMethod.kind === 'unconcerned' || !suspects.has(change)) continue;

    const why = [
      revertMethod.kind === 'none' && revertMethod.why,
      step.node !== undefined && closedNodes.has(step.node) && 'a later step on that node cannot be reverted',
      revertMethod.kind === 'version' && !takesVersions && 'a failed pod test does not roll back an upgrade',
    ].find((reason) => reason !== false);
    const isSynced = areManifestsSynced && traitsOf(step).precedesManifests === true;

    // An edit of the manifests has a step of its own, and the node's other settings do not depend on it.
    if (why !== undefined || (isSynced && revertMethod.kind !== 'config')) closedNodes.add(step.node);

    if (why === undefined && !isSynced) reverted.push(change);
    else kept.push({ step, why: why ?? 'the Talos manifests have already been synced with it' });
  }

  return { reverted, kept };
}

/** Workers go back side by side, as far as the limits allow. Everything else waits for all steps before it. */
export function stepsToAwait(cluster: Pick<Cluster, 'nodes'>, node: string | undefined, earlier: readonly Step[]) {
  const isWorker = (name: string | undefined): boolean =>
    cluster.nodes.some((spec) => spec.name === name && spec.role === 'worker');

  return earlier.filter((step) => step.node === node || !isWorker(step.node) || !isWorker(node)).map(({ id }) => id);
}
