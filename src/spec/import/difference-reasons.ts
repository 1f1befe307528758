/** Known reasons why an imported file renders differently from the old tool's output, and whether the difference changes Talos' behaviour. */
import { durationText } from '../../talos/meta/duration.ts';
import { isRecord, valueAt } from '../patch-facts.ts';
import { jsonText } from './draft.ts';
import { fieldKind } from './field-kind.ts';
import { isEquivalentToUnset } from './off-by-default.ts';
import { sameImage, STOCK_IMAGE } from './image-references.ts';
import {
  parseSetting,
  matchSettings,
  fieldsBelow,
  isLegacyField,
  isSameSetting,
  settingAt,
  keysOfSetting,
  endsWithKey,
} from '../../talos/settings/setting.ts';
import { CNI_FIELD, KUBE_PROXY } from '../../talos/settings/rows/manifests.ts';
import { REGISTER_WITH_FQDN, NODE_TAINTS } from '../../talos/settings/rows/kubelet.ts';
import {
  INSTALL,
  INSTALLER_IMAGE,
  INSTALL_KERNEL_ARGUMENTS,
  GRUB_USES_UKI_ARGUMENTS,
} from '../../talos/settings/rows/storage.ts';
import { SECRETS_ENCRYPTION } from '../../talos/settings/rows/keys.ts';
import { LINK_DOCUMENT, LINK_ADDRESSES, LINK_ROUTES, DHCP_FIELD } from '../../talos/settings/rows/network.ts';
import { CERTIFICATE_NAMES } from '../../talos/settings/rows/control-plane.ts';

export interface RawDifference {
  /** The node's name, or empty if unknown. */
  readonly node: string;
  readonly document: string;
  readonly path: string;
  /** `path` split into keys and list indices. */
  readonly steps: readonly string[];
  readonly was: unknown;
  readonly is: unknown;
  /** The complete old (`was`) and new (`is`) configs, each keyed by document. */
  readonly configs: { readonly was: Documents; readonly is: Documents };
}

type Documents = ReadonlyMap<string, unknown>;

export interface Reason {
  readonly matches: (found: RawDifference) => boolean;
  readonly reason: string;
  readonly isSameMeaning: boolean;
}

/** Returns the first matching reason. */
export function reasonOf(found: RawDifference): Reason | undefined {
  return REASONS.find(({ matches }) => matches(found));
}

const OLD_COMPONENTS = matchSettings(
  'cluster.apiServer',
  'cluster.controllerManager',
  'cluster.scheduler',
  'cluster.proxy',
);

