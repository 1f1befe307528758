/**
 * Takes NVIDIA nodes to Talos 1.15, where the GPU operator must install the container toolkit. The operator changes first, while the nodes
 * run 1.14, so that each node has its GPU again when it returns. An upgrade that would lose the driver or the runtime is stopped.
 */
import { shortName } from '../../catalog/extensions/extensions.ts';
import {
  canRunOperatorToolkit,
  isNvidiaToolkit,
  LEGACY_DRIVER,
  LEGACY_DRIVER_HINT,
  OPERATOR_CHARTS,
  OPERATOR_TOOLKIT_VALUES,
} from '../../catalog/nvidia.ts';
import type { GpuSoftware } from '../../kubernetes/gpu-software.ts';
import { nodesLosingNvidiaRuntime } from '../../observe/facts/nvidia-nodes.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Problem } from '../../spec/lint/rule.ts';
import { configValues } from '../../talos/config-values.ts';
import { effectiveConfig } from '../../talos/effective/effective-config.ts';
import { CONTAINERD_FILES } from '../../talos/settings/rows/registries.ts';
import { MACHINE_FILES } from '../../talos/settings/rows/host.ts';
import { configOf, type Draft } from '../core/step/draft.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';
import { stepsTowardUpgrade } from '../talos-upgrade/index.ts';
import { isSendable } from '../config/index.ts';
import { leavesOf } from '../../spec/lint/values-problem.ts';
import { installedFeatures } from '../../spec/node-features.ts';

const UPDATE_STEPS = ['install-addon/nvidia', 'restart-addon/nvidia'];

/** Makes the upgrades of GPU nodes wait for the update of Ichor's own operator. */
export function operatorBeforeGpuNodes(draft: Draft): readonly Step[] {
  const { input, steps } = draft;
  const nodes = nodesLosingNvidiaRuntime(input.cluster, input.observation).map(({ node }) => node);
  const isUpgrade = (step: Step): boolean => traitsOf(step).upgrades !== undefined && nodes.includes(step.node ?? '');
  const first = steps.findIndex(isUpgrade);
  if (first < 0 || !writesOperator(draft)) return steps;

  const later = steps.slice(first);
  const updates = later.filter(({ id }) => UPDATE_STEPS.includes(id));
  const others = later.filter((step) => !updates.includes(step));
  const isEarlier = (id: string): boolean => !others.some((step) => step.id === id);

  return [
    ...steps.slice(0, first),
    ...updates.map((step) => ({ ...step, waitsFor: step.waitsFor.filter(isEarlier) })),
    ...others.map((step) => {
      // The test of the add-on belongs after the upgrades.
      if (step.id === 'try-addon/nvidia') return waitingAlsoFor(step, others.filter(isUpgrade));

      return isUpgrade(step) ? waitingAlsoFor(step, updates) : step;
    }),
  ];
}

function waitingAlsoFor(step: Step, earlier: readonly Step[]): Step {
  return { ...step, waitsFor: [...new Set([...step.waitsFor, ...earlier.map(({ id }) => id)])] };
}

/** True if the plan installs the operator or updates it, which gives it the values of the file's Talos version. */
function writesOperator({ steps }: Draft): boolean {
  return steps.some(({ id, impact }) => id === 'install-addon/nvidia' && impact !== 'none');
}

export function nvidiaUpgradeFindings(draft: Draft): readonly Finding[] {
  const { cluster, observation } = draft.input;
  const losing = nodesLosingNvidiaRuntime(cluster, observation).filter((seen) => keeps(draft, seen, isNvidiaToolkit));
  const stopsOf = (nodes: readonly NodeObservation[]): readonly string[] => {
    const specs = cluster.nodes.filter(({ name }) => nodes.some(({ node }) => node === name));

    return [...new Set(specs.flatMap((spec) => stepsTowardUpgrade(draft, spec)))];
  };

  const ofNodes = losing.flatMap((seen) =>
    nodeProblems(draft, seen).map((problem) => ({ ...problem, node: seen.node, stops: stopsOf([seen]) })),
  );
  const stops = stopsOf(losing);
  if (stops.length === 0) return [];

  const { gpuSoftware } = observation;
  const names = losing.map(({ node }) => node).join(', ');
  if (gpuSoftware?.kind !== 'read') return [...ofNodes, unreadFinding(names, gpuSoftware?.why)];

  return [...ofNodes, ...softwareProblems(draft, gpuSoftware.value, names).map((problem) => ({ ...problem, stops }))];
}

/** True if the node runs such an extension, and the file's image has it too. An image whose extensions are unknown counts as unchanged. */
function keeps({ input }: Draft, { node, facts }: NodeObservation, is: (extension: string) => boolean): boolean {
  const wanted = input.images?.get(node)?.extensions;

  return valueOf(facts.extensions)?.some(is) === true && wanted?.map(shortName).some(is) !== false;
}

