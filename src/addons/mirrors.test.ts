import { describe, expect, test } from 'vitest';
import { loadSound, spoiled } from '../../test/support/cluster-file.ts';
import { addonFiles } from './gitops-files.ts';
import { recipesOf, recipeText } from './recipes.ts';

async function recipeOf(chart: string, keys: string) {
  const text =
    chart === 'cilium'
      ? spoiled(['  vip:', `  cni: { cilium: { ${keys} } }\n  vip:`])
      : `${spoiled()}gitops: { argocd: { ${keys} } }\n`;
  const [recipe] = recipesOf(await loadSound(text));
  if (recipe === undefined) throw new Error('the file has no add-on');

  return recipe;
}

describe.each([
  ['cilium', 'https://helm.cilium.io'],
  ['argo-cd', 'https://argoproj.github.io/argo-helm'],
])('the chart %s', (name, published) => {
  test.each([
    ['repository: "https://charts.lan"', name, 'https://charts.lan'],
    ['repository: "https://charts.lan", chart: copy', 'copy', 'https://charts.lan'],
    ['repository: "oci://registry.lan/charts/"', `oci://registry.lan/charts/${name}`, undefined],
    ['chart: "oci://registry.lan/copy"', 'oci://registry.lan/copy', undefined],
    ['chart: ./copy', './copy', undefined],
  ])('keeps its values and release with `%s`', async (keys, chart, repository) => {
    const usual = await recipeOf(name, '');

    expect((await recipeOf(name, keys)).source).toEqual({ ...usual.source, chart, repository });
  });

  test('has an unchanged recipe text without a mirror, so the digests stored in clusters still match', async () => {
    expect(recipeText(await recipeOf(name, ''))).toContain(
      `"source":{"kind":"chart","chart":"${name}","repository":"${published}","release":`,
    );
  });

  test('is compared by its files and gets no default version, if it is local', async () => {
    const { contents, latest } = await recipeOf(name, 'chart: ./copy');

    expect(contents).toHaveLength(1);
    expect(latest).toBeUndefined();
  });
});

test.each([
  ['chart: "oci://registry.lan/copy", version: "9.0.3"', 'oci://registry.lan/copy --version 9.0.3'],
  ['chart: charts/copy', '../charts/copy'],
])('the exported script installs Argo CD from `%s`', async (keys, words) => {
  const [script] = addonFiles(await recipeOf('argo-cd', keys), (place) => `../${place}`);

  expect(script?.text).toContain(`--install argocd ${words} --namespace`);
});

test.each([
  ['argo-cd', '{}', 'argo-cd-argocd-server'],
  ['my-argocd', '{}', 'my-argocd-server'],
  ['cd', '{ nameOverride: own }', 'cd-own-server'],
  ['cd', '{ fullnameOverride: own }', 'own-server'],
])('the release %s with the values %s has the Service %s, and the same digest', async (name, values, service) => {
  const recipe = await recipeOf('argo-cd', `release: ${name}, values: ${values}`);

  expect(recipe.next).toContain(`service/${service} `);
  expect(addonFiles(recipe, (place) => place)[0]?.text).toContain(`--install ${name} `);
  expect(recipeText(recipe)).toBe(recipeText(await recipeOf('argo-cd', `values: ${values}`)));
});
