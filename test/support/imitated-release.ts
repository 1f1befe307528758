/** Writes a chart into a cluster in the format of Ichor 0.1.0 and 0.2.0, which applied the objects and wrote Helm's record themselves. */
import { previewChart } from '../../src/addons/helm/commands.ts';
import type { Helm } from '../../src/addons/helm/port.ts';
import { findReleaseObjects } from '../../src/addons/live-addon.ts';
import type { Recipe } from '../../src/addons/recipe.ts';
import { recipeText } from '../../src/addons/recipes.ts';
import { withHelmMarks } from '../../src/kubernetes/addons/claim.ts';
import { KindResolver } from '../../src/kubernetes/addons/kinds.ts';
import { objectKey, referenceOf } from '../../src/kubernetes/addons/manifests.ts';
import { encodeHelmRelease } from '../../src/kubernetes/helm-releases.ts';
import type { KubernetesSession, Manifest } from '../../src/kubernetes/port.ts';
import { kubernetesYaml } from '../../src/kubernetes/yaml.ts';
import { testDigest } from './addon-operator.ts';

export async function writeImitatedRelease(session: KubernetesSession, helm: Helm, recipe: Recipe | undefined) {
  if (recipe?.source.kind !== 'chart') throw new Error('the add-on has no chart');

  const { source, version, name: addon } = recipe;
  const { signal } = new AbortController();
  const kinds = new KindResolver(session.objects);
  const place = { name: source.release, namespace: source.namespace };
  const preview = await previewChart(helm, { ...source, version }, session, signal);
  const found = await findReleaseObjects(kinds, [...preview.crds, ...preview.objects], place.namespace, signal);
  const objects = found.map(({ applied }) => withHelmMarks(applied, place));
  const release = encodeHelmRelease({
    ...place,
    version: 1,
    info: { status: 'deployed', description: 'Install complete' },
    chart: { metadata: { apiVersion: 'v2', name: source.chart, version }, templates: [], values: {} },
    config: source.values,
    manifest: objects
      .flatMap((one) => (one.kind === 'CustomResourceDefinition' ? [] : `---\n${kubernetesYaml(one)}`))
      .join(''),
  });
  const put = async (object: Manifest, marks: Readonly<Record<string, string>>) => {
    const address = await kinds.addressOf(referenceOf(object));
    const metadata = { ...object.metadata, annotations: { ...object.metadata.annotations, ...marks } };
    if (address) await session.objects.apply(address, { ...object, metadata }, { manager: 'ichor', force: true });
  };
  for (const object of [...objects, release]) await put(object, { 'ichor.dev/addon': addon });
  const lines = [...objects, release]
    .map(referenceOf)
    .map((one) => [objectKey(one), [one.apiVersion, one.kind, one.namespace, one.name].filter(Boolean).join(' ')]);
  await put(
    {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: `ichor-inventory-${addon}`, namespace: 'kube-system' },
      data: Object.fromEntries(lines),
    },
    { 'ichor.dev/title': `${recipe.product} ${version}`, 'ichor.dev/digest': testDigest(recipeText(recipe)) },
  );
}
