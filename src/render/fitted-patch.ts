/**
 * Adapts legacy fields whose Talos 1.14 equivalent depends on the config being patched. Migrating the patch in isolation cannot handle these
 * fields.
 */
import { isMap, parseAllDocuments, stringify } from 'yaml';
import { fieldsOf } from '../base/record.ts';
import type { WriteContext } from '../talos/values/write.ts';
import type { ConfigDocument } from '../talos/values/document.ts';
import { plainObjectOf } from '../talos/values/plain.ts';
import { scalarsAsWritten } from '../base/yaml-text.ts';
import { withAliasesWrittenOut } from './written-out-aliases.ts';

const SCHEDULING = ['allowSchedulingOnControlPlanes', 'allowSchedulingOnMasters'];
const TAINT = 'node-role.kubernetes.io/control-plane';

/** Returns the text unchanged if no field needs adapting. */
export function adaptLegacyFields(
  text: string,
  baseDocuments: readonly ConfigDocument[],
  context: WriteContext,
): string {
  if (!/allowSchedulingOn|install|stableHostname/.test(text)) return text;

  const documents = [...parseAllDocuments(withAliasesWrittenOut(text), { customTags: scalarsAsWritten })];
  const legacy = documents.find(
    (document) => document.errors.length === 0 && isMap(document.contents) && !document.has('kind'),
  );
  if (legacy === undefined) return text;

  const { machine, cluster } = fieldsOf(legacy.toJS());
  // These fields migrate to a taint deletion, which Talos rejects if the taint is absent: on a worker, or with `scheduling: true`.
  const redundantKeys = SCHEDULING.filter(
    (key) => fieldsOf(cluster)[key] === true && lacksTaint(baseDocuments, context),
  ).map((key) => ['cluster', key]);

  // The hostname always comes from the cluster file.
  if (fieldsOf(fieldsOf(machine)['features'])['stableHostname'] === true)
    redundantKeys.push(['machine', 'features', 'stableHostname']);
  const install = installChange(fieldsOf(machine)['install'], baseDocuments);
  if (redundantKeys.length === 0 && install === undefined) return text;

  for (const path of redundantKeys) legacy.deleteIn(path);
  if (install !== undefined) legacy.deleteIn(['machine', 'install']);
  const texts = documents.map((document) => document.toString({ lineWidth: 0, directives: false }));
  return [...texts, ...(install === undefined ? [] : [install])].join('---\n');
}

function lacksTaint(baseDocuments: readonly ConfigDocument[], context: WriteContext): boolean {
  const node = baseDocuments.find(({ documentKind }) => documentKind === 'KubeNodeConfig');
  return node !== undefined && !(TAINT in fieldsOf(fieldsOf(plainObjectOf(node, context))['taints']));
}

/** A new UnattendedInstallConfig needs a disk selector, but a patch to an existing one does not. */
function installChange(install: unknown, baseDocuments: readonly ConfigDocument[]): string | undefined {
  const { image, wipe, ...others } = fieldsOf(install);
  const hasInstallDocument = baseDocuments.some(({ documentKind }) => documentKind === 'UnattendedInstallConfig');
  if (!hasInstallDocument || Object.keys(others).length > 0 || (image ?? wipe) === undefined) return undefined;

  return stringify({
    apiVersion: 'v1alpha1',
    kind: 'UnattendedInstallConfig',
    ...(image !== undefined && { installer: { image } }),
    ...(wipe !== undefined && { provisioning: { wipe } }),
  });
}
