/** A fake node that answers with a given config. Offline plans and tests use it. */
import type { ResourceCalls } from '../../talos-api/port.ts';
import type { Resource } from '../../talos-api/resource.ts';
import { machineConfigKind } from '../../talos-api/resources/machine-config.ts';

/** The config is both the active and the stored one. */
export function nodeWith(config: string): Pick<ResourceCalls, 'getResource' | 'listResources'> {
  const { namespace, type } = machineConfigKind;
  const resource = (id: string): Resource => ({
    metadata: {
      namespace,
      type,
      id,
      version: 1n,
      owner: '',
      phase: 'running',
      createdMs: 0,
      updatedMs: 0,
      labels: {},
      annotations: {},
      finalizers: [],
    },
    spec: config,
    specYaml: config,
  });

  return {
    getResource: async ({ id }) => resource(id),
    listResources: async () => ['persistent', 'v1alpha1'].map(resource),
  };
}
