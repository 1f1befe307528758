/** Decides which items of the bootstrap chain belong to Git. Ichor neither installs, updates nor repairs those. */
import { readFirstSync, type FirstSync } from '../../kubernetes/addons/first-sync.ts';
import { readInventory } from '../../kubernetes/addons/inventory.ts';
import type { ObjectServer } from '../../kubernetes/port.ts';
import type { Recipe } from '../recipe.ts';
import { isChainAddon } from './recipes.ts';

export interface ChainOwnership {
  /** Absent without a chain, or without a GitOps tool. */
  readonly sync?: FirstSync;
  readonly leftToGit: readonly string[];
}

/** `installed` names the add-ons that have an inventory. */
export async function readChainOwnership(
  server: ObjectServer,
  recipes: readonly Recipe[],
  installed: readonly string[],
  signal: AbortSignal,
): Promise<ChainOwnership> {
  const gitops = recipes.find(({ name }) => name === 'gitops');
  const dropped = installed.filter((name) => isChainAddon(name) && !recipes.some((recipe) => recipe.name === name));
  if (gitops === undefined || (gitops.follows === undefined && dropped.length === 0)) return { leftToGit: [] };

  const sync = await readFirstSync(server, signal);
  if (!sync.hasSynced) return { sync, leftToGit: [] };

  const items = recipes.filter(({ item }) => item !== undefined);
  // In a cluster that somebody else has bootstrapped, a missing item cannot be told from one that Git has removed.
  if (![...items, gitops].some(({ name }) => installed.includes(name)))
    return { sync, leftToGit: [...items, ...(gitops.onlySyncs ? [gitops] : [])].map(({ name }) => name) };

  const leftToGit = [...dropped];
  for (const { name, item } of items) {
    // The tool installs what is in Git, and its sync shows that the CNI and the tool itself run.
    const isSupplied = item?.inGit !== undefined || ['cni', 'flux', 'argocd'].includes(item?.role ?? '');
    if (isSupplied || (await readInventory(server, name, { signal }))?.digest !== undefined) leftToGit.push(name);
  }

  return { sync, leftToGit };
}
