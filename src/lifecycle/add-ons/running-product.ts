/** Detects a running CNI or GitOps tool that conflicts with the one in the file. */
import type { RunningProduct } from '../../kubernetes/addons/observe.ts';
import type { PlatformObservation } from '../../observe/facts/observation.ts';
import { titleParts } from '../../kubernetes/addons/inventory.ts';

type AddonStep = { readonly args: { readonly addon: string; readonly product: string; readonly title: string } };

export function isCniStep(step: AddonStep): boolean {
  return step.args.addon === 'cni';
}

/** The product that does the add-on's job in the cluster now, installed by Ichor or not. */
export function runningProductsFor(step: AddonStep, platform: PlatformObservation): readonly RunningProduct[] {
  if (isCniStep(step)) return platform.networkAgents;
  return step.args.addon === 'gitops' ? platform.gitOpsTools : [];
}

/**
 * Reports a running product that conflicts with the desired one. Two CNIs on one node break each other, and two GitOps tools undo each other's
 * changes.
 */
export function findProductConflict(
  step: AddonStep,
  platform: PlatformObservation,
): { readonly message: string; readonly hint: string } | undefined {
  const { addon, product, title } = step.args;
  if (platform.leftToGit?.includes(addon) === true) return undefined;

  // The user's own chart may run a well-known agent under another release name.
  const isInstalled = platform.addons.some((one) => one.name === addon && titleParts(one.title).product === product);
  const all = runningProductsFor(step, platform).filter(
    ({ isIchors }) => !(isCniStep(step) && isInstalled && isIchors),
  );

  // The file's GitOps tool may have installed the other tool from Git.
  const isShared = !isCniStep(step) && all.some((candidate) => candidate.product === product);
  const running = isShared ? undefined : all.find((candidate) => candidate.product !== product);
  const installed = platform.addons.find(
    (candidate) => candidate.name === addon && titleParts(candidate.title).product !== product,
  );
  if (running === undefined && installed === undefined) return undefined;

  const present =
    running === undefined ? installed?.title : `${running.product} (${running.object}, of ${running.owner})`;

  return isCniStep(step)
    ? {
        message: `the cluster runs ${present ?? 'another CNI'}, and the file asks for ${title}`,
        hint: `Ichor does not replace the CNI of a running cluster, except the flannel of Talos with Cilium. Set the running CNI in \`network.cni\`, or follow the migration guide of ${title}. If it only enforces NetworkPolicies, remove it first. If the cluster holds nothing yet, \`ichor rebuild\` erases it and starts again with ${title}.`,
      }
    : {
        message: `the cluster is synced by ${present ?? 'another tool'}, and the file asks for ${title}`,
        hint: `Two GitOps tools undo one another's changes. Set the running tool in \`gitops\`, or remove that tool first${installed === undefined ? '' : ': delete `gitops` from the file and run `ichor apply --confirm remove:addon/gitops`'}.`,
      };
}
