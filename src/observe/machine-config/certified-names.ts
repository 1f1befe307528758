/** The names by which clients can reach a node, according to its config: the certificate names, the endpoint and the VIPs. */
import { configValues, documentName } from '../../talos/config-values.ts';
import { type ConfigLeaf, leavesOfDocument } from '../../talos/settings/shown.ts';
import { fieldsBelow, settingAt } from '../../talos/settings/setting.ts';
import { VIP_DOCUMENT, VIP_ADDRESS } from '../../talos/settings/rows/network.ts';
import { ENDPOINT, CERTIFICATE_NAMES } from '../../talos/settings/rows/control-plane.ts';

export function certifiedNames(config: string): ReadonlySet<string> {
  const leaves = (configValues(config) ?? []).flatMap((document) => leavesOfDocument(documentName(document), document));

  return new Set(leaves.flatMap(namesInLeaf));
}

function namesInLeaf({ document, keys, text }: ConfigLeaf): readonly string[] {
  const setting = settingAt(document, keys);
  if (CERTIFICATE_NAMES.is(setting) || VIP_ADDRESS.is(setting) || fieldsBelow(VIP_DOCUMENT, 'name').is(setting))
    return [text];

  return ENDPOINT.is(setting) && URL.canParse(text) ? [new URL(text).hostname.replaceAll(/[[\]]/g, '')] : [];
}
