/** The ways in which a changed setting takes effect on a running machine. */
import { isAtLeastMinor } from '../../catalog/version.ts';

export interface ChangeEffect {
  readonly kind: EffectKind;
  /** The services and static pods that a `restart` affects. Control-plane components do not exist on workers. */
  readonly services?: readonly string[];
  /** The reason for `never`, phrased to follow "because". */
  readonly why?: string;
}

export type EffectKind =
  /** Applies immediately, without restarts. */
  | 'live'
  | 'restart'
  /** Applies immediately, and may cut off the machine. */
  | 'network'
  | 'reboot'
  /** Volumes are created, grown and recreated by their own rules. */
  | 'volumes'
  /** Applies at the next upgrade or install, because only the installer reads the setting. */
  | 'installer'
  /** Applies with a Kubernetes upgrade: component versions, and objects that Talos deploys. */
  | 'kubernetes'
  /** Applies only after a reset. */
  | 'reset'
  | 'never'
  /** A document or field that is newer than this program. */
  | 'unknown';

/** An effect that may differ between Talos minors. */
export type VersionedEffect =
  | ChangeEffect
  | { readonly before: ChangeEffect; readonly since: string; readonly after: ChangeEffect };

export function effectForVersion(effect: VersionedEffect, talos: string): ChangeEffect {
  if ('kind' in effect) return effect;

  return isAtLeastMinor(talos, effect.since) ? effect.after : effect.before;
}

/** A short description for the user. */
export function effectText({ kind, services = [], why }: ChangeEffect): string {
  switch (kind) {
    case 'live':
      return 'live';
    case 'restart':
      return `restarts ${services.join(', ')}`;
    case 'network':
      return 'changes its network';
    case 'reboot':
      return 'needs a reboot';
    case 'volumes':
      return 'changes its volumes';
    case 'installer':
      return 'with its next upgrade';
    case 'kubernetes':
      return 'with an upgrade of Kubernetes, or on request';
    case 'reset':
      return 'needs a reset';
    case 'never':
      return why === undefined ? 'not on a running node' : `not on a running node: ${why}`;
    case 'unknown':
      return 'effect unknown';
  }
}

export const LIVE: ChangeEffect = { kind: 'live' };
export const REBOOT: ChangeEffect = { kind: 'reboot' };
export const NETWORK: ChangeEffect = { kind: 'network' };
export const KUBERNETES: ChangeEffect = { kind: 'kubernetes' };
export const INSTALLER: ChangeEffect = { kind: 'installer' };
export const RESET: ChangeEffect = { kind: 'reset' };
export const VOLUMES: ChangeEffect = { kind: 'volumes' };
export const NEVER_KEY = never(
  'replacing a cluster key or token takes several stages on all nodes. Use `ichor rotate`',
);
export const NEVER_RANGE = never('existing pods, Services and cluster DNS would keep their old IP ranges and domain');
export const NEVER_NAME = never('a new node name would register a second Node in Kubernetes');
export const NEVER_IDENTITY = never('this setting identifies the cluster, and must be the same on all nodes');

export const RESTARTS_API_SERVER = restart('kube-apiserver');
export const RESTARTS_MANAGER = restart('kube-controller-manager');
/** A scheduler change also restarts the API server, whose pod records the version of the scheduler's config (k8s/render_config_static_pods.go). */
export const RESTARTS_SCHEDULER = restart('kube-apiserver', 'kube-scheduler');
export const RESTARTS_KUBELET = restart('kubelet');
export const RESTARTS_COMPONENTS = restart('kube-apiserver', 'kube-controller-manager', 'kube-scheduler');
/** The components that reach the API through the endpoint or KubePrism. */
export const RESTARTS_CLIENTS = restart('kubelet', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler');
/** containerd changes need a reboot before Talos 1.14. From 1.14 on, a controller restarts containerd while pods keep running (cri/service.go). */
export const RESTARTS_CONTAINERD: VersionedEffect = { before: REBOOT, since: '1.14', after: restart('cri') };

export function restart(...services: readonly string[]): ChangeEffect {
  return { kind: 'restart', services };
}

function never(why: string): ChangeEffect {
  return { kind: 'never', why };
}
