/**
 * Adds the config that a node's running image needs, and removes the config of removed extensions. An upgrade sends these documents itself; this
 * step then just checks that they are present and that their services run.
 */
import { shellWord } from '../../../base/shell-word.ts';
import { shortName } from '../../../catalog/extensions/extensions.ts';
import type { WantedImage } from '../../../images/drift.ts';
import { readTalosVersion } from '../../../observe/facts/machine.ts';
import {
  nodeIn,
  valueOf,
  type ConfigObservation,
  type NodeObservation,
  type Observation,
} from '../../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../../observe/machine-config/diff.ts';
import { withoutLeftovers, type Leftover } from '../../../observe/machine-config/extension-leftovers.ts';
import { withImageNeeds } from '../../../observe/machine-config/image-needs.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import type { Finding } from '../../../spec/finding.ts';
import type { NodeSpec } from '../../../spec/model.ts';
import { changeNode, renderedConfig, type OpenNode } from '../../core/step/change-node.ts';
import { factDigests, plannedStepIds, wasPlanned, type Draft } from '../../core/step/draft.ts';
import { ESTIMATES_MS } from '../../core/step/estimates.ts';
import { readRunningConfig, applyOrStageConfig } from '../../core/step/send-config.ts';
import type { StepContext } from '../../core/step/step-context.ts';
import { defineStep, done, due, GO, pending, wait, type Admission, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep, Texts } from '../../core/step/step.ts';
import { nodeImageDrift } from '../../core/plan/image-drift.ts';
import {
  type SettingName,
  isWithinSetting,
  isWholeDocument,
  isSameSetting,
  settingLabel,
} from '../../../talos/settings/setting.ts';

type MatchStep = NodeStep<{ needs: Texts; leftovers: Texts; gone: Texts }>;

export const matchImage = defineStep<MatchStep>({
  kind: 'match-image',
  scope: 'node',
  reads: ['stage', 'config', 'extensions', 'services'],
  deadlineMs: 10 * 60_000,
  settles: (_step, difference, config) => isImageRelated(config, difference),
  sendsConfig: 'other',
  traits: () => ({ isRoutine: true, mayBreakAddons: true }),
  outcome: ({ args }) => ({
    does: [],
    settings: [...args.needs.map(needText), ...args.leftovers.map((name) => `remove the config for ${name}`)],
  }),
  describe(step) {
    const parts = [...step.args.needs.map((name) => `+${name}`), ...step.args.leftovers.map((name) => `−${name}`)];
    return `match the config of ${step.node} to its image (${parts.join(' ')})`;
  },
  judge,
  action: {
    admit,
    run: (step, context) => changeNode(step, context, (node) => run(step, context, node)),
  },
});

function judge(step: MatchStep, observation: Observation): Judgement {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind !== 'secure') return pending(`${step.node} to answer`);

  const { config } = node.facts;
  if (config.kind === 'unread') return pending(`the config of ${step.node} (${config.why})`);

  const { lacks = [], isStored = false, leftovers = [] } = config.value;
  const names = step.args.leftovers;
  if (leftovers.some(({ name }) => names.includes(name)))
    return due(`${step.node} to drop the config for ${names.join(', ')}`);
  if (lacks.length > 0)
    return isStored
      ? done(`${step.args.needs.join(', ')} stored for the next boot of ${step.node}`)
      : due(`the config of ${step.node} to include the settings that its image needs`);

  return judgeServices(step, node);
}

/** Checks the extension services that needed config. Each service is found by the name of its ExtensionServiceConfig document. */
function judgeServices(step: MatchStep, node: NodeObservation): Judgement {
  const { services } = node.facts;
  if (services.kind === 'unread') return pending(`the services of ${step.node} (${services.why})`);

  const wanted = step.args.needs.flatMap((name) => /^ExtensionServiceConfig\/(.+)$/.exec(name)?.[1] ?? []);
  const own = services.value.filter(({ id }) => wanted.some((name) => id === `ext-${name}`));
  const idle = own.find(({ state, health }) => state !== 'Running' || health === 'unhealthy');
  if (idle !== undefined)
    return pending(
      `${idle.id} on ${step.node} to run (${idle.state}${idle.message === undefined ? '' : `: ${idle.message}`})`,
      `\`ichor logs ${shellWord(node.node)} ${shellWord(idle.id)}\` shows why.`,
    );

  const parts = [
    ...step.args.needs.map((name) => `has ${name}`),
    ...own.map(({ id }) => `${id} runs`),
    ...step.args.leftovers.map((name) => `${name} was removed`),
  ];

  return done(parts.join(', '));
}

function admit(step: MatchStep, observation: Observation): Admission {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind !== 'secure') return wait(`${step.node} to answer`);

  const { stage, extensions } = node.facts;
  // A missing document may be the reason why the node is still booting.
  if (!['booting', 'running'].includes(valueOf(stage)?.stage ?? '')) return wait(`${step.node} to be running`);

  const gone = step.args.gone;
  if (gone.length === 0) return GO;
  if (extensions.kind === 'unread') return wait(`the extensions of ${step.node} (${extensions.why})`);

  const used = extensions.value.find((name) => gone.includes(name));
  if (used === undefined) return GO;

  return wait(`${step.node} to run an image without ${used}`);
}

