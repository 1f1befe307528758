/** The Kubernetes version that the control planes run. */
import { imageVersion } from '../../catalog/kubernetes-upgrade.ts';
import { compareVersions } from '../../catalog/version.ts';
import { STATIC_POD_COMPONENTS } from '../../observe/facts/kubernetes-components.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { controlPlanes } from '../../spec/model.ts';
import type { PlanInput } from '../core/step/draft.ts';

/** The version for a joining node if the control planes are behind the file. The node is later upgraded with them. */
export function joiningVersion(input: Pick<PlanInput, 'cluster' | 'observation'>): string | undefined {
  const runs = lowestControlPlane(input);
  return runs !== undefined && compareVersions(runs, input.cluster.kubernetes) < 0 ? runs : undefined;
}

/** The lowest version among the control planes' running static pods. */
export function lowestControlPlane({
  cluster,
  observation,
}: Pick<PlanInput, 'cluster' | 'observation'>): string | undefined {
  const versions = controlPlanes(cluster).flatMap(({ name }) => {
    const facts = nodeIn(observation, name)?.facts;
    const components = facts === undefined ? undefined : valueOf(facts.kubernetesParts);
    return (components ?? [])
      .filter((component) => STATIC_POD_COMPONENTS.some((own) => own === component.name))
      .flatMap(({ runningImage = '' }) => imageVersion(runningImage) ?? []);
  });
  return versions.toSorted(compareVersions)[0];
}