const REASONS: readonly Reason[] = [
  {
    matches: ({ was, is, ...setting }) => CERTIFICATE_NAMES.is(setting) && isSubset(was, is),
    reason:
      'Ichor puts every name of the endpoint, the VIP and `certSANs` into both certificates, once; no existing name is lost',
    isSameMeaning: true,
  },
  {
    matches: ({ was, is, ...setting }) =>
      LINKS.test(parseSetting(setting).kind) &&
      isSameSetting(setting, settingAt(setting.document, ['up'])) &&
      was === undefined &&
      is === true,
    reason: 'a link that is configured comes up by default; Ichor makes that explicit',
    isSameMeaning: true,
  },
  {
    matches: ({ was, is, configs, ...setting }) =>
      LINK_DOCUMENT.is(setting) && was === undefined && onlyBringsLinkUp(is) && hasNetwork(configs.was),
    reason:
      'Ichor writes a document for every known link; this one only brings the link up, and default DHCP was already off',
    isSameMeaning: true,
  },
  {
    matches: ({ was, is, ...setting }) => DHCP_FIELD.is(setting) && was === undefined && is === false,
    reason: 'an interface without `dhcp` has DHCP off; Ichor makes that explicit',
    isSameMeaning: true,
  },
  {
    matches: ({ was, is }) => sameCard(was, is),
    reason: 'the card is selected by its permanent address: the VLANs and bonds over it have the same `hardwareAddr`',
    isSameMeaning: true,
  },
  {
    matches: ({ was, is, ...setting }) =>
      LINK_ADDRESSES.isEntry(setting) && is === `${was}/${String(was).includes(':') ? 128 : 32}`,
    reason: 'an address without a prefix is a single host; Ichor makes that explicit',
    isSameMeaning: true,
  },
  {
    matches: ({ was, is, ...setting }) =>
      fieldsBelow(LINK_ROUTES, 'network').is(setting) && (was ?? '') === '' && (is === '0.0.0.0/0' || is === '::/0'),
    reason: 'a route without a network is the default route; Ichor makes that explicit',
    isSameMeaning: true,
  },
  {
    matches: (found) => {
      const { was, is } = found;
      const isPlain = typeof was === 'number' || typeof was === 'boolean';
      // In fields that Talos passes through verbatim (`kubelet.extraConfig`), a number and a string differ.
      return isPlain && String(was) === is && fieldKind(found) === 'string';
    },
    reason: 'Talos reads this field as a string, quoted or not',
    isSameMeaning: true,
  },
  {
    matches: (found) => {
      const { was, is } = found;
      return typeof was === 'string' && durationText(was) === is && fieldKind(found) === 'duration';
    },
    reason: 'the same duration, in the format that Talos uses',
    isSameMeaning: true,
  },
  {
    matches: ({ was, is, ...setting }) => endsWithKey(setting, 'hardwareAddr') && lower(was) === lower(is),
    reason: 'MAC addresses are written in lower case',
    isSameMeaning: true,
  },
  {
    matches: ({ was, is, ...setting }) =>
      matchSettings('ResolverConfig.searchDomains').has(setting) && is === undefined && isFalse(was),
    reason: 'that is the Talos default',
    isSameMeaning: true,
  },
  {
    matches: ({ was, is, configs, ...setting }) =>
      CNI_FIELD.has(setting) && was !== undefined && is === undefined && isWorker(configs.is),
    reason: 'only control planes install the CNI; Ichor leaves it out on workers',
    isSameMeaning: true,
  },
  {
    matches: ({ was, ...setting }) => INSTALL_KERNEL_ARGUMENTS.is(setting) && was === undefined,
    reason:
      'a machine that boots with GRUB gets the arguments of its image at the next upgrade; a machine that boots the image directly already has them',
    isSameMeaning: false,
  },
  {
    matches: ({ is, ...setting }) =>
      (INSTALL_KERNEL_ARGUMENTS.is(setting) && is === undefined) || GRUB_USES_UKI_ARGUMENTS.is(setting),
    reason: 'new nodes get their kernel arguments from `image.kernelArgs`; running nodes keep their current arguments',
    isSameMeaning: false,
  },
  {
    matches: ({ was, is, ...setting }) => INSTALLER_IMAGE.is(setting) && sameImage(was, is),
    reason: 'the same image under its Image Factory name',
    isSameMeaning: true,
  },
  {
    matches: ({ was, is, ...setting }) => INSTALLER_IMAGE.is(setting) && was !== undefined && is !== undefined,
    reason: 'the installer is now derived from `talos` and `image`; this affects only new installs',
    isSameMeaning: false,
  },
  {
    matches: ({ is, configs, ...setting }) =>
      (matchSettings('machine.nodeTaints').has(setting) ||
        matchSettings('machine.kubelet.extraConfig.registerWithTaints').has(setting) ||
        (matchSettings('machine.kubelet.extraConfig').is(setting) &&
          isRecord(is) &&
          Object.keys(is).join() === 'registerWithTaints')) &&
      isWorker(configs.is) &&
      sameSet(taintsOf(configs.was), taintsOf(configs.is)),
    reason: 'a worker may not change its own taints later, so its kubelet sets them at registration',
    isSameMeaning: true,
  },
  {
    matches: ({ was, is, ...setting }) => NODE_TAINTS.has(setting) && was === `:${String(is)}`,
    reason: 'a taint without a value needs no colon',
    isSameMeaning: true,
  },
  {
    matches: ({ was, is, configs, ...setting }) =>
      matchSettings('cluster.network.cni', 'cluster.network.cni.name').is(setting) &&
      is === undefined &&
      ['"flannel"', '{"name":"flannel"}'].includes(jsonText(was)) &&
      !isWorker(configs.is),
    reason: 'Flannel is the Talos default',
    isSameMeaning: true,
  },
  {
    matches: ({ was, is, configs, ...setting }) =>
      is === undefined &&
      isWorker(configs.is) &&
      matchSettings('cluster.proxy').is(setting) &&
      jsonText(was) === '{"disabled":true}',
    reason: 'only control planes install kube-proxy; Ichor leaves it out on workers',
    isSameMeaning: true,
  },
  {
    matches: ({ configs, ...setting }) =>
      fieldsBelow(KUBE_PROXY, 'image').is(setting) && [configs.was, configs.is].every(isKubeProxyDisabled),
    reason: 'kube-proxy is switched off, so nothing runs its image',
    isSameMeaning: true,
  },
  {
    matches: ({ is, configs, ...setting }) =>
      matchSettings('machine.install.disk').is(setting) &&
      is === undefined &&
      valueAt(configs.was.get('v1alpha1'), 'machine', 'install', 'diskSelector') !== undefined,
    reason: 'Talos uses the disk selector and ignores the disk path',
    isSameMeaning: true,
  },
  {
    matches: ({ was, is, ...setting }) =>
      INSTALL_KERNEL_ARGUMENTS.is(setting) &&
      jsonText(withoutPlatformArgument(was)) === jsonText(withoutPlatformArgument(is)),
    reason: 'the installer writes `talos.platform` by itself',
    isSameMeaning: true,
  },
  {
    matches: ({ was, is, ...setting }) =>
      endsWithKey(setting, 'deviceSelector') && jsonText(was) === '{"physical":true}' && isRecord(is),
    reason: 'the old config selected every physical card; the cluster file selects the one with the machine’s MAC',
    isSameMeaning: false,
  },
  {
    matches: ({ was, is, ...setting }) =>
      matchSettings('KubeSpanConfig').is(setting) && was === undefined && isRecord(is) && is['enabled'] === false,
    reason: 'KubeSpan is off unless it is switched on; Talos 1.13 and later make that explicit',
    isSameMeaning: true,
  },
  {
    matches: ({ was, is, ...setting }) =>
      matchSettings('KubeCoreDNSConfig').is(setting) && was === undefined && isRecord(is) && hasOnlyFlag(is, 'enabled'),
    reason: 'CoreDNS is on unless it is switched off; Talos 1.14 makes that explicit',
    isSameMeaning: true,
  },
  {
    matches: ({ was, is, ...setting }) =>
      matchSettings('KubeNodeConfig').is(setting) && was === undefined && isRecord(is) && hasOnlyFlag(is),
    reason: 'an empty document has no effect',
    isSameMeaning: true,
  },
  {
    matches: ({ was, is, configs, ...setting }) =>
      matchSettings('KubeExternalManifestConfig').is(setting) &&
      (isWorker(configs.is) || (hasManifestOf(was ?? is, configs.is) && hasManifestOf(was ?? is, configs.was))),
    reason: 'the same manifest under another name; only control planes install it',
    isSameMeaning: true,
  },
  {
    matches: (setting) => INSTALL.is(setting),
    reason:
      'Talos 1.14 has a separate document for the install disk and the image, which only a new install reads; it chooses the disk by an expression',
    isSameMeaning: false,
  },
  {
    matches: (setting) =>
      matchSettings(
        'machine.install.disk',
        'machine.install.diskSelector',
        'UnattendedInstallConfig.provisioning.diskSelector.match',
      ).is(setting),
    reason: 'the cluster file specifies the disk that Talos is installed on; this affects only new installs',
    isSameMeaning: false,
  },
  {
    matches: (setting) => SECRETS_ENCRYPTION.has(setting) && endsWithKey(setting, 'secretbox.keys[0].name'),
    reason:
      'talhelper 3.1.16 calls the key that encrypts Secrets `key1`, Talos 1.14 calls it `key2`; the project has no secrets file, so no cluster depends on the name',
    isSameMeaning: false,
  },
  {
    matches: ({ was, ...setting }) =>
      was === undefined &&
      (matchSettings('SecurityProfileConfig', 'VolumeConfig/EPHEMERAL').is(setting) ||
        isSameSetting(setting, settingAt('VolumeConfig/EPHEMERAL', ['mount']))),
    reason: 'Talos 1.14 generates more hardening settings than talhelper 3.1.16; only new nodes get these settings',
    isSameMeaning: false,
  },
  {
    matches: ({ was, is, ...setting }) =>
      sameEntries(was, is) && ORDERED_LIST_PATHS.test(keysOfSetting(setting).join('.')),
    reason: 'the same entries in a different order, and earlier entries take precedence',
    isSameMeaning: false,
  },
  {
    matches: ({ was, is }) => sameEntries(was, is),
    reason: 'the same entries in a different order: Ichor applies cluster patches before node patches',
    isSameMeaning: true,
  },
  {
    matches: ({ was, is, ...setting }) =>
      matchSettings('machine.install.diskSelector.size').is(setting) && lower(was) === lower(is),
    reason: 'the unit is spelt as Talos spells it',
    isSameMeaning: true,
  },
  {
    matches: ({ was, is, configs, ...setting }) =>
      isLegacyField(setting) &&
      was === undefined &&
      (isEquivalentToUnset(setting.path, is) ||
        (matchSettings('machine.features.kubePrism.port').is(setting) &&
          isEquivalentToUnset(
            'machine.features.kubePrism',
            valueAt(configs.is.get(setting.document), 'machine', 'features', 'kubePrism'),
          ))),
    reason: 'this setting is off by default; the cluster file makes that explicit',
    isSameMeaning: true,
  },
  {
    matches: ({ was, is, ...setting }) =>
      endsWithKey(setting, 'image') && [was, is].every((one) => STOCK_IMAGE.test(String(one))),
    reason: 'the Kubernetes images are now derived from `kubernetes`',
    isSameMeaning: false,
  },
  {
    matches: ({ was, is, ...setting }) => REGISTER_WITH_FQDN.is(setting) && (was ?? false) === (is ?? false),
    reason: 'that is the Talos default',
    isSameMeaning: true,
  },
  {
    matches: ({ was, is, ...setting }) => was === undefined && is === DEFAULT_WIPE[setting.path],
    reason: 'that is the Talos default',
    isSameMeaning: true,
  },
  {
    matches: ({ was, is, configs, ...setting }) =>
      isWorker(configs.is) &&
      (OLD_COMPONENTS.is(setting) || fieldsBelow(OLD_COMPONENTS, 'image').is(setting)) &&
      [was, is].every((side) => !isRecord(side) || Object.keys(side).join() === 'image'),
    reason: 'only control planes read the images of these components',
    isSameMeaning: true,
  },
  {
    matches: ({ was, is }) => typeof was === 'string' && typeof is === 'string' && matchesAfterSubstitution(was, is),
    reason: 'talhelper does not substitute variables in extra manifests, but Ichor does',
    isSameMeaning: false,
  },
  {
    matches: ({ is, node, ...setting }) =>
      (matchSettings('HostnameConfig').has(setting) &&
        (matchSettings('HostnameConfig.auto').is(setting) || (isRecord(is) ? is['hostname'] : is) === node)) ||
      (matchSettings('machine.network.hostname').is(setting) && is === node) ||
      (matchSettings('machine.network').is(setting) &&
        isRecord(is) &&
        Object.keys(is).join() === 'hostname' &&
        is['hostname'] === node),
    reason: 'the name of a node in the cluster file is its host name',
    isSameMeaning: false,
  },
];

