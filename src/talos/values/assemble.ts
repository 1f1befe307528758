/**
 * Orders a config's documents and checks that they may coexist, as Talos' container does on load or patch. Their content is validated
 * elsewhere.
 */
import { IchorError } from '../../base/errors.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { TalosMinor } from '../../catalog/versions.ts';
import type { ConfigDocument } from './document.ts';
import { isStruct } from './value.ts';

/** Puts v1alpha1 first and keeps the order of the rest. Throws on duplicate or conflicting documents. */
export function assemble(documents: readonly ConfigDocument[], minor: TalosMinor): readonly ConfigDocument[] {
  const legacy = documents.filter(isLegacy);
  if (legacy.length > 1) throw new IchorError('invalid-input', 'the config holds more than one document without kind');

  const others = documents.filter((document) => !isLegacy(document));
  const seen = new Set<string>();
  const links = new Map<string, string>();
  const groups = [LINK_KINDS, VIP_KINDS, isAtLeastMinor(minor, '1.15') ? VOLUME_KINDS_SINCE_1_15 : VOLUME_KINDS];
  const checksLinks = isAtLeastMinor(minor, '1.14');

  for (const document of others) {
    const id = `${document.documentKind}/${document.name}`;
    if (seen.has(id)) throw new IchorError('invalid-input', `the config holds the document ${id} twice`);

    seen.add(id);
    for (const kind of excludedKinds(document.documentKind, groups)) {
      const other = `${kind}/${document.name}`;
      if (seen.has(other)) throw conflictError(other, id);
    }

    if (checksLinks) claimLinks(document, id, links);
  }

  return [...legacy, ...others];
}

const LINK_KINDS = [
  'BondConfig',
  'BridgeConfig',
  'DummyLinkConfig',
  'LinkConfig',
  'MacVLANConfig',
  'VethConfig',
  'VLANConfig',
  'VRFConfig',
  'VXLANConfig',
  'WireguardConfig',
];
const VIP_KINDS = ['HCloudVIPConfig', 'Layer2VIPConfig'];
const VOLUME_KINDS = ['ExistingVolumeConfig', 'UserVolumeConfig'];
const VOLUME_KINDS_SINCE_1_15 = [...VOLUME_KINDS, 'ExternalVolumeConfig', 'InlineDataVolumeConfig'];

/** The kinds that may not share a document name with this one. */
function excludedKinds(kind: string, groups: readonly (readonly string[])[]): readonly string[] {
  return groups.find((kinds) => kinds.includes(kind))?.filter((other) => other !== kind) ?? [];
}

function isLegacy(document: ConfigDocument): boolean {
  return document.kind === 'typed' && document.documentKind === 'v1alpha1';
}

/** From 1.14 on, a veth pair also claims its peer's name. */
function claimLinks(document: ConfigDocument, id: string, links: Map<string, string>): void {
  if (!LINK_KINDS.includes(document.documentKind) || document.kind !== 'typed') return;

  const peer = document.documentKind === 'VethConfig' ? document.value.fields.get('peer') : undefined;
  const peerName = isStruct(peer) ? peer.fields.get('name') : undefined;
  const names =
    document.documentKind === 'VethConfig'
      ? [document.name, typeof peerName === 'string' ? peerName : '']
      : [document.name];

  for (const name of names) {
    const owner = links.get(name);
    if (owner !== undefined) {
      throw new IchorError(
        'invalid-input',
        `the documents ${owner} and ${id} both configure the link ${JSON.stringify(name)}`,
      );
    }

    links.set(name, id);
  }
}

function conflictError(one: string, other: string): IchorError {
  return new IchorError('invalid-input', `the documents ${one} and ${other} are mutually exclusive`);
}
