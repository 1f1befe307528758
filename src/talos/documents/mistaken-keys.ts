/** Tells a mistake from a key that a later patch release may have added. */
import { oneTypoAway } from '../../catalog/nearest.ts';
import type { ConfigFinding } from './finding.ts';
import type { DocumentTable, TypeRef } from './tables.ts';

type Path = ConfigFinding['path'];

/** The v1alpha1 sections whose keys people carry over into the document that replaced them. */
const FORMER_SECTIONS: Readonly<Record<string, readonly string[]>> = {
  KubeletConfig: ['machine.kubelet'],
  KubeNodeConfig: ['machine.kubelet', 'machine'],
  KubeAPIServerConfig: ['cluster.apiServer'],
  KubeControllerManagerConfig: ['cluster.controllerManager'],
  KubeSchedulerConfig: ['cluster.scheduler'],
  KubeProxyConfig: ['cluster.proxy'],
  KubeCoreDNSConfig: ['cluster.coreDNS'],
  KubeNetworkConfig: ['cluster.network'],
  KubePrismConfig: ['machine.features.kubePrism'],
  KubeTalosAPIAccessConfig: ['machine.features.kubernetesTalosAPIAccess'],
  ResolverConfig: ['machine.network'],
  TimeSyncConfig: ['machine.time'],
  SysctlConfig: ['machine'],
  SysfsConfig: ['machine'],
  UnattendedInstallConfig: ['machine.install'],
  LinkConfig: ['machine.network.interfaces'],
  RegistryMirrorConfig: ['machine.registries.mirrors'],
};

/** `path` is that of an unknown key, or empty for an unknown kind. `suggestion` is the nearest known word. */
export function mistakeIn(
  table: DocumentTable,
  kind: string,
  path: Path,
  suggestion: string | undefined,
): Pick<ConfigFinding, 'isMistake' | 'hint'> {
  const hint = olderKeyHint(table, kind, path);
  if (hint !== undefined) return { isMistake: true, hint };
  const word = String(path.at(-1) ?? kind);
  if (suggestion === undefined || suggestion === word) return {};
  const isTypo = suggestion.toLowerCase() === word.toLowerCase() || oneTypoAway(word, [suggestion]) !== undefined;
  return isTypo ? { isMistake: true } : {};
}

export function olderKeyHint(table: DocumentTable, kind: string, path: Path): string | undefined {
  const [key] = path;
  const section = FORMER_SECTIONS[kind]?.find((one) => path.length === 1 && keysOf(table, one).includes(String(key)));
  return section && `This is a key of the old form. Write it as \`${section}.${key}\`, in a patch without \`kind\`.`;
}

function keysOf(table: DocumentTable, section: string): readonly string[] {
  const fieldsOf = (type: TypeRef | undefined): readonly { readonly key: string; readonly type: TypeRef }[] => {
    if (type === undefined || type.kind === 'scalar' || type.kind === 'any') return [];
    if (type.kind !== 'named') return fieldsOf(type.of);
    const shape = table.types.get(type.name);
    return shape?.element === undefined ? (shape?.fields ?? []) : fieldsOf(shape.element);
  };
  let fields = fieldsOf({ kind: 'named', name: table.kinds.get('v1alpha1')?.root ?? '' });
  for (const step of section.split('.')) fields = fieldsOf(fields.find(({ key }) => key === step)?.type);

  return fields.map(({ key }) => key);
}
