/** Finds the controllers that upgrade Talos or Kubernetes from inside the cluster. What they do was read in their sources; only tuppr's Kubernetes upgrade was also run. */
import { listField } from '../base/record.ts';
import { selects } from './label-selector.ts';
import { map, number, objects, text } from './objects.ts';
import type { KubernetesCallOptions, LiveObject, ObjectServer } from './port.ts';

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

export async function readVersionOwners(
  server: ObjectServer,
  options: KubernetesCallOptions,
): Promise<readonly VersionOwner[]> {
  const list = (apiVersion: string, plural: string): Promise<readonly LiveObject[]> =>
    server.list({ apiVersion, plural }, options);
  const [talos, kubernetes, plans] = await Promise.all([
    list(`${TUPPR}/v1alpha1`, 'talosupgrades'),
    list(`${TUPPR}/v1alpha1`, 'kubernetesupgrades'),
    list('upgrade.cattle.io/v1', 'plans'),
  ]);
  if (talos.length + kubernetes.length + plans.length === 0) return [];

  const [nodes, deployments] = await Promise.all([list('v1', 'nodes'), list('apps/v1', 'deployments')]);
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

function runsController(deployment: LiveObject, controller: string): boolean {
  const spec = map(deployment, 'spec');
  const images = objects(map(map(spec, 'template'), 'spec')['containers']).map((one) => text(one, 'image') ?? '');
  return (
    number(spec, 'replicas') !== 0 && [deployment.metadata.name, ...images].some((name) => name.includes(controller))
  );
}

/** tuppr starts again on any other version, unless it has failed. Suspending it only delays that. */
function tupprOwner(upgrade: LiveObject, product: VersionOwner['product'], nodes: readonly LiveObject[]): VersionOwner {
  const spec = map(upgrade, 'spec');
  const status = map(upgrade, 'status');
  const version = text(map(spec, product.toLowerCase()), 'version') ?? 'no version';
  const phase = text(status, 'phase') ?? '';
  const isSuspended = upgrade.metadata.annotations?.[`${TUPPR}/suspend`] !== undefined;
  const isBetweenNodes = phase === 'Pending' && !isSuspended && listField(status, 'completedNodes').length > 0;
  const selected = phase === 'Failed' ? [] : nodes.filter((node) => selects(spec['nodeSelector'], node));
  const versionOf = ({ metadata }: LiveObject): string =>
    (product === 'Talos' && metadata.annotations?.[`${TUPPR}/version`]) || version;
  const activity = `${phase} ${text(status, 'currentNode') ?? ''}`.trim();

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
function planOwner(plan: LiveObject, nodes: readonly LiveObject[]): VersionOwner | undefined {
  const product = productOf(plan);
  if (product === undefined) return undefined;

  const { name, namespace } = plan.metadata;
  const spec = map(plan, 'spec');
  const status = map(plan, 'status');
  const version = text(spec, 'version') ?? text(status, 'latestVersion') ?? 'the version of its channel';
  const selector = map(spec, 'nodeSelector');
  const matchExpressions = [
    // Many Plans select the Nodes whose version label differs, and so select a Node as soon as somebody else upgrades it.
    ...objects(selector['matchExpressions']).filter(
      (term) => term['operator'] !== 'NotIn' || !listField(term, 'values').includes(version),
    ),
    { key: `plan.upgrade.cattle.io/${name}`, operator: 'NotIn', values: ['disabled', status['latestHash']] },
  ];
  const due = nodes.filter((node) => 'nodeSelector' in spec && selects({ ...selector, matchExpressions }, node));

  // `talosctl upgrade-k8s` changes all nodes from one.
  const affected = product === 'Kubernetes' && due.length > 0 ? nodes : due;
  const applying = listField(status, 'applying').join(', ');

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
function productOf(plan: LiveObject): VersionOwner['product'] | undefined {
  const container = map(map(plan, 'spec'), 'upgrade');
  const line = [container['image'], ...listField(container, 'command'), ...listField(container, 'args')].join(' ');
  if (line.includes('upgrade-k8s')) return 'Kubernetes';
  return /talosctl.*\supgrade\b|\/tnu\b|talos-node-updater/s.test(line) ? 'Talos' : undefined;
}
