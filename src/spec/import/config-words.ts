/** What a machine config says of the versions, the install and the Kubernetes Node, in the keys of the cluster file. */
import { diskPathOf } from '../../talos/disk-path.ts';
import { effectiveConfig, type EffectiveConfig } from '../../talos/effective/effective-config.ts';
import { isRecord, valueAt } from '../patch-facts.ts';
import type { MachineConfig } from './machine-configs.ts';
import { asText, textList, textMap, type PlainMap } from './plain-yaml.ts';
import { without } from './talhelper/devices.ts';

type Documents = Pick<MachineConfig, 'documents'>;

export function legacyOf({ documents }: Documents): PlainMap {
  return documents.find(({ kind }) => kind === undefined)?.value ?? {};
}

export function documentsOf({ documents }: Documents, kind: string): readonly PlainMap[] {
  return documents.filter((document) => document.kind === kind).map(({ value }) => value);
}

export function effectiveOf({ documents }: Documents): EffectiveConfig {
  return effectiveConfig(documents.map(({ value }) => value));
}

export interface ConfigVersions {
  readonly talos: string | undefined;
  readonly kubernetes: string | undefined;
}

/** By the tags of the installer and the kubelet. An upgrade leaves the installer's tag behind: what the node says comes first. */
export function versionsOf(config: MachineConfig): ConfigVersions {
  const { installer, kubernetes } = effectiveOf(config);
  return {
    talos: config.facts?.talos ?? tagOf(config.facts?.installer) ?? tagOf(installer),
    kubernetes: config.facts?.kubernetes ?? tagOf(kubernetes.parts.kubelet.image),
  };
}

function tagOf(image: string | undefined): string | undefined {
  return image === undefined ? undefined : /:(v\d+\.\d+\.\d+(?:-(?:alpha|beta|rc)\.\d+)?)/.exec(image)?.[1];
}

export function installWord(config: MachineConfig): PlainMap | undefined {
  if (config.facts?.platform === 'container') return undefined;
  const [unattended] = documentsOf(config, 'UnattendedInstallConfig');
  const install = valueAt(legacyOf(config), 'machine', 'install');
  const disk = config.facts?.installDisk ?? configuredDisk(config);
  // Unset means true in the document, and false in the older field.
  const provisioning = valueAt(unattended, 'provisioning');
  const wipe = provisioning === undefined ? valueAt(install, 'wipe') === true : valueAt(provisioning, 'wipe') !== false;
  return disk === undefined ? undefined : { disk, ...(wipe && { wipe }) };
}

/** Talos takes the selector where a config has a path as well. */
export function configuredDisk(config: Documents): string | PlainMap | undefined {
  const [unattended] = documentsOf(config, 'UnattendedInstallConfig');
  const match = asText(valueAt(unattended, 'provisioning', 'diskSelector', 'match'));
  if (match !== undefined) return diskPathOf(match) ?? { match };
  const install = valueAt(legacyOf(config), 'machine', 'install');
  const selector = textMap(valueAt(install, 'diskSelector'));
  if (Object.keys(selector).length > 0) return selector;
  return asText(valueAt(install, 'disk')) || undefined;
}

/** One list for both certificates: more names than before in the one, never fewer. */
export function certificateNames(config: MachineConfig): readonly string[] {
  return [...new Set(effectiveOf(config).kubernetes.certSANs)];
}

export function nameservers(config: MachineConfig): readonly string[] {
  return effectiveOf(config).nameservers;
}

export function timeservers(config: MachineConfig): readonly string[] {
  return [
    ...textList(valueAt(legacyOf(config), 'machine', 'time', 'servers')),
    ...documentsOf(config, 'TimeSyncConfig').flatMap((time) => textList(valueAt(time, 'ntp', 'servers'))),
  ];
}

export const CONTROL_PLANE_KEY = 'node-role.kubernetes.io/control-plane';
/** Talos gives them to every control plane. */
const OF_TALOS = [CONTROL_PLANE_KEY, 'node.kubernetes.io/exclude-from-external-load-balancers'];

/** `labels`, `annotations` and `taints`. */
export function registrationWords(config: MachineConfig): PlainMap {
  const [document] = documentsOf(config, 'KubeNodeConfig');
  const machine = valueAt(legacyOf(config), 'machine');
  const mapOf = (key: string, field: string): PlainMap | undefined => {
    const all = { ...textMap(valueAt(machine, field)), ...textMap(valueAt(document, key)) };
    const own = Object.entries(all).filter(([name]) => config.role === 'worker' || !OF_TALOS.includes(name));
    return own.length === 0 ? undefined : Object.fromEntries(own);
  };
  return without({
    labels: mapOf('labels', 'nodeLabels'),
    annotations: mapOf('annotations', 'nodeAnnotations'),
    taints: mapOf('taints', 'nodeTaints') ?? (config.role === 'worker' ? registeredTaints(machine) : undefined),
  });
}

function registeredTaints(machine: unknown): PlainMap | undefined {
  const list = valueAt(machine, 'kubelet', 'extraConfig', 'registerWithTaints');
  if (!Array.isArray(list) || list.length === 0) return undefined;
  return Object.fromEntries(
    list
      .filter(isRecord)
      .map(({ key, value, effect }) => [
        String(key),
        value === undefined ? String(effect) : `${asText(value)}:${String(effect)}`,
      ]),
  );
}
