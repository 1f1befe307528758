/** Tries before a wipe whether the new cluster's GitOps tool will get into its repository. Only a definite answer stops the wipe. */
import type { Recipe } from '../../addons/recipe.ts';
import { recipesOf } from '../../addons/recipes.ts';
import type { AddonSources } from '../../addons/sources.ts';
import { messageOf } from '../../base/errors.ts';
import type { Observation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { repositoryToRead } from '../../spec/gitops.ts';
import { addonState } from './addon-state.ts';
import type { ChainDeps } from './chain-sources.ts';
import { isLoginRefusal } from '../../kubernetes/addons/fetch-failure.ts';

const LOGIN_HINT =
  'Correct `repo` or `credentials` under `gitops`, or give those credentials access on the Git server.';

export async function readLoginFindings(
  { cluster, tools }: ChainDeps,
  old: Observation,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  const recipe = recipesOf(cluster).find(({ name }) => name === 'gitops');
  const sources = tools.addons?.sources;
  if (recipe === undefined || sources === undefined) return [];

  const unread = await findUnreadSecret(recipe, sources);
  signal.throwIfAborted();
  if (unread !== undefined) {
    const { secrets = [], referencedSecrets = [] } = cluster.bootstrap ?? {};
    const mayBeSupplied = cluster.keep !== undefined || secrets.length + referencedSecrets.length > 0;
    return [mayBeSupplied ? unchecked(unread) : fails(unread, 'Make that secret available on this computer.')];
  }

  const repository = repositoryToRead(cluster);
  const login = repository?.credentials?.password ?? repository?.credentials?.sshKey;

  // A chain may bring the login in a Secret of its own.
  if (repository?.repo === undefined || (login === undefined && cluster.bootstrap !== undefined)) return [];
  if (login?.isEphemeral === true) return [unchecked('its reference is ephemeral, and a trial could use it up')];

  const why = await sources.tryRepository?.(repository, signal).then(() => undefined, messageOf);
  signal.throwIfAborted();
  if (why === undefined) return [];

  // Argo CD also takes ranges and short commits, and a chain's own root may follow another branch.
  if (why.includes("couldn't find remote ref"))
    return recipe.product === 'flux' && !recipe.onlySyncs
      ? [fails(why, 'Push the branch, or correct `revision`.')]
      : [];

  // Without a login in the file, Helm values or a kept Secret may have one.
  const refusal = login && (isLoginRefusal(why) ? why : refusalInCluster(old));
  return [refusal === undefined ? unchecked(why) : fails(refusal, LOGIN_HINT)];
}

/** A running cluster keeps a value that this computer cannot read. A new one has none. */
async function findUnreadSecret({ secrets = [] }: Recipe, sources: AddonSources): Promise<string | undefined> {
  for (const { name, references } of secrets)
    for (const [key, reference] of Object.entries(references)) {
      const why = reference.isEphemeral ? undefined : await sources.secret(reference).then(() => undefined, messageOf);
      if (why !== undefined) return `\`${key}\` of the Secret ${name} cannot be read: ${why}`;
    }
  return undefined;
}

/** The refusal that the running GitOps tool reports. It counts only if the tool uses the file's repository and login. */
function refusalInCluster(old: Observation): string | undefined {
  const { installed } = addonState('gitops', old);
  if (installed?.digest === undefined || installed.size === 0 || installed.missing.length > 0) return undefined;
  const { preview, extraChanges, edits, notCompared, foreignSecrets, unsynced } = installed;
  const differs = (preview ?? extraChanges ?? edits ?? notCompared ?? foreignSecrets) !== undefined;
  return differs ? undefined : unsynced?.find((line) => /^GitRepository |list refs/.test(line) && isLoginRefusal(line));
}

function fails(why: string, hint: string): Finding {
  const message = `the new cluster could not sync from Git: ${why}`;
  return { ...byRule('rebuild-source-fails'), addon: 'gitops', certain: 'always', message, hint };
}

function unchecked(why: string): Finding {
  return {
    ...byRule('rebuild-source-unchecked'),
    addon: 'gitops',
    message: `the new cluster's access to Git could not be checked: ${why}`,
    hint: 'Make sure that `repo` and `credentials` under `gitops` are valid before you rebuild.',
  };
}
