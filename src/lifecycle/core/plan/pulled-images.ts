/** The images that a plan has machines pull from an Image Factory, and what their schematics would make public. */
import { isContainer } from '../../../catalog/platforms.ts';
import { publicationsOf, type RequiredImage } from '../../../images/factory/provide-images.ts';
import { requiredInstaller, requiredMedia } from '../../../images/required-images.ts';
import { valueOf } from '../../../observe/facts/observation.ts';
import type { Cluster } from '../../../spec/model.ts';
import type { Consent } from '../consent/consent.ts';
import type { PlanInput } from '../step/draft.ts';
import type { Step } from '../step/step.ts';

/** Step kinds that attach the node's boot medium to a VM. */
const BOOTING: ReadonlySet<string> = new Set(['create-vm', 'replace-system-disk']);
/** Step kinds that cause a machine to pull its installer. */
const PULLING: ReadonlySet<string> = new Set([...BOOTING, 'start-vm', 'apply-config', 'upgrade']);

export function pulledImages(
  cluster: Cluster,
  steps: readonly Pick<Step, 'kind' | 'node'>[],
): readonly RequiredImage[] {
  const pulling = steps.filter(({ kind }) => PULLING.has(kind));
  return cluster.nodes.flatMap((node) => {
    const own = pulling.filter((step) => step.node === node.name);
    if (isContainer(node) || own.length === 0) return [];
    return [
      requiredInstaller(cluster, node),
      ...(own.some(({ kind }) => BOOTING.has(kind)) ? [requiredMedia(cluster, node)] : []),
    ];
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
