/**
 * Imports a talhelper node's settings other than network and image: install disk, labels, taints and volumes. Settings without a cluster file
 * key become patches.
 */
import {
  hasKubernetesDocuments,
  hasNetworkDocuments,
  parseContract,
  excludesControlPlanesFromLoadBalancers,
} from '../../../talos/contract.ts';
import type { SecretsBundle } from '../../../talos/secrets-bundle.ts';
import { isRecord } from '../../patch-facts.ts';
import type { DraftPatch } from '../draft.ts';
import { asText, recordList, textList, textMap } from '../plain-yaml.ts';
import type { PlainMap } from '../plain-yaml.ts';
import { document, withoutUnsetKeys } from './devices.ts';
import { patchYaml } from './links.ts';
import {
  BALANCER_LABEL,
  evaluatedMap,
  extensionDocuments,
  firewallDocuments,
  templateData,
  renderAsTalhelper,
} from './made.ts';
import { importedBoot } from './installer.ts';
import { migratePatchForTalos } from './migrate-patches.ts';
import type { Project, ProjectNode } from './project.ts';
import { volumesDraft } from './volumes.ts';
import { legacyDocumentOf, registeredTaints } from '../config-keys.ts';

export interface NodeSettings {
  readonly values: PlainMap;
  readonly patches: readonly DraftPatch[];
}

export function nodeSettings(project: Project, node: ProjectNode, bundle: SecretsBundle): NodeSettings {
  const { values } = node;
  const { volumes, documents } = volumesDraft(values);
  const nameservers = textList(values['nameservers']);
  const certSANs = [
    ...textList(project.values['additionalMachineCertSans']),
    ...(node.isControlPlane ? textList(project.values['additionalApiServerCertSans']) : []),
    ...textList(values['certSANs']),
  ];
  const legacy = templateData(project, node, bundle);
  const install = installDraft(values);

  return {
    values: withoutUnsetKeys({
      install: install.installValues,
      nameservers: nameservers.length > 0 ? nameservers : undefined,
      labels: nonEmptyMap(evaluatedMap(node, 'nodeLabels', legacy)),
      annotations: nonEmptyMap(evaluatedMap(node, 'nodeAnnotations', legacy)),
      taints: nonEmptyMap(taintsOf(project, node, bundle)),
      certSANs: certSANs.length > 0 ? [...new Set(certSANs)] : undefined,
      volumes: nonEmptyMap(volumes),
      boot: importedBoot(node),
    }),
    patches: [
      ...install.patches,
      ...machinePatches(project, node),
      ...[
        ...documents,
        ...firewallDocuments(values['ingressFirewall']),
        ...extensionDocuments(values['extensionServices']),
      ].map((body) => ({
        text: patchYaml(body),
      })),
    ],
  };
}

/** A worker's `taints` become `registerWithTaints`. Kubernetes refuses a Node with a taint twice, so those of a patch are left out. */
function taintsOf(project: Project, node: ProjectNode, bundle: SecretsBundle): PlainMap {
  const taints = textMap(node.values['nodeTaints']);
  if (node.isControlPlane || Object.keys(taints).length === 0) return taints;
  const { machine } = legacyDocumentOf({ documents: renderAsTalhelper(project, node, bundle) });
  const registered = registeredTaints(machine) ?? {};
  return Object.fromEntries(Object.entries(taints).filter(([key]) => !(key in registered)));
}

interface InstallDraft {
  readonly installValues: PlainMap | undefined;
  readonly patches: readonly DraftPatch[];
}

export const SELECTOR_WINS = 'the disk selector takes precedence';

export function selectorKeys(selector: PlainMap): PlainMap {
  return Object.fromEntries(
    Object.entries(selector).map(([key, value]) => [
      key,
      key === 'size' ? normalizeSizeUnit(asText(value) ?? '') : (asText(value) ?? ''),
    ]),
  );
}

/** If both a disk and a selector are set, the selector wins, as in Talos. */
function installDraft(values: PlainMap): InstallDraft {
  const disk = asText(values['installDisk']) ?? '';
  const selector = isRecord(values['installDiskSelector']) ? values['installDiskSelector'] : undefined;
  if (selector === undefined) return { installValues: disk === '' ? undefined : { disk }, patches: [] };
  const patch = { text: patchYaml({ machine: { install: { disk } } }), comment: SELECTOR_WINS };
  return { installValues: { disk: selectorKeys(selector) }, patches: disk === '' ? [] : [patch] };
}

/** Normalises the unit, which Talos reads case-insensitively: `<= 300Gb` → `<= 300GB`. */
function normalizeSizeUnit(text: string): string {
  return text.replace(
    /([kmgtp])(i?)b?\s*$/i,
    (_, unit: string, binary: string) => `${unit.toUpperCase()}${binary.toLowerCase()}B`,
  );
}

function machinePatches(project: Project, node: ProjectNode): readonly DraftPatch[] {
  const { values } = node;
  const contract = parseContract(project.talos);
  const modules = recordList(values['kernelModules']);
  const files = recordList(values['machineFiles']);
  const disks = recordList(values['machineDisks']);
  const found: DraftPatch[] = [];
  const add = (machine: PlainMap, comment?: string): void => {
    const text = migratePatchForTalos(patchYaml({ machine }), project.talos);
    found.push({ text, comment });
  };
  if (values['ignoreHostname'] === true) found.push(...withoutHostname(hasNetworkDocuments(contract)));
  if (modules.length > 0) add({ kernel: { modules } });
  if (files.length > 0) add({ files });
  if (disks.length > 0) add({ disks }, 'deprecated; `volumes:` does the same on a disk that may be wiped');
  const dropsLabel =
    node.isControlPlane &&
    isRecord(values['nodeLabels']) &&
    !(BALANCER_LABEL in values['nodeLabels']) &&
    excludesControlPlanesFromLoadBalancers(contract);

  if (dropsLabel) {
    const labels = { [BALANCER_LABEL]: { $patch: 'delete' } };
    const comment = 'talhelper drops this default Talos label when a node has its own labels';
    if (hasKubernetesDocuments(contract))
      found.push({ text: patchYaml(document('KubeNodeConfig', { labels })), comment });
    else add({ nodeLabels: labels }, comment);
  }

  if (values['disableSearchDomain'] === true) {
    if (hasNetworkDocuments(contract))
      found.push({ text: patchYaml(document('ResolverConfig', { searchDomains: { disableDefault: true } })) });
    else add({ network: { disableSearchDomain: true } });
  }

  return found;
}

/** Leaves the hostname to DHCP or Talos, because changing it would register a new Kubernetes Node. */
function withoutHostname(isDocumented: boolean): readonly DraftPatch[] {
  const comment = '`ignoreHostname`: the machine is named by DHCP or Talos, as before';
  if (!isDocumented)
    return [{ text: patchYaml({ machine: { network: { hostname: { $patch: 'delete' } } } }), comment }];

  return [
    { text: patchYaml(document('HostnameConfig', { $patch: 'delete' })), comment },
    { text: patchYaml(document('HostnameConfig', { auto: 'stable' })) },
  ];
}

function nonEmptyMap(map: PlainMap): PlainMap | undefined {
  return Object.keys(map).length > 0 ? map : undefined;
}
