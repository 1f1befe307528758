/** Proposes `bootstrap` for an imported cluster, from the repository around the new file and from what a GitOps tool deploys. */
import { documentsOf, type GitDocument } from '../../../addons/git/held-chart.ts';
import { IchorError } from '../../../base/errors.ts';
import { optional, type Fields } from '../../../base/record.ts';
import type { ImportNote } from '../../../spec/import/note.ts';
import { INSTALL_KEYS } from '../../../spec/lint/bootstrap.ts';
import { mapAt, textAt } from '../../../talos/effective/accessors.ts';
import type { EffectiveKubernetes } from '../../../talos/effective/kubernetes.ts';
import type { RunningAddons } from '../addons/addon-keys.ts';
import { deployedCharts } from './charts.ts';
import { pathFromHome, type Clone } from './clone.ts';
import { linksOfCharts, linksOfHelmfiles, type Found, type Links } from './links.ts';
import { findNamespaces, findSecrets, type ChainSecrets } from './prerequisites.ts';

export interface ChainInput {
  readonly name: string;
  /** Of a control plane's machine config. */
  readonly kubernetes: EffectiveKubernetes | undefined;
  readonly addons?: RunningAddons | undefined;
  readonly readClone?: (() => Promise<Clone | undefined>) | undefined;
}

interface Chain {
  readonly links: Links;
  readonly secrets: ChainSecrets;
  readonly clone: Clone | undefined;
}

const NO_ADDONS: RunningAddons = { installations: [], notes: [] };
const RELEVANT_FILE =
  /fluxcd\.io\/|argoproj\.io\/|configMapGenerator|^namespace:|^kind: ['"]?(Secret|ConfigMap|Namespace)/m;

/** Returns the add-ons with the chain, and without the keys that it replaces. What cannot be read becomes a note, and never fails the import. */
export async function withProposedChain({ name, kubernetes, addons, readClone }: ChainInput): Promise<RunningAddons> {
  const before = addons ?? NO_ADDONS;
  if (kubernetes === undefined) return before;
  const notes: ImportNote[] = [];
  const clone = await unlessUnreadable('the repository', notes, () => readClone?.());
  const files = clone?.files ?? new Map<string, string>();
  const documents = [...files].flatMap(([file, text]) => (RELEVANT_FILE.test(text) ? documentsOf(file, text) : []));
  const found: Found = {
    kubernetes,
    addons,
    inGit: deployedCharts(documents, files),
    near: `${clone?.home ?? ''}/${name}`,
  };
  const links =
    (await unlessUnreadable('the helmfile', notes, () => clone && linksOfHelmfiles(clone, found))) ??
    linksOfCharts(found);
  if (links.crds.length + links.releases.length === 0) return { ...before, notes: [...before.notes, ...notes] };

  const chain = { links, clone, secrets: findSecrets(documents, links.charts, found.near) };
  const gitops = gitOpsKeys(chain, found);
  return {
    ...before,
    ...(links.roles.includes('cni') && { cni: undefined }),
    gitops,
    bootstrap: bootstrapKeys(chain, documents),
    notes: [...before.notes.filter((note) => !isOutdated(note, chain)), ...notes, ...chainNotes(chain, gitops)],
  };
}

async function unlessUnreadable<T>(what: string, notes: ImportNote[], read: () => T): Promise<Awaited<T> | undefined> {
  try {
    return await read();
  } catch (reason) {
    if (!(reason instanceof IchorError)) throw reason;
    notes.push({
      kind: 'lost',
      place: 'bootstrap',
      what,
      reason: `${reason.message}. List what a new cluster needs under \`bootstrap\``,
    });
    return undefined;
  }
}

function bootstrapKeys({ links, secrets, clone }: Chain, documents: readonly GitDocument[]): Fields {
  const files = new Map(secrets.found.map(({ file, namespace }) => [clone && pathFromHome(clone, file), namespace]));
  const lists = {
    namespaces: findNamespaces(documents, links.namespaces),
    secrets: [...files].map(([file, namespace]) => (namespace === undefined ? file : { file, namespace })),
    crds: links.crds,
    releases: links.releases,
  };
  return Object.fromEntries(Object.entries(lists).filter(([, items]) => items.length > 0));
}

function gitOpsKeys(chain: Chain, { addons, inGit }: Found): Fields | undefined {
  const { links, secrets, clone } = chain;
  const held = inGit.find((one) => links.charts.includes(one) || links.crds.includes(one.name));
  const tool = Object.keys(addons?.gitops ?? {})[0] ?? toolOf(links) ?? held?.tool;
  if (tool === undefined) return undefined;
  const replaced = [
    ...(toolOf(links) === undefined ? [] : INSTALL_KEYS),
    ...(isSelfContained(chain) ? ['repo', 'revision', 'credentials'] : []),
    ...(isSelfContained(chain) && secrets.found.some(({ name }) => name === 'sops-age') ? ['ageKey'] : []),
  ];
  const kept = Object.entries(mapAt(addons?.gitops, tool)).filter(([key]) => !replaced.includes(key));
  // The path tells this cluster's charts from those of another cluster.
  const path = optional('path', textAt(syncOf(links), 'path'));
  return {
    [tool]: { ...optional('checkout', held && clone && pathFromHome(clone, '')), ...path, ...Object.fromEntries(kept) },
  };
}

function toolOf({ roles }: Links): string | undefined {
  return roles.find((role) => role === 'flux' || role === 'argocd');
}

/** The repository that the chart flux-instance syncs. */
function syncOf({ charts }: Links): Fields | undefined {
  return charts.map(({ source }) => mapAt(source.values, 'instance', 'sync')).find((sync) => 'url' in sync);
}

/** True if the clone alone starts the sync: it has the repository's address, and every Secret. */
function isSelfContained({ links, secrets }: Chain): boolean {
  return syncOf(links) !== undefined && secrets.missing.length === 0 && links.charts.every(({ file }) => file !== '');
}

/** True for a note about keys that the chain has replaced. */
function isOutdated({ place, what }: ImportNote, chain: Chain): boolean {
  if (place === 'network.cni') return chain.links.roles.includes('cni');
  return place === 'gitops' && (isSelfContained(chain) || (what === 'Flux' && toolOf(chain.links) === 'flux'));
}

function chainNotes({ links, secrets, clone }: Chain, gitops: Fields | undefined): readonly ImportNote[] {
  const notes: ImportNote[] = [];
  const note = (kind: ImportNote['kind'], what: string, reason: string): void =>
    void notes.push({ kind, place: 'bootstrap', what, reason });
  note(
    'check',
    'a proposed chain',
    'a new cluster gets these items first. Add what your own scripts apply besides; `ichor rebuild --dry-run` renders the chain',
  );
  if (clone === undefined && links.releases.length > 0)
    note(
      'check',
      'no Git repository around the cluster file',
      'an import into your clone also finds helmfiles and SOPS Secrets',
    );
  for (const name of secrets.missing)
    note(
      'lost',
      `the Secret ${name}`,
      'the chain needs it, and no single SOPS file has it; list it under `bootstrap.secrets` or `keep.secrets`',
    );
  for (const [tool, keys] of Object.entries(gitops ?? {}))
    if (syncOf(links) === undefined && textAt(keys, 'repo') === undefined)
      note(
        'lost',
        'the first sync',
        `set \`repo\`, \`path\` and \`credentials\` under \`gitops.${tool}\`, unless a release starts it`,
      );
  return notes;
}
