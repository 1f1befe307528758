/** The comparisons with which `difference-reasons.ts` recognises two spellings of the same thing. */
import { isRecord, valueAt } from '../patch-facts.ts';
import { jsonText } from './draft.ts';

export type Documents = ReadonlyMap<string, unknown>;

export function isKubeProxyDisabled(documents: Documents): boolean {
  const isDisabled = valueAt(documents.get('v1alpha1'), 'cluster', 'proxy', 'disabled') === true;
  return isDisabled || valueAt(documents.get('KubeProxyConfig'), 'enabled') === false;
}

export function hasManifestOf(document: unknown, documents: Documents): boolean {
  const url = valueAt(document, 'url');
  return (
    url !== undefined &&
    [...documents].some(([name, one]) => name.startsWith('KubeExternalManifestConfig/') && valueAt(one, 'url') === url)
  );
}

/** True if the document has only `apiVersion`, `kind` and, if given, `flag` set to true. */
export function hasOnlyFlag(document: Readonly<Record<string, unknown>>, flag?: string): boolean {
  const isKnown = Object.keys(document).every((own) => own === 'apiVersion' || own === 'kind' || own === flag);
  return isKnown && (flag === undefined || document[flag] === true);
}

export function isSubset(some: unknown, all: unknown): boolean {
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
export const ORDERED_LIST_PATHS =
  /(?:^|\.)(?:nameservers|servers|domains|podSubnets|serviceSubnets|authorizationConfig|extraKernelArgs|endpoints|command|args|providers|keys|rules|clusterDNS|searchDomains|initContainers)$/;

export function withoutPlatformArgument(list: unknown): readonly unknown[] {
  return (Array.isArray(list) ? list : []).filter((argument) => !String(argument).startsWith('talos.platform='));
}

export function isWorker(documents: Documents): boolean {
  const type = valueAt(documents.get('v1alpha1'), 'machine', 'type');
  return type === 'worker' || type === 'join';
}

/** True if there is a link or DHCP document, which turns off default DHCP on all cards. */
export function hasNetwork(documents: Documents): boolean {
  return [...documents.keys()].some((name) =>
    /^(?:Link|Bond|Bridge|VLAN|Wireguard|DummyLink|DHCPv[46]|VRF|MacVLAN|VXLAN)Config/.test(name),
  );
}

/** Collects taints as `key=value:Effect` from `nodeTaints` and `registerWithTaints`. */
export function taintsOf(documents: Documents): readonly string[] {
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
export function matchesAfterSubstitution(was: string, is: string): boolean {
  const parts = was.split(/\$\{[^}]*\}|\$[A-Za-z_]\w*/);
  if (parts.length < 2) return false;
  const pattern = parts.map(RegExp.escape).join('[^]*');
  return new RegExp(`^${pattern}$`).test(is);
}

export const LINKS = /^(Link|Bond|Bridge|VLAN)Config/;

export function onlyBringsLinkUp(value: unknown): boolean {
  return (
    isRecord(value) &&
    value['up'] === true &&
    Object.keys(value).every((key) => ['apiVersion', 'kind', 'name', 'up'].includes(key))
  );
}

export function isFalse(value: unknown): boolean {
  return value === false || (isRecord(value) && Object.values(value).every((inner) => inner === false));
}

export function lower(value: unknown): string {
  return String(value).toLowerCase();
}
