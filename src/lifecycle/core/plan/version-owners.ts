/** Versions have one owner. Beside tuppr or the system-upgrade-controller, Ichor waits for its run, and asks before a change that it would undo. */
import { compareVersions, tryParseVersion } from '../../../catalog/version.ts';
import { activityText, ownerText, type VersionOwner } from '../../../kubernetes/version-owners.ts';
import { nodeObjectName, isNotReady, registeredNode } from '../../../observe/facts/kubernetes-nodes.ts';
import { hasEtcd, isVoter } from '../../../observe/facts/node-state.ts';
import { nodeIn, valueOf, type Observation } from '../../../observe/facts/observation.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import type { Finding } from '../../../spec/finding.ts';
import { skippedGates, type Confirmed, type Consent } from '../consent/consent.ts';
import { requestConsent, type Draft } from '../step/draft.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import type { Traits } from '../step/traits.ts';

/**
 * Returns the owner whose run this disruptive step waits for. Repairs, shutdowns and work on a broken node never wait: that run may be
 * stuck on it.
 */
export function awaitedOwner(step: Step, observation: Observation, confirmed: Confirmed): VersionOwner | undefined {
  const skips = skippedGates(confirmed);
  const active = observation.versionOwners?.find((owner) => owner.activity !== undefined && !skips(owner.controller));
  if (active === undefined) return undefined;
  const { repairs, revertsUpgrade, outage, sharesOutage, continuesOutage, upgrades } = traitsOf(step);
  if ([repairs, revertsUpgrade, sharesOutage, continuesOutage].includes(true) || outage === 'stop') return undefined;
  return upgrades === undefined && isBroken(step.node ?? '', observation) ? undefined : active;
}

function isBroken(name: string, observation: Observation): boolean {
  const seen = nodeIn(observation, name);
  return isNotReady(name, observation) || (seen !== undefined && hasEtcd(seen) && !isVoter(seen));
}

export function versionOwnerConsents(step: Step, observation: Observation): readonly Consent[] {
  if (observation.versionOwners === undefined) return [];
  const { setsVersion, repairs } = traitsOf(step);
  if (setsVersion === undefined || step.node === undefined || repairs === true) return [];
  return consentsToChange(step.node, setsVersion, observation);
}

/** An owner that goes further in the same direction undoes nothing. */
function consentsToChange(
  node: string,
  { product, from, to }: NonNullable<Traits['setsVersion']>,
  observation: Observation,
): readonly Consent[] {
  const name = nodeObjectName(node, observation);
  return (observation.versionOwners ?? []).flatMap((owner): readonly Consent[] => {
    const version = owner.enforced[name];
    if (owner.product !== product || version === undefined) return [];
    if (direction(from, to) * direction(to, version) >= 0) return [];

    return [
      {
        action: 'overwrite',
        subject: `version/${product.toLowerCase()}`,
        node,
        need: 'required',
        loss: `${ownerText({ ...owner, version })}, and would undo the change of that version`,
        hint: `Set the version in ${owner.object}, and let ${owner.controller} upgrade. Or delete that object, also in Git, and leave it to Ichor.`,
      },
    ];
  });
}

/** Returns a positive number for an upgrade, a negative one for a downgrade, and 0 if either text is not a version. */
function direction(from: string, to: string): number {
  const start = tryParseVersion(from);
  const end = tryParseVersion(to);
  return start && end ? compareVersions(end, start) : 0;
}

/** Asks before the first stage of an upgrade path if an owner would undo a later one. */
export function requestConsentOfOwners(draft: Draft): void {
  const { cluster, observation } = draft.input;
  if (!draft.steps.map(traitsOf).some(({ isOfStage, repairs }) => isOfStage === true && repairs !== true)) return;

  for (const { name, talos, kubernetes } of cluster.nodes) {
    const facts = nodeIn(observation, name)?.facts;
    const changes = [
      { product: 'Talos', from: (facts && valueOf(facts.talos)) ?? talos, to: talos },
      { product: 'Kubernetes', from: registeredNode(name, observation)?.kubelet ?? kubernetes, to: kubernetes },
    ] as const;
    for (const consent of changes.flatMap((change) => consentsToChange(name, change, observation)))
      requestConsent(draft, consent);
  }
}

export function versionOwnerFindings({ input }: Draft): readonly Finding[] {
  return (input.observation.versionOwners ?? []).map((owner) => ({
    ...byRule('version-owner'),
    message: owner.activity === undefined ? ownerText(owner) : `reboots and restarts wait for ${activityText(owner)}`,
  }));
}
