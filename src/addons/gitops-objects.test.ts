/** Validates Ichor's Application against Argo CD's schema. The Flux objects are validated in test/real/kubernetes/kinds.ts. */
import { expect, test } from 'vitest';
import { loadSound, SOUND } from '../../test/support/cluster-file.ts';
import type { Manifest } from '../kubernetes/port.ts';
import { recipesOf } from './recipes.ts';

const PACKAGE = '@kubernetes-models/argo-cd';

/** Throws if the object does not match the schema. */
async function validate(object: Manifest): Promise<void> {
  const kinds: Readonly<Record<string, new (data: Manifest) => { validate(): void }>> = await import(
    `${PACKAGE}/${object.apiVersion}`
  );
  const Model = kinds[object.kind];
  if (Model === undefined) throw new Error(`Argo CD has no ${object.kind}`);
  new Model(object).validate();
}

test("the generated Application matches Argo CD's schema", async () => {
  const argocd = 'repo: https://git.example/home/ops, path: clusters/home, revision: v1, labels: { tier: home }';
  const [recipe] = recipesOf(await loadSound(`${SOUND}gitops: { argocd: { ${argocd} } }\n`));
  const own = (recipe?.objects ?? []).filter(({ apiVersion }) => apiVersion.includes('.io/'));

  expect(own.map(({ kind }) => kind)).toEqual(['Application']);
  for (const object of own) {
    await validate(object);
    await expect(validate({ ...object, spec: { interval: 5 } })).rejects.toThrow();
  }
});

test("Argo CD gets the Git server's host key, and recurses into folders only on request", async () => {
  const recipeOf = async (more: string) =>
    recipesOf(await loadSound(`${SOUND}gitops: { argocd: { repo: "git@git.lan:ops", ${more} } }\n`))[0];
  const plain = await recipeOf('credentials: { knownHosts: "git.lan ssh-ed25519 AAAA" }');
  const deep = await recipeOf('recurse: true');

  expect(plain?.source).toHaveProperty('values.configs.ssh.extraHosts', 'git.lan ssh-ed25519 AAAA');
  expect(plain?.objects.at(-1)).not.toHaveProperty('spec.source.directory');
  expect(deep?.objects.at(-1)).toHaveProperty('spec.source.directory', { recurse: true });
});