const DEFAULT_WIPE: Readonly<Record<string, boolean>> = { 'machine.install.wipe': false, 'provisioning.wipe': true };

function isKubeProxyDisabled(documents: Documents): boolean {
  const isDisabled = valueAt(documents.get('v1alpha1'), 'cluster', 'proxy', 'disabled') === true;
  return isDisabled || valueAt(documents.get('KubeProxyConfig'), 'enabled') === false;
}

function hasManifestOf(document: unknown, documents: Documents): boolean {
  const url = valueAt(document, 'url');
  return (
    url !== undefined &&
    [...documents].some(([name, one]) => name.startsWith('KubeExternalManifestConfig/') && valueAt(one, 'url') === url)
  );
}

/** True if the document has only `apiVersion`, `kind` and, if given, `flag` set to true. */
function hasOnlyFlag(document: Readonly<Record<string, unknown>>, flag?: string): boolean {
  const isKnown = Object.keys(document).every((own) => own === 'apiVersion' || own === 'kind' || own === flag);
  return isKnown && (flag === undefined || document[flag] === true);
}

function isSubset(some: unknown, all: unknown): boolean {
  const names = new Set(Array.isArray(all) ? all : []);
  return (Array.isArray(some) ? some : []).every((name) => names.has(name));
}

export function sameEntries(left: unknown, right: unknown): boolean {
  if (!Array.isArray(left) || !Array.isArray(right)) return false;
  return jsonText(left.map(jsonText).toSorted()) === jsonText(right.map(jsonText).toSorted());
}

