/** Finds the controllers that upgrade Talos or Kubernetes from inside the cluster. What they do was read in their sources; only tuppr's Kubernetes upgrade was also run. */
import { selects } from './label-selector.ts';
import * as z from 'zod';
import {
  fields,
  metadata,
  optionalText,
  text,
  texts,
  withDefault,
  labelSelector,
  type KubernetesObject,
} from './kinds/fields.ts';
import type { KubernetesCallOptions, ObjectServer } from './port.ts';
import { defineKind, listingOnce, type ObjectOf } from './kinds/kind.ts';
import { NODES } from './kinds/cluster.ts';
import { containersOf, DEPLOYMENTS, type WorkloadObject } from './kinds/workloads.ts';

export const VERSION_CONTROLLERS = ['tuppr', 'system-upgrade-controller'] as const;

/** An object that tells a running controller which version to install. */
export interface VersionOwner {
  readonly controller: 'tuppr' | 'system-upgrade-controller';
  /** `TalosUpgrade talos` */
  readonly object: string;
  readonly product: 'Talos' | 'Kubernetes';
  readonly version: string;
  /** By Node: the version that the controller installs if it finds any other, even a newer one. */
  readonly enforced: Readonly<Record<string, string>>;
  /** What its run is doing. Absent while it rests, or waits for its window. */
  readonly activity?: string;
}

const TUPPR = 'tuppr.home-operations.com';
const TUPPR_ACTIVE_PHASES = new Set(['HealthChecking', 'PreHook', 'Draining', 'Upgrading', 'Rebooting', 'PostHook']);

function tupprUpgrade() {
  const target = fields({ version: optionalText });

  return {
    metadata: metadata(),
    spec: fields({ talos: target, kubernetes: target, nodeSelector: labelSelector() }),
    status: fields({ phase: text, currentNode: text, completedNodes: withDefault(z.array(z.unknown()), []) }),
  };
}

const TALOS_UPGRADES = defineKind(`${TUPPR}/v1alpha1`, 'talosUpgrades', tupprUpgrade);
const KUBERNETES_UPGRADES = defineKind(`${TUPPR}/v1alpha1`, 'kubernetesUpgrades', tupprUpgrade);

const PLANS = defineKind('upgrade.cattle.io/v1', 'plans', () => ({
  spec: fields({
    version: optionalText,
    nodeSelector: labelSelector(),
    upgrade: fields({ image: text, command: texts, args: texts }),
  }),
  status: fields({ latestVersion: optionalText, latestHash: optionalText, applying: texts }),
}));

export async function readVersionOwners(
  server: ObjectServer,
  options: KubernetesCallOptions,
): Promise<readonly VersionOwner[]> {
  const listOnce = listingOnce(server, options);
  const [talos, kubernetes, plans] = await Promise.all([
    listOnce(TALOS_UPGRADES),
    listOnce(KUBERNETES_UPGRADES),
    listOnce(PLANS),
  ]);
  if (talos.length + kubernetes.length + plans.length === 0) return [];

  const [nodes, deployments] = await Promise.all([listOnce(NODES), listOnce(DEPLOYMENTS)]);
  const owners = [
    ...talos.map((upgrade) => tupprOwner(upgrade, 'Talos', nodes)),
    ...kubernetes.map((upgrade) => tupprOwner(upgrade, 'Kubernetes', nodes)),
    ...plans.flatMap((plan) => planOwner(plan, nodes) ?? []),
  ];

  // The objects outlive a controller that was removed or scaled down, with their last status.
  return owners.filter(({ controller }) => deployments.some((one) => runsController(one, controller)));
}

/** `tuppr sets Talos to v1.13.7 (TalosUpgrade talos)` */
export function ownerText({ controller, product, version, object }: VersionOwner): string {
  return `${controller} sets ${product} to ${version} (${object})`;
}

export function activityText({ controller, product, object, activity }: VersionOwner): string {
  return `${controller} to finish its ${product} upgrade (${object}: ${activity})`;
}

function runsController(workload: WorkloadObject, controller: string): boolean {
  const images = containersOf(workload).map(({ image = '' }) => image);

  return workload.spec.replicas !== 0 && [workload.metadata.name, ...images].some((one) => one.includes(controller));
}

/** tuppr starts again on any other version, unless it has failed. Suspending it only delays that. */
function tupprOwner(
  upgrade: ObjectOf<typeof TALOS_UPGRADES>,
  product: VersionOwner['product'],
  nodes: readonly KubernetesObject[],
): VersionOwner {
  const { phase, currentNode, completedNodes } = upgrade.status;
  const { version = 'no version' } = upgrade.spec[product === 'Talos' ? 'talos' : 'kubernetes'];
  const isSuspended = `${TUPPR}/suspend` in upgrade.metadata.annotations;
  const isBetweenNodes = phase === 'Pending' && !isSuspended && completedNodes.length > 0;
  const selected = phase === 'Failed' ? [] : nodes.filter((node) => selects(upgrade.spec.nodeSelector, node));
  const versionOf = (node: KubernetesObject): string =>
    (product === 'Talos' && node.metadata.annotations[`${TUPPR}/version`]) || version;
  const activity = `${phase} ${currentNode}`.trim();

  return {
    controller: 'tuppr',
    object: `${product}Upgrade ${upgrade.metadata.name}`,
    product,
    version,
    enforced: Object.fromEntries(selected.map((node) => [node.metadata.name, versionOf(node)])),
    activity: TUPPR_ACTIVE_PHASES.has(phase) || isBetweenNodes ? activity : undefined,
  };
}

/** A Plan runs once on each selected Node, whatever its version, and then labels the Node with its hash. */
function planOwner(plan: ObjectOf<typeof PLANS>, nodes: readonly KubernetesObject[]): VersionOwner | undefined {
  const product = productOf(plan);
  if (product === undefined) return undefined;

  const { name, namespace } = plan.metadata;
  const { spec, status } = plan;
  const version = spec.version ?? status.latestVersion ?? 'the version of its channel';
  const selector = spec.nodeSelector;
  const matchExpressions = [
    // Many Plans select the Nodes whose version label differs, and so select a Node as soon as somebody else upgrades it.
    ...(selector?.matchExpressions ?? []).filter(
      ({ operator, values }) => operator !== 'NotIn' || !values.includes(version),
    ),
    { key: `plan.upgrade.cattle.io/${name}`, operator: 'NotIn', values: ['disabled', status.latestHash ?? []].flat() },
  ];
  const due = nodes.filter((node) => selector !== undefined && selects({ ...selector, matchExpressions }, node));

  // `talosctl upgrade-k8s` changes all nodes from one.
  const affected = product === 'Kubernetes' && due.length > 0 ? nodes : due;
  const applying = status.applying.join(', ');

  return {
    controller: 'system-upgrade-controller',
    object: `Plan ${namespace}/${name}`,
    product,
    version,
    enforced: Object.fromEntries(affected.map((node) => [node.metadata.name, version])),
    activity: applying === '' ? undefined : `applying to ${applying}`,
  };
}

/** A Plan can run anything, so its container decides: talosctl, or the Talos node updater. */
function productOf(plan: ObjectOf<typeof PLANS>): VersionOwner['product'] | undefined {
  const { image, command, args } = plan.spec.upgrade;
  const line = [image, ...command, ...args].join(' ');
  if (line.includes('upgrade-k8s')) return 'Kubernetes';
  return /talosctl.*\supgrade\b|\/tnu\b|talos-node-updater/s.test(line) ? 'Talos' : undefined;
}
