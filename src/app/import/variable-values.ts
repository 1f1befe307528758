/** Finds the values that variables have filled in a cluster that Ichor has run before, so that a new import makes them variables again. */
import { IchorError } from '../../base/errors.ts';
import { digestOfBundle } from '../../observe/machine-config/digest.ts';
import { variablesInValues } from '../../observe/observer/retired-variables.ts';
import { valuesOfPatch } from '../../spec/import/patch-values.ts';
import { visibilityOf } from '../../talos/settings/table.ts';
import { accessBundleOf, withKubernetes, type ClusterAccess } from './cluster-access.ts';
import type { RunningNode } from './read-node.ts';

/** Empty if no API server answers, since only the cluster has the record. Settings that are not public are encrypted anyway. */
export async function readVariableValues(
  access: ClusterAccess,
  nodes: readonly RunningNode[],
): Promise<readonly string[]> {
  const values = nodes.flatMap(({ config }) => config.documents).flatMap(({ value }) => valuesOfPatch(value));
  const publicValues = values.filter(({ setting }) => visibilityOf(setting) === 'public');
  const texts = new Set([...publicValues.map(({ text }) => text), ...values.flatMap(({ keys }) => keys)]);

  for (const { config } of nodes.filter((node) => node.config.role === 'controlplane')) {
    try {
      const digest = digestOfBundle(accessBundleOf(config));
      return await withKubernetes(access, config, ({ objects }) =>
        variablesInValues([...texts], objects, digest, access.signal),
      );
    } catch (failure) {
      if (!(failure instanceof IchorError) || access.signal.aborted) throw failure;
    }
  }

  return [];
}
