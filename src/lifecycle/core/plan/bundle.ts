/** Has the shared messages about an outdated or shared bundle, an unfinished rotation and stray CAs. */
import { IchorError } from '../../../base/errors.ts';
import { plural } from '../../../base/plural.ts';
import { isOutdated, outdatedSecrets, type BundleState } from '../../../observe/facts/bundle-state.ts';
import { valueOf, type Observation } from '../../../observe/facts/observation.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import type { Finding } from '../../../spec/finding.ts';
import { SECRET_TITLES, type SecretName } from '../../../talos/secrets-bundle.ts';
import { NOTHING_CHANGED } from '../../../base/no-change.ts';
import { visibleText } from '../../../base/visible-text.ts';
import type { Cluster } from '../../../spec/model.ts';
import { isBlank } from '../../../observe/facts/node-state.ts';

type HintedFinding = Finding & { readonly hint: string };

/** Returns a finding if a secret is outdated. The hint never suggests a reset, since the nodes may hold the only copy of the current secrets. */
export function outdatedBundle(bundle: BundleState | undefined): HintedFinding | undefined {
  const outdated = outdatedSecrets(bundle);
  if (bundle === undefined || outdated.length === 0) return undefined;

  const nodes = [...new Set(outdated.flatMap(({ differsOn }) => differsOn))];
  const titles = outdated.map(({ name }) => SECRET_TITLES[name]).join(', ');

  // Without the right Talos CA, a rotated cluster is indistinguishable from a different cluster.
  const isLockedOut = isOutdated(bundle, 'talos-ca');
  const hints = [
    'If the secrets were rotated, pull the current bundle.',
    bundle.copy !== undefined && `The last rotation on this computer kept a copy: ${bundle.copy}.`,
    'If the bundle is lost, `ichor secrets import --from-node ADDRESS --to FILE --age RECIPIENT` recovers it. That needs a working talosconfig.',
    isLockedOut && 'To start over on machines that were never in this cluster, see `ichor explain foreign-node`.',
  ];

  return {
    ...byRule('bundle-outdated'),
    message: `${bundle.file} is outdated${isLockedOut ? ', or belongs to another cluster' : ''}: ${nodeListWithVerb(nodes, 'use')} a different ${titles}`,
    hint: hints.filter(Boolean).join(' '),
  };
}

/**
 * Reports that the bundle belongs to another cluster. It advises a new bundle only if all machines are blank: a cluster that has run with
 * this one could not be reached with another.
 */
export function sharedBundle(
  { name, secrets }: Cluster,
  { bundleOwner, nodes }: Observation,
): HintedFinding | undefined {
  if (bundleOwner === undefined) return undefined;

  const owner = visibleText(bundleOwner.cluster);
  const planes = visibleText(bundleOwner.controlPlanes.join(', '));
  if (bundleOwner.cluster === name)
    return {
      ...byRule('bundle-shared'),
      message: `${secrets} holds the secrets of a running cluster whose control planes are not in this file: ${planes}`,
      hint: [
        nodes.some(({ reached }) => reached.kind === 'secure')
          ? 'Machines of this file run with these secrets, so keep the bundle. A new cluster needs its own.'
          : 'If this file is a copy for a new cluster, give it another `name` and `endpoint`, point `secrets` at a file that does not exist yet, and run `ichor secrets generate`.',
        'To replace a control plane, keep it in the file until the new one has joined under another name.',
        'To restore a backup onto new machines, switch the old control planes off first.',
      ].join(' '),
    };

  const ownAdvice = nodes.every(isBlank)
    ? `If ${name} is a new cluster, it needs its own: point \`secrets\` at a file that does not exist yet, and run \`ichor secrets generate\`.`
    : `Keep the bundle if ${name} has ever run with it, and switch its control planes on. A new cluster needs its own.`;

  return {
    ...byRule('bundle-shared'),
    message: `${secrets} has the secrets of another cluster, ${owner}, which runs on ${planes}`,
    hint: `${ownAdvice} To rename ${owner} instead, add its control planes to this file.`,
  };
}

export function bundleRefusal({ message, hint }: Pick<HintedFinding, 'message' | 'hint'>): IchorError {
  return new IchorError('refused', message, { hint: `${NOTHING_CHANGED} ${hint}` });
}

/** Returns the message for a node that has neither the old nor the new Talos CA during a rotation. */
export function unknownTalosCaMessage(
  node: string,
  { address }: { readonly address: string },
): Pick<HintedFinding, 'message' | 'hint'> {
  return {
    message: `${node} answers at ${address}, but with a Talos CA that is not in the bundle`,
    hint: 'If somebody else has rotated the Talos CA, pull their bundle. Otherwise check the address of the node.',
  };
}

export function unfinishedRotation(request: string, consequence: string): IchorError {
  return new IchorError('refused', `\`ichor rotate ${request}\` has not finished, so ${consequence}`, {
    hint: `${NOTHING_CHANGED} Run \`ichor rotate ${request}\` to finish it.`,
  });
}

/** Returns one finding for each CA or service account key that nodes accept, and that neither the bundle nor the cluster file has. */
export function strayCas({
  nodes,
}: Observation): readonly { readonly secret: SecretName; readonly finding: HintedFinding }[] {
  const all = nodes.flatMap(({ node, facts }) =>
    (valueOf(facts.bundleMatch)?.strays ?? []).map((stray) => ({ ...stray, node })),
  );
  return [...new Map(all.map((stray) => [`${stray.secret} ${stray.sha256}`, stray])).values()].map(
    ({ secret, sha256 }) => {
      const names = all.filter((stray) => stray.secret === secret && stray.sha256 === sha256).map(({ node }) => node);
      const finding: HintedFinding = {
        ...byRule('stray-ca'),
        message: `${nodeListWithVerb(names, 'accept')} another ${SECRET_TITLES[secret]} (SHA-256 ${sha256}) that is in neither the bundle nor the cluster file`,
        hint: `If somebody has begun a rotation, finish it with their bundle. Otherwise \`ichor rotate ${secret}\` or \`ichor rotate all\` removes the extra CA. To keep that CA, add it to the cluster file with a patch.`,
      };

      return { secret, finding };
    },
  );
}

const MAX_NAMES = 5;

function nodeListWithVerb(nodes: readonly string[], verb: string): string {
  const more = nodes.length > MAX_NAMES ? ` and ${nodes.length - MAX_NAMES} more` : '';
  return `${nodes.slice(0, MAX_NAMES).join(', ')}${more} ${verb}${plural(nodes.length, 's', '')}`;
}
