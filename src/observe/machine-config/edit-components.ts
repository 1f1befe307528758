/** Edits the settings of a Kubernetes component for its upgrade, in whichever form the config has them. */
import { fieldsOf } from '../../base/record.ts';
import { gateRemovedIn, type KubernetesComponent } from '../../catalog/kubernetes-arguments.ts';
import { acceptedValue, KUBELET_GATES } from '../../catalog/kubernetes-upgrade.ts';
import { editConfig } from './edit-config.ts';
import { IMAGE_LOCATIONS, type ImageComponent } from './kubernetes-images.ts';

const PROGRAMS: Readonly<Partial<Record<ImageComponent, KubernetesComponent>>> = {
  'kube-apiserver': 'apiServer',
  'kube-controller-manager': 'controllerManager',
  'kube-scheduler': 'scheduler',
  kubelet: 'kubelet',
};

export function withComponentImage(config: string, component: ImageComponent, image: string, talos: string): string {
  const { path, kind } = IMAGE_LOCATIONS[component];
  return editConfig(config, talos, (documents) => {
    const own = documents.get(kind);
    if (own === undefined) documents.get('v1alpha1')?.setIn([...path, 'image'], image);
    else own.set('image', image);
  });
}

/** Removes from these arguments of a component what Kubernetes `version` refuses: the whole argument, or single entries of its list. */
export function withoutRefused(config: string, { component, names, version, talos }: RefusedArguments): string {
  const { path, kind } = IMAGE_LOCATIONS[component];
  const program = PROGRAMS[component];
  if (program === undefined) return config;

  return editConfig(config, talos, (documents) => {
    const sections = [[documents.get('v1alpha1'), path] as const, [documents.get(kind), []] as const];
    for (const [document, at] of sections) {
      const section = fieldsOf(at.reduce<unknown>((value, key) => fieldsOf(value)[key], document?.toJS()));
      for (const [name, value] of Object.entries(fieldsOf(section['extraArgs']))) {
        if (!names.includes(name)) continue;
        const kept = [value].flat().flatMap((one) => acceptedValue(program, name, String(one), version) ?? []);
        if (kept.length === 0) document?.deleteIn([...at, 'extraArgs', name]);
        else document?.setIn([...at, 'extraArgs', name], Array.isArray(value) ? kept : kept[0]);
      }

      for (const key of names.includes(KUBELET_GATES) ? ['extraConfig', 'config'] : [])
        for (const gate of Object.keys(fieldsOf(fieldsOf(section[key])[KUBELET_GATES])))
          if (gateRemovedIn(gate, version) !== undefined) document?.deleteIn([...at, key, KUBELET_GATES, gate]);
    }
  });
}

interface RefusedArguments {
  readonly component: ImageComponent;
  readonly names: readonly string[];
  readonly version: string;
  readonly talos: string;
}