async function run(step: MatchStep, context: StepContext, node: OpenNode): Promise<void> {
  const running = await readRunningConfig(node);
  const leftovers = step.args.leftovers;
  const kept = leftovers.length === 0 ? running : withoutLeftovers(running, leftovers);
  const talos = await readTalosVersion(node.session, node.options);
  const config = withImageNeeds(kept, renderedConfig(context, node.name), talos);
  if (config !== running) await applyOrStageConfig(node, config);
}

/** Plans a `match-image` step for each node that needs one, after that node's upgrade. */
export function planImageMatches(draft: Draft): readonly Finding[] {
  const { cluster, observation, images } = draft.input;
  return cluster.nodes.flatMap((node) => {
    const observed = nodeIn(observation, node.name);
    const wanted = images?.get(node.name);
    const config = observed === undefined ? undefined : valueOf(observed.facts.config);
    if (observed === undefined || wanted === undefined || config === undefined || draft.barred.has(node.name))
      return [];

    const isUpgraded = wasPlanned(draft, `upgrade/${node.name}`);
    // A postponed upgrade sends the image's config documents itself when it runs.
    if (!isUpgraded && nodeImageDrift(observed, wanted).kind !== 'same') return [];

    return planNode(draft, {
      node,
      observed,
      config,
      leftovers: unusedLeftovers(config, isUpgraded ? wanted : running(observed)).filter((one) =>
        isRemovableLeftover(one, config, observed),
      ),
      isUpgraded,
    });
  });
}

interface PendingMatch {
  readonly node: NodeSpec;
  readonly observed: NodeObservation;
  readonly config: ConfigObservation;
  readonly leftovers: readonly Leftover[];
  readonly isUpgraded: boolean;
}

function planNode(draft: Draft, { node, observed, config, leftovers, isUpgraded }: PendingMatch): readonly Finding[] {
  const isWaiting = !isUpgraded && config.isStored === true;
  const needs = isWaiting ? [] : neededNames(config);

  if (needs.length + leftovers.length > 0)
    matchImage.add(draft, {
      node: node.name,
      args: {
        needs,
        leftovers: leftovers.map(({ name }) => name),
        gone: [...new Set(leftovers.flatMap(({ extensions }) => extensions))],
      },
      because: because(needs, leftovers),
      impact: 'live',
      preconditions: ['the node accepts the config in a dry run'],
      facts: factDigests(draft, observed, ['config', 'extensions']),
      waitsFor: plannedStepIds(draft, [`upgrade/${node.name}`]),
      waitingFor: `the config of ${node.name} to match its image`,
      estimateMs: ESTIMATES_MS.apply,
    });

  if (!isWaiting) return [];

  const where = node.origin.where;
  return [
    {
      ...byRule('counts-from-next-boot'),
      message: `${node.name}: ${neededNames(config).join(', ')} is stored, and takes effect at its next boot`,
      node: node.name,
      where,
    },
  ];
}

function because(needs: readonly string[], leftovers: readonly Leftover[]): string {
  return [
    ...(needs.length === 0 ? [] : [`its image needs ${needs.join(', ')}`]),
    ...(leftovers.length === 0 ? [] : [`nothing in its image uses ${leftovers.map(({ name }) => name).join(', ')}`]),
  ].join('; ');
}

/** The leftover config that none of the image's extensions uses. Empty if the image's extensions are unknown. */
function unusedLeftovers(
  { leftovers = [] }: ConfigObservation,
  { extensions }: Pick<WantedImage, 'extensions'>,
): readonly Leftover[] {
  if (extensions === undefined) return [];
  const present = new Set(extensions.map(shortName));
  return leftovers.filter((leftover) => !leftover.extensions.some((name) => present.has(name)));
}

/**
 * A leftover may be removed if it came from the file or this upgrade removes its extension. Config added directly on the node is kept, since
 * it may be the only copy of a secret.
 */
function isRemovableLeftover(
  leftover: Leftover,
  { differences }: ConfigObservation,
  observed: NodeObservation,
): boolean {
  const present = (running(observed).extensions ?? []).map(shortName);
  return (
    leftover.extensions.some((name) => present.includes(name)) ||
    differences.some((one) => isWithinSetting(one, leftover) && one.mayGo === true)
  );
}

function running({ facts }: NodeObservation): Pick<WantedImage, 'extensions'> {
  const extensions = valueOf(facts.extensions);
  return extensions === undefined ? {} : { extensions };
}

/** True for a difference that `match-image`, an upgrade or the next boot resolves. */
export function isImageRelated(config: ConfigObservation, difference: ConfigDifference): boolean {
  const { lacks = [], leftovers = [] } = config;
  // A lacking document stands only for itself, and not for a setting of a document with that name.
  const isLacking = (lack: SettingName): boolean =>
    isWholeDocument(lack) ? isSameSetting(difference, lack) : isWithinSetting(difference, lack);

  return lacks.some(isLacking) || leftovers.some((leftover) => isWithinSetting(difference, leftover));
}

/** Display names of the config that the image needs and the node lacks: `ExtensionServiceConfig/tailscale`, `machine.kubelet.nodeIP`. */
export function neededNames(config: ConfigObservation | undefined): readonly string[] {
  return [...new Set((config?.lacks ?? []).map((lack) => settingLabel(lack)))];
}

/** How a step's outcome lists a setting that the node's image needs. */
export function needText(name: string): string {
  return `add the config for ${name}`;
}
