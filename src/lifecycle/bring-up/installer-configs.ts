/** The two configs with which an old boot medium installs the file's Talos, and does nothing else (docs/design/38). Pure. */
import { stringify } from 'yaml';
import { fieldsOf, isRecord, textField, type Fields } from '../../base/record.ts';
import { releaseWithTables } from '../../catalog/versions.ts';
import { configValues, documentName } from '../../talos/config-values.ts';
import { decodeDocuments } from '../../talos/documents/decode.ts';
import { documentTable } from '../../talos/documents/tables.ts';
import { mapAt } from '../../talos/effective/accessors.ts';
import { installerIn } from './secure-boot.ts';
import { storedLinks, type Card } from './stored-links.ts';

interface InstallerConfigs {
  /** Brings the installed Talos into maintenance mode, whose API is open to all. It has no secrets. */
  readonly stored: string;
  /** Runs the installer. It has no credentials of the cluster. */
  readonly active: string;
}

const kinds = (names: string): readonly string[] => names.split(/\s+/).map((name) => `${name}Config`);

/** What makes the node reachable. A VIP and KubeSpan belong to the cluster. */
const NETWORK = kinds(`Link LinkAlias Bond Bridge VLAN VRF DummyLink Ethernet DHCPv4 DHCPv6 BlackholeRoute RoutingRule
  MacVLAN VXLAN Hostname Resolver StaticHost TimeSync`);
const FIREWALL = kinds('NetworkDefaultAction NetworkRule');
/** What the pull of the installer may need. These can hold secrets. */
const OF_PULL = kinds('RegistryMirror RegistryAuth RegistryTLS TrustedRoots Environment Wireguard');

/** The volume stays unmade, since only the real config and its Talos know the whole layout. */
const NO_EPHEMERAL = talosDocument('VolumeConfig', {
  name: 'EPHEMERAL',
  provisioning: { diskSelector: { match: 'false' } },
});

/** `config` is the node's real config, and `disk` the device that it selects. The result may be invalid for `medium`. */
export function installerConfigs(
  config: string,
  medium: string,
  disk: string,
  cards: readonly Card[] = [],
): InstallerConfigs {
  const documents = (configValues(config) ?? []).map(fieldsOf);
  const ofKinds = (wanted: readonly string[]): readonly Fields[] =>
    documents.filter((one) => wanted.includes(textField(one, 'kind') ?? ''));
  const named = (name: string): Fields => documents.find((one) => documentName(one) === name) ?? {};
  const known = (wanted: readonly string[]): readonly Fields[] =>
    ofKinds(wanted).flatMap((one) => knownPart(one, medium));
  const reachable = [...known(NETWORK), ...ofKinds(FIREWALL)];
  const stored = [...storedLinks(documents, cards, medium), ...reachable];
  const { encryption } = named('VolumeConfig/STATE');
  const install = {
    grubUseUKICmdline: true,
    wipe: mapAt(named('UnattendedInstallConfig'), 'provisioning')['wipe'],
    image: installerIn(config),
  };

  return {
    // Talos refuses an empty config.
    stored: textOf(stored.length > 0 ? stored : [talosDocument('NetworkDefaultActionConfig', { ingress: 'accept' })]),
    active: textOf([
      workerWithoutCluster(mapAt(named('v1alpha1'), 'machine'), install, disk),
      ...reachable,
      ...known(OF_PULL),
      ...ofKinds(['ImageVerificationConfig']),
      ...(encryption === undefined ? [] : [talosDocument('VolumeConfig', { name: 'STATE', encryption })]),
      NO_EPHEMERAL,
    ]),
  };
}

/** Talos requires a CA and an endpoint. Without a token, the worker gets no certificate, so its API stays closed. */
function workerWithoutCluster(machine: Fields, install: Fields, disk: string): Fields {
  const { env, registries, time, install: own = install } = machine;
  const { state } = mapAt(machine, 'systemDiskEncryption');
  const { diskSelector: _, ...settings } = fieldsOf(own);

  return {
    version: 'v1alpha1',
    machine: {
      type: 'worker',
      ca: { crt: mapAt(machine, 'ca')['crt'] },
      install: { ...settings, disk },
      network: withoutKeys(machine['network'], (path) => ['vip', 'kubespan'].includes(String(path.at(-1)))),
      systemDiskEncryption: state === undefined ? undefined : { state },
      env,
      registries,
      time,
    },
    cluster: { controlPlane: { endpoint: 'https://127.0.0.1:6443' } },
  };
}

/** The document without the keys that came after this Talos. Empty if it lacks the whole kind. */
function knownPart(document: Fields, medium: string): readonly Fields[] {
  if (!documentTable(releaseWithTables(medium).minor).kinds.has(textField(document, 'kind') ?? '')) return [];
  const { problems, notices } = decodeDocuments(textOf([document]), medium);
  const unknown = new Set([...problems, ...notices].map(({ path }) => JSON.stringify(path)));
  return [fieldsOf(withoutKeys(document, (path) => unknown.has(JSON.stringify(path))))];
}

type Path = readonly (string | number)[];

function withoutKeys(value: unknown, isGone: (path: Path) => boolean, at: Path = []): unknown {
  if (Array.isArray(value)) return value.map((item, index) => withoutKeys(item, isGone, [...at, index]));
  if (!isRecord(value)) return value;
  const kept = Object.entries(value).filter(([key]) => !isGone([...at, key]));
  return Object.fromEntries(kept.map(([key, inner]) => [key, withoutKeys(inner, isGone, [...at, key])]));
}

function talosDocument(kind: string, fields: Fields): Fields {
  return { apiVersion: 'v1alpha1', kind, ...fields };
}

function textOf(documents: readonly Fields[]): string {
  const options = { version: '1.1', lineWidth: 0, aliasDuplicateObjects: false } as const;
  return documents.map((document) => stringify(document, options)).join('---\n');
}
