import { defineRule } from '../../rule.ts';
import { failedPulls, onAnyNode, podsWithFailedPull } from '../../search.ts';
import { thenApply } from '../../remedy.ts';
import { MIRRORS, IMAGES, WORKLOAD_OBJECTS } from '../settings.ts';
import { THE_FILE } from '../../file-terms.ts';

export const imageNotFound = defineRule({
  id: 'image-not-found',
  component: 'images',
  reads: ['symptoms'],
  uses: ['pods'],
  title: 'The registry does not have the image',
  why: 'Its name or tag is wrong, or a mirror lacks it. A mirror whose URL has a path needs `overridePath`, and then `/v2` in that path.',
  settings: [...MIRRORS, ...IMAGES],
  objects: { kinds: WORKLOAD_OBJECTS },
  remedy: `Correct the image or the mirror in ${THE_FILE}, or in the pod's manifest.`,
  texts: { containerd: ['failed to resolve reference …: not found', 'failed to resolve image …: not found'] },
  find: onAnyNode((node, evidence, matches) => {
    const pulls = failedPulls(node, evidence, matches);
    const pods = podsWithFailedPull(node, evidence, matches).map(({ name }) => name);
    const mirror = node.config?.mirrorsWithoutApi?.find(
      ({ registry }) => registry === '*' || pulls.evidence.some((line) => line.includes(`"${registry}/`)),
    );
    if (mirror !== undefined && pulls.evidence.length > 0)
      return {
        ...pulls,
        message: 'A registry mirror has the wrong path',
        evidence: [
          `the mirror ${mirror.url} for ${mirror.registry} has \`overridePath\`, but no \`/v2\` in its URL`,
          ...pulls.evidence,
        ],
        settings: MIRRORS,
        remedy: ['Remove `overridePath` from the mirror, or add `/v2` to its URL', thenApply(), '.'],
      };

    // The machine config names the images of Talos' services and of kube-system, but none of an application.
    if (pulls.isConfined !== true || pods.some((name) => name.startsWith('kube-system/'))) return pulls;

    const named = pods.length > 3 ? `${pods.slice(0, 2).join(', ')} and ${pods.length - 2} more` : pods.join(', ');
    const remedy = `Correct the image of ${named} in the pod's manifest or chart (in Git, if you use GitOps). If its name and tag are right, a mirror may lack it.`;
    return { ...pulls, settings: [], remedy };
  }),
});
