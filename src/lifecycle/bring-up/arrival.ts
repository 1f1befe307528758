/** Plans the steps that create a node's machine, find it, send its config and install Talos. */
import { joiningEndpoint } from '../../observe/facts/new-endpoint.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { diskIdentity, identityExpression } from '../../images/disks/identity.ts';
import { hasNoKnownContent } from '../../observe/facts/disks.ts';
import { registeredNode } from '../../observe/facts/kubernetes-nodes.ts';
import { isConfigured, stageText } from '../../observe/facts/node-state.ts';
import { nodeIn, valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { controlPlanes, type NodeSpec } from '../../spec/model.ts';
import { defaultsLeftOut } from '../config/index.ts';
import { configOf, factDigests, plannedStepIds, reachedDigest, wasPlanned, type Draft } from '../core/step/draft.ts';
import { ESTIMATES_MS } from '../core/step/estimates.ts';
import { joiningVersion } from '../kubernetes-upgrade/index.ts';
import { planTakeover } from '../membership/index.ts';
import { planMachine } from '../vms/index.ts';
import { installDiskText, installLosses, installsToDisk, resolveInstallDisk, willInstall } from '../volumes/index.ts';
import { outdatedInstalledVersion } from './boot-media.ts';
import { mayClusterExist } from './existing-cluster.ts';
import { routeFrom, type InstallRoute } from './install-route.ts';
import { applyConfig } from './steps/apply-config.ts';
import { reachNode } from './steps/reach-node.ts';
import { waitConfigured, type WaitStep } from './steps/wait-configured.ts';
import { memoizeByObject } from '../../base/once.ts';
import { configFor } from './older-install.ts';

export function planArrival(draft: Draft, node: NodeSpec): void {
  const observed = nodeIn(draft.input.observation, node.name);
  if (observed === undefined || draft.barred.has(node.name)) return;

  const isVirtual = node.proxmox !== undefined;
  planMachine(draft, node, observed);

  if (observed.reached.kind === 'unreachable') {
    // `binding` would refuse a silent node whose Node is still Ready, and `apply` only waits for that one.
    const vm = draft.inventory.bindings.find(({ spec }) => spec.name === node.name)?.vm;
    const waitsFor = plannedStepIds(draft, [
      `create-vm/${node.name}`,
      `start-vm/${node.name}`,
      `power-on/${node.name}`,
      `power-cycle/${node.name}`,
    ]);
    const isOpenEnded = waitsFor.length === 0 && registeredNode(node.name, draft.input.observation) !== undefined;
    reachNode.add(draft, {
      node: node.name,
      args: {
        lacksIso: vm?.kind === 'managed' ? vm.machine.hasEmptyDrive : undefined,
        isOpenEnded: isOpenEnded || undefined,
      },
      because: observed.reached.why,
      facts: [reachedDigest(draft, observed)],
      waitsFor,
      waitingFor: `${node.name} to answer`,
      estimateMs: isVirtual ? ESTIMATES_MS.reachVirtual : ESTIMATES_MS.reachMetal,
    });
  }

  if (observed.reached.kind !== 'secure') {
    planTakeover(draft, node);
    planApply(draft, node, observed);
  }

  if (!isConfigured(observed)) {
    waitConfigured.add(draft, {
      node: node.name,
      args: configuredArgs(draft, node, observed),
      because: stageText(observed),
      facts: [reachedDigest(draft, observed), ...factDigests(draft, observed, ['systemDisk'])],
      waitsFor: plannedStepIds(draft, [`apply-config/${node.name}`]),
      waitingFor: `${node.name} to be installed and to boot its config`,
      estimateMs:
        isSilentDuringInstall(node) && wasPlanned(draft, `apply-config/${node.name}`)
          ? ESTIMATES_MS.apply
          : installMs(node),
    });
  }
}

function planApply(draft: Draft, node: NodeSpec, observed: NodeObservation): void {
  const config = configOf(draft, node.name);
  const { losses, volumes, names } = installLosses(node, observed, config);
  const isInstall = willInstall(node, observed);
  const disks = isInstall ? valueOf(observed.facts.disks) : undefined;
  const disk = disks === undefined ? undefined : installDiskText(config, disks);
  const target = disks && resolveInstallDisk(config, disks);
  const kubernetes = joiningVersion(draft.input);
  const without = defaultsLeftOut(draft.input, node.name);
  applyConfig.add(draft, {
    node: node.name,
    because:
      observed.reached.kind === 'maintenance'
        ? `${node.name} is in maintenance mode at ${observed.reached.address}`
        : `Ichor has not seen a config on ${node.name}, and sends one only if the node comes back in maintenance mode`,
    // Talos writes its own partitions over the install disk.
    args: {
      disk,
      hasNoKnownContent: target?.kind === 'found' && hasNoKnownContent(target.disk) ? true : undefined,
      kubernetes,
      without: without.length > 0 ? without : undefined,
      endpoint: joiningEndpoint(draft.input.cluster, draft.input.observation),
      form: olderConfigVersion(draft, node),
      medium: oldMedium(draft, node)?.talos,
      mayRun: mayRunAlready(draft, observed) || undefined,
      ...(losses.length > 0 ? { destroys: losses, confirm: names } : {}),
      overwrites: volumes.length > 0 ? volumes : undefined,
    },
    impact: losses.length > 0 ? 'destroys' : isInstall ? 'reinstall' : 'live',
    preconditions: [
      'it answers in maintenance mode',
      'its identity matches the file',
      'the node accepts the config in a dry run',
    ],
    facts: [reachedDigest(draft, observed), ...factDigests(draft, observed, ['identity', 'disks'])],
    waitsFor: plannedStepIds(draft, [
      `reach-node/${node.name}`,
      `remove-member/${node.name}`,
      `delete-node/${node.name}`,
    ]),
    waitingFor: `${node.name} to leave maintenance mode`,
    estimateMs: isInstall && isSilentDuringInstall(node) ? installMs(node) : ESTIMATES_MS.apply,
  });
}

/**
 * The older Talos version whose config format to use, if any. For equal defaults, all nodes of a new cluster follow any that needs one, and a
 * later control plane follows the first.
 */
function olderConfigVersion(draft: Draft, node: NodeSpec): string | undefined {
  const { cluster } = draft.input;
  const leaders = node.role === 'worker' ? [] : controlPlanes(cluster).slice(0, 1);
  const own = [node, ...leaders].flatMap(({ name }) => neededConfigVersion(draft, name) ?? [])[0];
  return own ?? configVersionOfNewCluster(draft);
}

const configVersionOfNewCluster = memoizeByObject((draft: Draft): string | undefined => {
  if (mayClusterExist(draft)) return undefined;
  const { cluster, rendered } = draft.input;
  const names = cluster.nodes.map(({ name }) => name).filter((name) => !draft.barred.has(name));
  const [version] = names.flatMap((name) => neededConfigVersion(draft, name) ?? []);
  const fitsAll = version !== undefined && names.every((name) => configFor(version, rendered.get(name)) !== undefined);
  return fitsAll ? version : undefined;
});

function neededConfigVersion(draft: Draft, name: string): string | undefined {
  const node = draft.input.cluster.nodes.find((one) => one.name === name);
  const medium = node && oldMedium(draft, node);
  if (medium?.route === 'old-form') return medium.talos;
  return outdatedInstalledVersion(nodeIn(draft.input.observation, name), configOf(draft, name));
}

/** The boot medium of a blank machine, if it cannot take the config as it is. */
function oldMedium(
  { input }: Draft,
  node: NodeSpec,
): { readonly talos: string; readonly route: InstallRoute['kind'] } | undefined {
  const seen = nodeIn(input.observation, node.name);
  const talos = seen?.reached.kind === 'maintenance' && willInstall(node, seen) ? valueOf(seen.facts.talos) : undefined;
  if (talos === undefined) return undefined;
  const { kind } = routeFrom(talos, { node, wanted: input.rendered.get(node.name), kubernetes: joiningVersion(input) });
  return kind === 'direct' ? undefined : { talos, route: kind };
}

/** An unreachable machine may already be a running node, unless the cluster does not know it or does not exist yet. */
function mayRunAlready(draft: Draft, { node, reached }: NodeObservation): boolean {
  const { observation } = draft.input;
  if (reached.kind !== 'unreachable' || wasPlanned(draft, `create-vm/${node}`)) return false;
  return observation.kubernetes.kind === 'read'
    ? registeredNode(node, observation) !== undefined
    : mayClusterExist(draft);
}

/** Up to Talos 1.12, a configured node does not answer until it has booted from disk. */
function isSilentDuringInstall({ talos }: NodeSpec): boolean {
  return !isAtLeastMinor(talos, '1.13');
}

function installMs({ proxmox }: NodeSpec): number {
  return proxmox === undefined ? ESTIMATES_MS.installMetal : ESTIMATES_MS.installVirtual;
}

function configuredArgs(draft: Draft, node: NodeSpec, observed: NodeObservation): WaitStep['args'] {
  const disks = valueOf(observed.facts.disks);
  const chosen = disks === undefined ? undefined : resolveInstallDisk(configOf(draft, node.name), disks);
  const disk = chosen?.kind === 'found' ? chosen.disk : undefined;
  const identity = disk && diskIdentity(disk, disks ?? []);

  return {
    installs: installsToDisk(node),
    disk: disk?.devPath,
    diskMatch: identity && identityExpression(identity),
  };
}
