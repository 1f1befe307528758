/** Groups the components of a Kubernetes upgrade into config changes. Almost every change restarts its node's API server, so they are few. */
import { groupBy } from '../../base/node-names.ts';
import { imageVersion } from '../../catalog/kubernetes-upgrade.ts';
import { tryParseVersion } from '../../catalog/version.ts';
import type { ImageComponent } from '../../observe/machine-config/kubernetes-images.ts';

export const COMPONENT_ORDER: readonly ImageComponent[] = [
  'kube-apiserver',
  'kube-controller-manager',
  'kube-scheduler',
  'kube-proxy',
  'kubelet',
];

interface Component {
  readonly name: ImageComponent;
  readonly node: { readonly name: string };
  readonly from: string;
  readonly image: string;
}

/** The components that one node gets in one config. */
export type Change<C> = readonly [C, ...C[]];

/**
 * Returns the changes in the order in which they run; `due` is in the order of the nodes. For a new minor all API servers go first: the other
 * components reach any of them through KubePrism, and must not be a minor ahead.
 */
export function changesOf<C extends Component>(due: readonly C[]): readonly Change<C>[] {
  const first = due.every(keepsMinor) ? [] : due.filter(({ name }) => name === 'kube-apiserver');
  return [...byNode(first), ...byNode(due.filter((component) => !first.includes(component)))];
}

function byNode<C extends Component>(components: readonly C[]): readonly Change<C>[] {
  return [...groupBy(components, ({ node }) => node.name).values()];
}

/** False if either version is unknown. */
function keepsMinor({ from, image }: Component): boolean {
  const minor = tryParseVersion(from)?.minor;
  return minor !== undefined && minor === tryParseVersion(imageVersion(image) ?? '')?.minor;
}
