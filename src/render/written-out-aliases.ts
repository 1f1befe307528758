/** Replaces the YAML aliases of a patch with their values, since a field that shares an anchor cannot move to another document. */
import { isMap, isNode, isScalar, isSeq, visit, type Document, type YAMLMap } from 'yaml';
import { readYamlDocuments, scalarsAsWritten } from '../base/yaml-text.ts';
import { usesAnchors } from '../talos/migrate/migrate.ts';

/** Returns the text unchanged if it has no anchor, or is not valid. */
export function withAliasesWrittenOut(text: string): string {
  if (!text.includes('&')) return text;

  const documents = readYamlDocuments(text, { prettyErrors: false, customTags: scalarsAsWritten });
  if (documents.some(({ errors }) => errors.length > 0)) return text;
  if (!documents.some(({ contents }) => contents !== null && usesAnchors(contents))) return text;

  for (const document of documents) writeOutAliases(document);
  return documents.map((document) => document.toString({ lineWidth: 0, directives: false })).join('---\n');
}

function writeOutAliases(document: Document): void {
  const anchored = new Map<string, { clone(): unknown }>();

  visit(document, {
    Alias(_, { source }) {
      const copy = anchored.get(source)?.clone();
      return isNode(copy) ? copy : undefined;
    },
    Value(_, node) {
      if (node.anchor !== undefined) anchored.set(node.anchor, node);
      delete node.anchor;
    },
  });
  visit(document, { Map: (_, map) => inlineMerges(map) });
}

/** A map's own keys win over those of `<<`, and an earlier merged map wins over a later one. */
function inlineMerges(map: YAMLMap): void {
  const merge = map.items.find(({ key }) => isScalar(key) && key.type === 'PLAIN' && key.value === '<<');
  const sources = isSeq(merge?.value) ? merge.value.items : [merge?.value];
  if (merge === undefined || !sources.every((source) => isMap(source))) return;

  map.items = map.items.filter((pair) => pair !== merge);
  for (const source of sources) {
    inlineMerges(source);
    map.items.push(...source.items.filter(({ key }) => !map.has(key)));
  }
}