export function sameSet(left: unknown, right: unknown): boolean {
  return isSubset(left, right) && isSubset(right, left);
}

/** True if the selectors are equal, except that `was` gives the MAC as `hardwareAddr` and `is` as `permanentAddr`. */
export function sameCard(was: unknown, is: unknown): boolean {
  if (!isRecord(was) || !isRecord(is)) return false;
  const { hardwareAddr, ...others } = was;
  const { permanentAddr, ...same } = is;
  return (
    hardwareAddr !== undefined && lower(hardwareAddr) === lower(permanentAddr) && jsonText(others) === jsonText(same)
  );
}

/** Lists whose order matters. Servers, rules and kernel arguments are all used from first to last. */
const ORDERED_LIST_PATHS =
  /(?:^|\.)(?:nameservers|servers|domains|podSubnets|serviceSubnets|authorizationConfig|extraKernelArgs|endpoints|command|args|providers|keys|rules|clusterDNS|searchDomains|initContainers)$/;

function withoutPlatformArgument(list: unknown): readonly unknown[] {
  return (Array.isArray(list) ? list : []).filter((argument) => !String(argument).startsWith('talos.platform='));
}

function isWorker(documents: Documents): boolean {
  const type = valueAt(documents.get('v1alpha1'), 'machine', 'type');
  return type === 'worker' || type === 'join';
}

