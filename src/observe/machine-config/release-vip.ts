/**
 * Builds a config that makes a node release the VIP, by moving the VIP to a nonexistent link. If it were removed instead, it would briefly
 * count as an ordinary address, and the kubelet and etcd might move to it.
 */
import { isMap, isSeq, parseAllDocuments, type Document, type YAMLMap } from 'yaml';
import { scalarsAsWritten } from '../../base/yaml-text.ts';

const NO_LINK = 'ichor-drill';

/** Undefined if the config does not have this VIP on a plain link. */
export function withReleasedVip(config: string, vip: string): string | undefined {
  const documents = parseAllDocuments(config, { customTags: scalarsAsWritten });
  const changes = documents.map((document) => releaseDocument(document, vip) || releaseInterface(document, vip));
  if (!changes.includes(true)) return undefined;
  return documents.map(textOf).join('');
}

function textOf(document: Document.Parsed): string {
  document.directives.docStart = true;
  return document.toString({ lineWidth: 0 });
}

function releaseDocument(document: Document, vip: string): boolean {
  if (document.get('kind') !== 'Layer2VIPConfig' || document.get('name') !== vip) return false;
  document.set('link', NO_LINK);
  return true;
}

/** Handles the config format of Talos 1.11. */
function releaseInterface(document: Document, vip: string): boolean {
  const interfaces = document.getIn(['machine', 'network', 'interfaces']);
  if (!isSeq(interfaces)) return false;

  const devices = interfaces.items.filter((item) => isMap(item));
  const vlans = devices.flatMap((device) => {
    const found = device.get('vlans');
    return isSeq(found) ? found.items.filter((item) => isMap(item)) : [];
  });
  const holder = [...devices, ...vlans].find((item) => hasPlainVip(item, vip));
  if (holder === undefined) return false;

  holder.delete('vip');
  interfaces.add(document.createNode({ interface: NO_LINK, vip: { ip: vip } }));
  return true;
}

/** Excludes cloud VIPs: they are released through the provider's API, which would be given a nonexistent link. */
function hasPlainVip(item: YAMLMap, vip: string): boolean {
  const own = item.get('vip');
  return isMap(own) && own.get('ip') === vip && !own.has('equinixMetal') && !own.has('hcloud');
}