function nodeProblems(draft: Draft, seen: NodeObservation): readonly Problem[] {
  const { node, facts } = seen;
  const runs = valueOf(facts.talos) ?? '';
  const problems: Problem[] = [];

  // With the same schematic id, the image has the same extensions, whether or not Ichor can list them.
  const isSameSchematic = draft.input.images?.get(node)?.schematicId === valueOf(facts.schematic);
  if (isSameSchematic && valueOf(facts.extensions)?.includes(LEGACY_DRIVER) === true)
    problems.push({
      ...byRule('nvidia-driver-gone'),
      message: `${node} runs ${LEGACY_DRIVER}, which Talos 1.15 does not have. The Image Factory replaces it with the open driver, which needs a Turing or later card`,
      hint: LEGACY_DRIVER_HINT,
    });

  if (writesOperator(draft) && !canRunOperatorToolkit(runs))
    problems.push({
      ...byRule('nvidia-runtime-lost'),
      message: `${node} would lose its GPU on the way to Talos 1.15: the GPU operator's toolkit needs NRI, which Talos ${runs} has switched off`,
      hint: 'Upgrade to Talos 1.14 first, and then to 1.15 with a second `ichor apply`.',
    });

  if (keepsStrayDefaultRuntime(draft, seen))
    problems.push({
      ...byRule('nvidia-runtime-lost'),
      message: `${node} would run no pod on Talos 1.15: its running config makes nvidia containerd's default runtime, which 1.15 does not have`,
      hint: 'That setting is not in the cluster file. `ichor apply --prune` removes it with the upgrade.',
    });

  return problems;
}

/** `check` reports a default runtime that is in the file. This is one that only the node has, and that no step would remove. */
function keepsStrayDefaultRuntime(draft: Draft, { node, facts }: NodeObservation): boolean {
  if (valueOf(facts.configKinds)?.defaultRuntime !== 'nvidia') return false;

  const { host } = effectiveConfig(configValues(configOf(draft, node)) ?? []);
  const config = valueOf(facts.config);
  const isRemoved = config?.differences.some(
    (difference) =>
      (CONTAINERD_FILES.has(difference) || MACHINE_FILES.has(difference)) && isSendable(difference, config),
  );

  return host.defaultRuntime !== 'nvidia' && isRemoved === false;
}

function softwareProblems(
  draft: Draft,
  { operator, plugins, runtimeUsers }: GpuSoftware,
  nodes: string,
): readonly Problem[] {
  const lost = `${nodes} would have no GPU on Talos 1.15, whose NVIDIA extension has no container runtime`;
  const order = 'Make this change while the nodes run Talos 1.14, and then upgrade.';
  const problems: Problem[] = [];

  const switchedOff = valuesSwitchedOff(draft);
  if (switchedOff.length > 0)
    problems.push({
      ...byRule('nvidia-runtime-lost'),
      message: `${lost}: the cluster file keeps the GPU operator from installing its own`,
      hint: `Remove ${switchedOff.map((value) => `\`${value}\``).join(', ')} from \`features.nvidia.install.values\`.`,
    });
  else if (operator !== undefined && operator.lacks.length > 0 && !writesOperator(draft))
    problems.push({
      ...byRule('nvidia-runtime-lost'),
      message: `${lost}: the GPU operator does not install its own`,
      hint: `Set ${operator.lacks.map((value) => `\`${value}\``).join(', ')} in the values of ${operator.owner}, with chart ${OPERATOR_CHARTS.oldest} or later. ${order}`,
    });

  if (plugins.length > 0 && operator === undefined && !writesOperator(draft))
    problems.push({
      ...byRule('nvidia-runtime-lost'),
      message: `${lost}: ${plugins.join(', ')} needs that runtime`,
      hint: `Replace the device plugin with the GPU operator. \`ichor explain nvidia\` lists its values. ${order}`,
    });

  if (runtimeUsers.length > 0)
    problems.push({
      ...byRule('nvidia-runtime-lost'),
      message: `Talos 1.15 has no container runtime nvidia, so these workloads would not start on ${nodes}: ${runtimeUsers.join(', ')}`,
      hint: `Remove their \`runtimeClassName\`, and request \`nvidia.com/gpu\` from the GPU operator. ${order}`,
    });

  return problems;
}

/** The values of Ichor's own operator that the toolkit needs, and that the file sets to false. */
function valuesSwitchedOff({ input }: Draft): readonly string[] {
  const { values = {} } = installedFeatures(input.cluster).find(({ name }) => name === 'nvidia')?.wants ?? {};
  const needed = new Map(leavesOf(OPERATOR_TOOLKIT_VALUES));

  return leavesOf(values).flatMap(([name, value]) => (needed.has(name) && String(value) === 'false' ? name : []));
}

function unreadFinding(nodes: string, why = 'the plan was made without the cluster'): Finding {
  return {
    ...byRule('nvidia-runtime-lost'),
    message: `Ichor could not check whether the GPU operator installs the container toolkit that ${nodes} will need on Talos 1.15: ${why}`,
    hint: '`ichor explain nvidia` lists the values that the operator needs.',
  };
}
