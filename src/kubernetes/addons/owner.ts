/**
 * Determines an object's owner. The ownership mark and the field manager must agree, since `helm template | kubectl apply` leaves Helm's label
 * on manually applied objects.
 */
import { objects, text } from '../objects.ts';
import type { LiveObject } from '../port.ts';
import { RECORDS } from '../records.ts';

export type Owner =
  | { readonly kind: 'ichor'; readonly addon: string }
  | { readonly kind: 'talos' }
  | { readonly kind: 'flux'; readonly by: 'Kustomization' | 'HelmRelease'; readonly name: string }
  | { readonly kind: 'argocd'; readonly application: string }
  | { readonly kind: 'helm'; readonly release: string }
  /** A person, or a program that leaves no mark. */
  | { readonly kind: 'other'; readonly managers: readonly string[] };

export const FIELD_MANAGER = 'ichor';
export const HELM_MANAGER = 'helm';
/** The annotation that names the add-on on each object that Ichor applies. */
export const ADDON_ANNOTATION = RECORDS.addon.name;

/**
 * Determines the object's owner. With `isMarkEnough`, an ownership label or annotation counts even without the matching field manager. Use that
 * option only where a stale label does no harm.
 */
export function ownerOf({ metadata }: Pick<LiveObject, 'metadata'>, { isMarkEnough = false } = {}): Owner {
  const { labels = {}, annotations = {} } = metadata;
  const managers = [...new Set(objects(metadata['managedFields']).flatMap((entry) => text(entry, 'manager') ?? []))];
  const isManagedBy = (...names: readonly string[]): boolean => managers.some((manager) => names.includes(manager));
  const fluxName = (controller: string): string | undefined => {
    const name = labels[`${controller}.toolkit.fluxcd.io/name`];
    const namespace = labels[`${controller}.toolkit.fluxcd.io/namespace`] ?? 'flux-system';
    return name === undefined ? undefined : `${namespace}/${name}`;
  };
  const release = fluxName('helm');
  if (release !== undefined && (isMarkEnough || isManagedBy('helm-controller')))
    return { kind: 'flux', by: 'HelmRelease', name: release };
  const kustomization = fluxName('kustomize');
  if (kustomization !== undefined && (isMarkEnough || isManagedBy('kustomize-controller')))
    return { kind: 'flux', by: 'Kustomization', name: kustomization };
  const tracking = annotations['argocd.argoproj.io/tracking-id'];
  const isOfArgo = isManagedBy('argocd-controller', 'argocd-application-controller');
  if (tracking !== undefined && (isMarkEnough || isOfArgo))
    return { kind: 'argocd', application: tracking.split(':')[0] ?? tracking };
  // The tracking label that Argo CD's Helm chart configures.
  const own = labels['argocd.argoproj.io/instance'];
  if (own !== undefined && (isMarkEnough || isOfArgo)) return { kind: 'argocd', application: own };
  // Argo CD's default tracking label before 3.0. Most charts set it too, so it proves nothing alone.
  const instance = labels['app.kubernetes.io/instance'];
  if (instance !== undefined && isOfArgo) return { kind: 'argocd', application: instance };
  const helmRelease = annotations['meta.helm.sh/release-name'];
  const addon = annotations[ADDON_ANNOTATION];
  // Ichor 0.1 and 0.2 wrote Helm's marks themselves.
  if (helmRelease !== undefined && ((isMarkEnough && addon === undefined) || isManagedBy(HELM_MANAGER)))
    return { kind: 'helm', release: `${annotations['meta.helm.sh/release-namespace'] ?? 'default'}/${helmRelease}` };
  if (addon !== undefined && isManagedBy(FIELD_MANAGER)) return { kind: 'ichor', addon };
  const inventory = annotations['config.k8s.io/owning-inventory'];
  if (inventory === 'talos-bootstrap-manifests-inventory' || isManagedBy('talos')) return { kind: 'talos' };
  return { kind: 'other', managers: managers.filter((manager) => !CONTROLLERS.has(manager)) };
}

/** Built-in field managers, which write to objects of every owner. */
const CONTROLLERS: ReadonlySet<string> = new Set([
  'kube-controller-manager',
  'kube-apiserver',
  'kube-scheduler',
  'kubelet',
]);

/** Formats an owner for display, such as `Flux (HelmRelease kube-system/cilium)`. */
export function ownerText(owner: Owner): string {
  switch (owner.kind) {
    case 'ichor':
      return `Ichor (${owner.addon})`;
    case 'talos':
      return 'Talos';
    case 'flux':
      return `Flux (${owner.by} ${owner.name})`;
    case 'argocd':
      return `Argo CD (Application ${owner.application})`;
    case 'helm':
      return `Helm (release ${owner.release})`;
    case 'other':
      return owner.managers.length === 0 ? 'somebody else' : `somebody else (${owner.managers.join(', ')})`;
  }
}
