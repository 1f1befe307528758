/** Determines the state of each secret in the bundle from the values that the nodes use. See docs/design/18-the-bundle-is-verified.md. */
import { SECRET_NAMES, type SecretName, type SecretsBundle } from '../../talos/secrets-bundle.ts';

/**
 * Holds the result of comparing one node's config with the bundle. A secret that the node lacks, or that a patch sets,
 * is in neither list.
 */
export interface BundleMatch {
  readonly same: readonly SecretName[];
  readonly different: readonly SecretName[];
  /**
   * CAs and service account keys that the node accepts, and that neither the bundle nor the cluster file has.
   */
  readonly strays: readonly { readonly secret: SecretName; readonly sha256: string }[];
}

export interface SecretState {
  readonly name: SecretName;
  /** The state is `unknown` if no node that holds this secret was read. */
  readonly state: 'current' | 'in-rotation' | 'outdated' | 'unknown';
  /** The nodes that use a different value. */
  readonly differsOn: readonly string[];
}

export interface BundleState {
  /** The bundle's path, as the cluster file has it. */
  readonly file: string;
  readonly secrets: readonly SecretState[];
  /** The `ichor rotate` argument of an unfinished rotation in the bundle. */
  readonly rotation?: string;
  /** The newest copy that a rotation has kept on this computer. It is only looked up for an outdated bundle. */
  readonly copy?: string;
}

export interface NodeBundleEvidence {
  readonly node: string;
  readonly isControlPlane: boolean;
  /**
   * The outcome of the TLS handshake with the bundle's Talos CA. It is undefined for a node that is silent or
   * in maintenance mode.
   */
  readonly handshake: 'accepted' | 'refused' | undefined;
  readonly match: BundleMatch | undefined;
}

export function judgeBundle(
  file: string,
  bundle: SecretsBundle,
  nodeEvidence: readonly NodeBundleEvidence[],
): BundleState {
  const rotation = bundle.ichor?.rotation;
  const secrets = SECRET_NAMES.map((name): SecretState => {
    const holders = nodeEvidence.filter(({ match }) => match?.same.includes(name) || match?.different.includes(name));
    // Judge the bundle by the control planes if possible. If only a worker differs, the worker is wrong, not the bundle.
    const planes = holders.filter(({ isControlPlane }) => isControlPlane);
    const differing = (planes.length > 0 ? planes : holders).filter(({ match }) => match?.different.includes(name));
    const differsOn = [...differing, ...(name === 'talos-ca' ? controlPlanesRefusingBundle(nodeEvidence) : [])].map(
      ({ node }) => node,
    );
    if (differsOn.length > 0) return { name, state: 'outdated', differsOn };
    if (rotation?.next[name] !== undefined) return { name, state: 'in-rotation', differsOn };

    return { name, state: holders.length > 0 ? 'current' : 'unknown', differsOn };
  });

  return { file, secrets, rotation: rotation?.request };
}

/**
 * Returns the control planes that refuse the bundle because it is outdated. If another control plane accepts the bundle, the refusing ones
 * belong to another cluster. The exception is an accepting node that trusts an extra CA, which means that somebody else's rotation is half
 * done.
 */
function controlPlanesRefusingBundle(nodeEvidence: readonly NodeBundleEvidence[]): readonly NodeBundleEvidence[] {
  const planes = nodeEvidence.filter(({ isControlPlane }) => isControlPlane);
  const isConfirmed = planes.some(
    ({ handshake, match }) => handshake === 'accepted' && !match?.strays.some(({ secret }) => secret === 'talos-ca'),
  );
  return isConfirmed ? [] : planes.filter(({ handshake }) => handshake === 'refused');
}

export function outdatedSecrets(bundle: BundleState | undefined): readonly SecretState[] {
  return bundle?.secrets.filter(({ state }) => state === 'outdated') ?? [];
}

export function isOutdated(bundle: BundleState | undefined, secret: SecretName): boolean {
  return outdatedSecrets(bundle).some(({ name }) => name === secret);
}
