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
import {
  isKubeProxyDisabled,
  hasManifestOf,
  hasOnlyFlag,
  isSubset,
  sameEntries,
  sameSet,
  sameCard,
  ORDERED_LIST_PATHS,
  withoutPlatformArgument,
  isWorker,
  hasNetwork,
  taintsOf,
  matchesAfterSubstitution,
  LINKS,
  onlyBringsLinkUp,
  isFalse,
  lower,
  type Documents,
} from './same-values.ts';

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
    reason: 'the installer writes `talos.platform` automatically',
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
    matches: ({ was, is, ...setting }) =>
      matchSettings('DiskSMARTConfig.interval').is(setting) && was === undefined && is === '30m0s',
    reason: 'that is the Talos default',
    isSameMeaning: true,
  },
  {
    matches: ({ was, is, ...setting }) =>
      matchSettings('ExternalVolumeConfig.mount.nfs.version').is(setting) && String(was ?? 3) === is,
    reason: 'the same version, in the format that Talos uses',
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
