/**
 * Talos 1.14 accepts some settings as either fields or documents. A patch's form depends on its other contents, so editing one line can change
 * the form of the rest. A node is compared in the forms that it already has; otherwise an unchanged `machine.env` would cost a reboot.
 */
import { fieldsOf, textField } from '../../base/record.ts';
import type { FormChoice } from '../../render/older-patch.ts';
import { configValues } from '../../talos/config-values.ts';

/** Detects which document kinds of Talos 1.14 the config uses. Undefined for an older format. */
export function formsIn(running: string): FormChoice | undefined {
  const documents = (configValues(running) ?? []).map(fieldsOf);
  const present = new Set(documents.map((document) => textField(document, 'kind')));
  if (!present.has('KubeClusterConfig')) return undefined;

  const fields = documents.find((document) => document['kind'] === undefined);
  return ({ path, kinds }) => {
    if (path.split('.').reduce<unknown>((value, key) => fieldsOf(value)[key], fields) !== undefined) return false;
    return kinds.some((kind) => present.has(kind)) ? true : undefined;
  };
}
