/** Detects settings that a config has as v1alpha1 fields although Talos 1.12 and later have documents for them. */
import { fieldsOf, textField } from '../base/record.ts';
import { disablesDefaultDhcp } from '../talos/effective/entries.ts';
import { valueAt } from '../talos/effective/accessors.ts';

/** Settings that Talos 1.12 and later accept either as fields or as documents. Other tools still write the fields. */
export type LegacyField = 'interfaces' | 'nameservers' | 'time';

/**
 * `documents` is a whole config as plain data. `interfaces` is reported only if there are no link documents, because the two formats cannot be
 * mixed.
 */
export function legacyFieldsIn(documents: readonly unknown[]): readonly LegacyField[] {
  const machine = documents.map(fieldsOf).find(({ kind }) => kind === undefined)?.['machine'];
  const has = (...path: readonly string[]): boolean => {
    const list = valueAt(machine, ...path);
    return Array.isArray(list) && list.length > 0;
  };
  const hasLinkDocuments = documents.some((document) => isLinkKind(textField(fieldsOf(document), 'kind') ?? ''));

  return [
    ...(has('network', 'interfaces') && !hasLinkDocuments ? (['interfaces'] as const) : []),
    ...(has('network', 'nameservers') || has('network', 'searchDomains') ? (['nameservers'] as const) : []),
    ...(has('time', 'servers') ? (['time'] as const) : []),
  ];
}

/** True for the document kinds that replace `machine.network.interfaces`. */
export function isLinkKind(kind: string): boolean {
  return disablesDefaultDhcp(kind) || /^LinkAlias|VIPConfig$/.test(kind);
}
