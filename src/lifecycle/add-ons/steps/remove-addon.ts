/** Removes an add-on that Ichor installed and the file no longer lists. The user must confirm it by name. */
import { counted } from '../../../base/plural.ts';
import { findFeature } from '../../../catalog/features/features.ts';
import { asManifest } from '../../../addons/feature-recipe.ts';
import { recipesOf } from '../../../addons/recipes.ts';
import type { AddonObservation } from '../../../kubernetes/addons/observe.ts';
import { objectText } from '../../../kubernetes/addons/manifests.ts';
import { addonCall } from '../addon-call.ts';
import type { Finding } from '../../../spec/finding.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import { valueOf, type Observation } from '../../../observe/facts/observation.ts';
import { requestConsent, type Draft, type PlanInput } from '../../core/step/draft.ts';
import { ESTIMATES_MS } from '../../core/step/estimates.ts';
import { defineStep, done, due, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { ClusterStep } from '../../core/step/step.ts';
import { isChainAddon } from '../../../addons/chain/recipes.ts';
import { confirmFlag, consentHint } from '../../core/consent/offer.ts';

type RemoveStep = ClusterStep<{ addon: string; title: string }>;

export const removeAddon = defineStep<RemoveStep>({
  kind: 'remove-addon',
  scope: 'control-planes',
  reads: [],
  readsKubernetes: true,
  readsPlatform: true,
  deadlineMs: 10 * 60_000,
  traits: () => ({ affectsTraffic: true }),
  outcome: ({ args }) => ({ change: 'remove', goal: `remove ${args.title}` }),
  describe: (step) => `remove ${step.args.title}`,
  judge,
  action: { run },
});

function judge(step: RemoveStep, { platform }: Observation): Judgement {
  if (platform?.kind !== 'read') return pending(`the objects of ${step.args.title} (${platform?.why ?? 'not read'})`);
  return platform.value.addons.some(({ name }) => name === step.args.addon)
    ? due(`the objects of ${step.args.title} to be removed`)
    : done(`${step.args.title} was removed`);
}

async function run(step: RemoveStep, context: StepContext): Promise<ActionOutcome> {
  const { kubernetes, addons, report } = context;
  const session = kubernetes?.();
  if (session === undefined || addons === undefined) return { kind: 'retry', why: 'the Kubernetes API to answer' };

  const addon = step.args.addon;
  const lookup = findFeature(addon);
  const { provisioner, objects = [] } = (lookup.kind === 'exact' ? lookup.definition.beforeRemoval : undefined) ?? {};
  const outcome = await addons.remove(
    addon,
    {
      provisioner,
      announcement: objects.flatMap(asManifest),
    },
    addonCall(context, session),
  );
  if (outcome.kind === 'waiting') return { kind: 'retry', why: outcome.waitingFor };

  if (outcome.kept.length > 0)
    report(
      `these objects are kept, because deleting them would delete data: ${outcome.kept.map(objectText).join(', ')}`,
    );

  return { kind: 'accepted' };
}

export function planAddonRemovals(draft: Draft): readonly Finding[] {
  const { cluster, observation } = draft.input;
  const platform = observation.platform === undefined ? undefined : valueOf(observation.platform);
  const wanted = new Set<string>(recipesOf(cluster).map(({ name }) => name));

  return (platform?.addons ?? []).flatMap((addon) => {
    const { name, title, size, handedOver } = addon;
    // Ignore an add-on whose objects all have another owner now.
    if (wanted.has(name) || size === handedOver.length) return [];
    if (cluster.bootstrap?.unreadable && (isChainAddon(name) || ['cni', 'gitops'].includes(name))) return [];
    if (name === 'cni') return [keptCniFinding(addon)];

    const loss = `${title} is no longer in the file, and will be removed from the cluster`;
    if (!requestConsent(draft, { action: 'remove', subject: `addon/${name}`, loss, need: 'optional' }))
      return [leftoverAddonFinding(addon, undecidedFeatures(draft.input).includes(name))];

    removeAddon.add(draft, {
      item: name,
      args: { addon: name, title },
      because: `${title} is no longer in the file, and \`--confirm remove:addon/${name}\` was given`,
      impact: 'live',
      preconditions: ['Ichor still owns its objects'],
      waitingFor: `${title} to be gone`,
      estimateMs: ESTIMATES_MS.removeAddon,
    });

    return [];
  });
}

/**
 * Features that were deleted from the file but are still installed, without consent to remove them. Their nodes keep the features'
 * prerequisites.
 */
export function undecidedFeatures({ cluster, observation, confirmed }: PlanInput): readonly string[] {
  const platform = observation.platform === undefined ? undefined : valueOf(observation.platform);
  return (platform?.addons ?? []).flatMap(({ name, size, handedOver }) => {
    const isNamed = cluster.features.some((feature) => feature.name === name);
    const isFeature = findFeature(name).kind === 'exact';
    return isFeature && !isNamed && size > handedOver.length && confirmed?.has(`remove:addon/${name}`) !== true
      ? [name]
      : [];
  });
}

function keptCniFinding({ title }: AddonObservation): Finding {
  return {
    severity: 'notice',
    rule: 'leftover-addon',
    message: `the cluster runs the CNI ${title}, which Ichor installed but the file no longer lists. Ichor keeps it, because pods would have no network without it`,
    hint: 'Set this CNI in `network.cni` again, or let your GitOps repository take it over.',
  };
}

function leftoverAddonFinding({ name, title, size, handedOver }: AddonObservation, holdsNodes: boolean): Finding {
  const lookup = findFeature(name);
  const { removal = [], stays = [] } = lookup.kind === 'exact' ? lookup.definition : {};
  const order = [...removal, ...stays.map((text) => `After the removal, ${text}.`)].map((text) => ` ${text}`).join('');
  const others = handedOver.length === 0 ? '' : `; ${handedOver.length} more have other owners and are kept`;

  return {
    severity: holdsNodes ? 'warning' : 'notice',
    rule: 'leftover-addon',
    message: `the cluster still has ${title} (${counted(size - handedOver.length, 'object')}${others}), which the file no longer lists${holdsNodes ? '. The add-on may depend on the current images and configs, so Ichor changes no node until you remove or keep it' : ''}`,
    ...consentHint`${confirmFlag([`remove:addon/${name}`], 'ichor apply')} removes it. To keep it, add it back to the file${holdsNodes ? ', without `install` if another tool manages the add-on' : ''}.${order}`,
  };
}
