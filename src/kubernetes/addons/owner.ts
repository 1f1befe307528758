/**
 * Determines an object's owner. The ownership mark and the field manager must agree, since `helm template | kubectl apply` leaves Helm's label
 * on manually applied objects.
 */
import { objects, text } from '../objects.ts';
import type { Manifest } from '../port.ts';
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
export function ownerOf({ metadata }: Pick<Manifest, 'metadata'>, { isMarkEnough = false } = {}): Owner {
  const { labels = {}, annotations = {} } = metadata;
  const managers = [...new Set(objects(metadata['managedFields']).flatMap((entry) => text(entry, 'manager') ?? []))];
  const marks: Marks = { labels, annotations, managers, isMarkEnough };

  return (
    fluxOwner(marks, 'helm', 'HelmRelease') ??
    fluxOwner(marks, 'kustomize', 'Kustomization') ??
    argoCdOwner(marks) ??
    helmOwner(marks) ??
    ichorOwner(marks) ??
    talosOwner(marks) ?? { kind: 'other', managers: managers.filter((manager) => !CONTROLLERS.has(manager)) }
  );
}

/** Holds what an object's metadata says about its owner. */
interface Marks {
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly managers: readonly string[];
  readonly isMarkEnough: boolean;
}

function fluxOwner(
  { labels, managers, isMarkEnough }: Marks,
  controller: 'helm' | 'kustomize',
  by: 'HelmRelease' | 'Kustomization',
): Owner | undefined {
  const name = labels[`${controller}.toolkit.fluxcd.io/name`];
  if (name === undefined || !(isMarkEnough || managers.includes(`${controller}-controller`))) return undefined;

  const namespace = labels[`${controller}.toolkit.fluxcd.io/namespace`] ?? 'flux-system';
  return { kind: 'flux', by, name: `${namespace}/${name}` };
}

function argoCdOwner({ labels, annotations, managers, isMarkEnough }: Marks): Owner | undefined {
  const isManaged = managers.includes('argocd-controller') || managers.includes('argocd-application-controller');
  if (!isManaged && !isMarkEnough) return undefined;

  const application =
    annotations['argocd.argoproj.io/tracking-id']?.split(':')[0] ??
    // Argo CD's Helm chart configures this tracking label.
    labels['argocd.argoproj.io/instance'] ??
    // This was Argo CD's default tracking label before 3.0. Most charts set it too, so it proves nothing alone.
    (isManaged ? labels['app.kubernetes.io/instance'] : undefined);

  return application === undefined ? undefined : { kind: 'argocd', application };
}

function helmOwner({ annotations, managers, isMarkEnough }: Marks): Owner | undefined {
  const release = annotations['meta.helm.sh/release-name'];
  // Ichor 0.1 and 0.2 wrote Helm's marks themselves, so those prove nothing on an object of an add-on.
  const trustsMark = isMarkEnough && annotations[ADDON_ANNOTATION] === undefined;
  if (release === undefined || !(trustsMark || managers.includes(HELM_MANAGER))) return undefined;

  return { kind: 'helm', release: `${annotations['meta.helm.sh/release-namespace'] ?? 'default'}/${release}` };
}

function ichorOwner({ annotations, managers }: Marks): Owner | undefined {
  const addon = annotations[ADDON_ANNOTATION];
  return addon !== undefined && managers.includes(FIELD_MANAGER) ? { kind: 'ichor', addon } : undefined;
}

function talosOwner({ annotations, managers }: Marks): Owner | undefined {
  const isInInventory = annotations['config.k8s.io/owning-inventory'] === 'talos-bootstrap-manifests-inventory';
  return isInInventory || managers.includes('talos') ? { kind: 'talos' } : undefined;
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
