/**
 * YAML as Kubernetes, Helm and Flux parse it: `0400` is octal, and `yes` and `on` are true. Under YAML 1.2 a chart's `defaultMode: 0400` would
 * set different permissions.
 */
import { stringify, type Document } from 'yaml';
import { readYamlDocuments, withGoAliasKeys, KUBERNETES_YAML } from '../base/yaml-text.ts';

export function kubernetesDocuments(text: string): readonly Document.Parsed[] {
  return readYamlDocuments(withGoAliasKeys(text), KUBERNETES_YAML);
}

/** Quotes strings that YAML 1.1 would parse as another type. */
export function kubernetesYaml(value: unknown): string {
  return stringify(value, { compat: 'yaml-1.1', lineWidth: 0, aliasDuplicateObjects: false });
}
