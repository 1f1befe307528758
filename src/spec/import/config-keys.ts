/** Extracts versions, install settings and Kubernetes Node settings from a machine config, as cluster file keys. */
import { diskPathOf } from '../../talos/disk-path.ts';
import { effectiveConfig, type EffectiveConfig } from '../../talos/effective/effective-config.ts';
import { isRecord, valueAt } from '../patch-facts.ts';
import type { MachineConfig } from './machine-configs.ts';
import { asText, textList, textMap, type PlainMap } from './plain-yaml.ts';
import { withoutUnsetKeys } from './talhelper/devices.ts';

type Documents = Pick<MachineConfig, 'documents'>;

export function legacyDocumentOf({ documents }: Documents): PlainMap {
  return documents.find(({ kind }) => kind === undefined)?.value ?? {};
}

export function documentsOfKind({ documents }: Documents, kind: string): readonly PlainMap[] {
  return documents.filter((document) => document.kind === kind).map(({ value }) => value);
}

export function effectiveConfigOf({ documents }: Documents): EffectiveConfig {
  return effectiveConfig(documents.map(({ value }) => value));
}

export interface ConfigVersions {
  readonly talos: string | undefined;
  readonly kubernetes: string | undefined;
}

/**
 * Reads the versions from the installer and kubelet image tags. Versions reported by the node win, because an upgrade does not update the
 * installer tag.
 */
export function versionsOf(config: MachineConfig): ConfigVersions {
  const { installer, kubernetes } = effectiveConfigOf(config);
  return {
    talos: config.facts?.talos ?? tagOf(config.facts?.installer) ?? tagOf(installer),
    kubernetes: config.facts?.kubernetes ?? tagOf(kubernetes.parts.kubelet.image),
  };
}

function tagOf(image: string | undefined): string | undefined {
  return image === undefined ? undefined : /:(v\d+\.\d+\.\d+(?:-(?:alpha|beta|rc)\.\d+)?)/.exec(image)?.[1];
}

export function importedInstall(config: MachineConfig): PlainMap | undefined {
  if (config.facts?.platform === 'container') return undefined;

  const [unattended] = documentsOfKind(config, 'UnattendedInstallConfig');
  const install = valueAt(legacyDocumentOf(config), 'machine', 'install');
  const disk = config.facts?.installDisk ?? configuredDisk(config);

  // `wipe` defaults to true in the document, and to false in the legacy field.
  const provisioning = valueAt(unattended, 'provisioning');
  const wipe = provisioning === undefined ? valueAt(install, 'wipe') === true : valueAt(provisioning, 'wipe') !== false;
  return disk === undefined ? undefined : { disk, ...(wipe && { wipe }) };
}

/** If a config has both a selector and a path, Talos uses the selector. */
export function configuredDisk(config: Documents): string | PlainMap | undefined {
  const [unattended] = documentsOfKind(config, 'UnattendedInstallConfig');
  const match = asText(valueAt(unattended, 'provisioning', 'diskSelector', 'match'));
  if (match !== undefined) return diskPathOf(match) ?? { match };

  const install = valueAt(legacyDocumentOf(config), 'machine', 'install');
  const selector = textMap(valueAt(install, 'diskSelector'));
  if (Object.keys(selector).length > 0) return selector;

  return asText(valueAt(install, 'disk')) || undefined;
}

/** Merges the SANs of both certificates, so each may gain names but never loses any. */
export function certificateNames(config: MachineConfig): readonly string[] {
  return [...new Set(effectiveConfigOf(config).kubernetes.certSANs)];
}

export function nameservers(config: MachineConfig): readonly string[] {
  return effectiveConfigOf(config).nameservers;
}

export function timeservers(config: MachineConfig): readonly string[] {
  return [
    ...textList(valueAt(legacyDocumentOf(config), 'machine', 'time', 'servers')),
    ...documentsOfKind(config, 'TimeSyncConfig').flatMap((time) => textList(valueAt(time, 'ntp', 'servers'))),
  ];
}

export const CONTROL_PLANE_KEY = 'node-role.kubernetes.io/control-plane';
/** Label and taint keys that Talos adds to every control plane. */
const TALOS_DEFAULT_KEYS = [CONTROL_PLANE_KEY, 'node.kubernetes.io/exclude-from-external-load-balancers'];

/** Extracts the node's `labels`, `annotations` and `taints`. */
export function importedRegistration(config: MachineConfig): PlainMap {
  const [document] = documentsOfKind(config, 'KubeNodeConfig');
  const machine = valueAt(legacyDocumentOf(config), 'machine');
  const mapOf = (key: string, field: string): PlainMap | undefined => {
    const all = { ...textMap(valueAt(machine, field)), ...textMap(valueAt(document, key)) };
    const own = Object.entries(all).filter(([name]) => config.role === 'worker' || !TALOS_DEFAULT_KEYS.includes(name));
    return own.length === 0 ? undefined : Object.fromEntries(own);
  };

  return withoutUnsetKeys({
    labels: mapOf('labels', 'nodeLabels'),
    annotations: mapOf('annotations', 'nodeAnnotations'),
    taints: mapOf('taints', 'nodeTaints') ?? (config.role === 'worker' ? registeredTaints(machine) : undefined),
  });
}

export function registeredTaints(machine: unknown): PlainMap | undefined {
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
