/** Lists the images that a plan's machines will pull from an Image Factory, and the data that their schematics would make public. */
import { isContainer } from '../../../catalog/platforms.ts';
import { publicationsOf, type RequiredImage } from '../../../images/factory/provide-images.ts';
import { requiredInstaller, requiredMedia } from '../../../images/required-images.ts';
import { valueOf } from '../../../observe/facts/observation.ts';
import type { Cluster } from '../../../spec/model.ts';
import type { Consent } from '../consent/consent.ts';
import type { PlanInput } from '../step/draft.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import type { Traits } from '../step/traits.ts';

export function pulledImages(cluster: Cluster, steps: readonly Step[]): readonly RequiredImage[] {
  const nodesPulling = (image: Traits['pulls']): ReadonlySet<string | undefined> =>
    new Set(steps.filter((step) => traitsOf(step).pulls === image).map(({ node }) => node));
  const booting = nodesPulling('boot-medium');
  const installing = nodesPulling('installer');

  return cluster.nodes.flatMap((node) => {
    if (isContainer(node)) return [];
    if (booting.has(node.name)) return [requiredInstaller(cluster, node), requiredMedia(cluster, node)];
    return installing.has(node.name) ? [requiredInstaller(cluster, node)] : [];
  });
}

/** Planning does not query the factory, so these consents are only displayed. They are requested when a schematic is submitted. */
export function publishConsents({ cluster, observation }: PlanInput, steps: readonly Step[]): readonly Consent[] {
  const running = new Set(observation.nodes.map(({ facts }) => valueOf(facts.schematic)));
  const unseen = pulledImages(cluster, steps).filter(({ image }) => !running.has(image.schematicId));

  return publicationsOf(unseen).map(({ host, nodes }) => ({
    action: 'publish',
    subject: host,
    loss: `the schematics of ${nodes.join(', ')} hold addresses or secrets, and become readable at ${host} if it does not have them yet`,
    need: 'override',
  }));
}