/** True if there is a link or DHCP document, which turns off default DHCP on all cards. */
function hasNetwork(documents: Documents): boolean {
  return [...documents.keys()].some((name) =>
    /^(?:Link|Bond|Bridge|VLAN|Wireguard|DummyLink|DHCPv[46]|VRF)Config/.test(name),
  );
}

/** Collects taints as `key=value:Effect` from `nodeTaints` and `registerWithTaints`. */
function taintsOf(documents: Documents): readonly string[] {
  const legacy = documents.get('v1alpha1');
  const named = valueAt(legacy, 'machine', 'nodeTaints');
  const registered = valueAt(legacy, 'machine', 'kubelet', 'extraConfig', 'registerWithTaints');
  const own = isRecord(named)
    ? Object.entries(named).map(
        ([key, text]) => `${key}=${String(text).includes(':') ? String(text) : `:${String(text)}`}`,
      )
    : [];
  const others = (Array.isArray(registered) ? registered : []).map(
    (taint: unknown) =>
      `${String(valueAt(taint, 'key'))}=${String(valueAt(taint, 'value') ?? '')}:${String(valueAt(taint, 'effect'))}`,
  );
  return [...own, ...others];
}

/** True if the new text (`is`) is the old text (`was`) with its variables substituted. */
function matchesAfterSubstitution(was: string, is: string): boolean {
  const parts = was.split(/\$\{[^}]*\}|\$[A-Za-z_]\w*/);
  if (parts.length < 2) return false;
  const pattern = parts.map((part) => part.replaceAll(/[.*+?^${}()|[\]\\]/g, '\\$&')).join('[^]*');
  return new RegExp(`^${pattern}$`).test(is);
}

const LINKS = /^(Link|Bond|Bridge|VLAN)Config/;

function onlyBringsLinkUp(value: unknown): boolean {
  return (
    isRecord(value) &&
    value['up'] === true &&
    Object.keys(value).every((key) => ['apiVersion', 'kind', 'name', 'up'].includes(key))
  );
}

function isFalse(value: unknown): boolean {
  return value === false || (isRecord(value) && Object.values(value).every((inner) => inner === false));
}

function lower(value: unknown): string {
  return String(value).toLowerCase();
}
