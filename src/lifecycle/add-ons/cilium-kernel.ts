/** Keeps a Cilium away from a kernel on which it crashes: updates it before Talos, or marks the steps that would bring the two together. */
import { ciliumFixFor } from '../../catalog/cilium-kernel.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import type { Finding } from '../../spec/finding.ts';
import { ciliumKernelFinding, nodesThatCrash } from '../../spec/lint/cilium-kernel.ts';
import type { Draft, PlanInput } from '../core/step/draft.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';
import { addonState, wantedRecipes } from './addon-state.ts';
import { isManagedByGitOps } from './cni-from-git.ts';
import { installAddon, type InstallStep } from './steps/install-addon.ts';
import { wantedVersion } from '../../addons/release-changes.ts';

interface Cilium {
  readonly version: string | undefined;
  /** Whoever sets the version, if the cluster file does not. */
  readonly owner?: string;
}

/** Makes Talos upgrades wait for the update of a Cilium that would crash after them. */
export function ciliumBeforeKernel({ input, steps }: Draft): readonly Step[] {
  const nodes = nodesThatCrash(input.cluster, runningCilium(input)?.version).map(({ name }) => name);
  const isUpgrade = (step: Step): boolean => traitsOf(step).upgrades !== undefined && nodes.includes(step.node ?? '');
  const first = steps.findIndex(isUpgrade);
  if (first < 0 || versionStep(steps) === undefined) return steps;

  const updates = steps.filter(({ id }) => id === 'install-addon/cni' || id === 'restart-addon/cni');
  const ids = updates.map(({ id }) => id);

  return steps
    .filter((step) => !updates.includes(step))
    .map((step) => (isUpgrade(step) ? { ...step, waitsFor: [...step.waitsFor, ...ids] } : step))
    .toSpliced(first, 0, ...updates);
}

export function ciliumKernelFindings({ input, steps }: Draft): readonly Finding[] {
  const change = versionStep(steps);
  const { version, owner } = (change === undefined ? runningCilium(input) : plannedCilium(input, change)) ?? {};
  const nodes = nodesThatCrash(input.cluster, version);
  if (version === undefined || nodes[0] === undefined) return [];

  const getsKernel = (step: Step): boolean => {
    const seen = nodeIn(input.observation, step.node ?? '');
    if (seen === undefined || !nodes.some(({ name }) => name === step.node)) return false;
    const { enrollsMachine, isOfStage } = traitsOf(step);
    // An earlier stage counts too, since the run would go on to the last one.
    return enrollsMachine === true || (isOfStage === true && !ciliumFixFor(version, valueOf(seen.facts.talos) ?? ''));
  };
  const stops = steps.filter((step) => step === change || getsKernel(step)).map(({ id }) => id);
  if (stops.length === 0) return [];

  // A cluster that could not be read may run another version.
  const isSeen = change?.args.isUnseen !== true;
  return [
    { ...ciliumKernelFinding(input.cluster, version, nodes[0], owner), certain: 'always', ...(isSeen && { stops }) },
  ];
}

/** The step that installs Cilium or changes its version. */
function versionStep(steps: readonly Step[]): InstallStep | undefined {
  return installAddon.among(steps).find(({ args }) => {
    const isInstall = !args.isUpdate && !args.isApplied;
    return args.product === 'cilium' && (isInstall || args.to !== undefined);
  });
}

function plannedCilium({ cluster, observation }: PlanInput, { args }: InstallStep): Cilium {
  if (args.to !== undefined) return { version: args.to };
  const inGit = observation.cniInGit && valueOf(observation.cniInGit);
  if (inGit) return { version: inGit.version, owner: `${inGit.place} in Git` };
  const recipe = wantedRecipes(cluster, observation).find(({ name }) => name === 'cni');
  return { version: recipe && wantedVersion(recipe, undefined) };
}

/** The Cilium in the cluster, whoever installed it and whatever the file says. */
export function runningCilium({ cluster, observation }: PlanInput): Cilium | undefined {
  const platform = observation.platform && valueOf(observation.platform);
  const agent = platform?.networkAgents.find(({ product }) => product === 'cilium');
  if (agent === undefined) return undefined;

  const { installed, foreign } = addonState('cni', observation);
  const version = agent.version ?? (foreign ?? installed)?.version;
  if (!agent.isIchors) return { version, owner: agent.owner };

  return { version, owner: isManagedByGitOps(cluster, installed?.digest) ? 'Git' : undefined };
}
