/** Proposes `bootstrap` for an imported cluster, from the repository around the new file and from what a GitOps tool deploys. */
import { documentsOf, resolveInRepository, type GitDocument } from '../../../addons/git/held-chart.ts';
import { readRepositoryCharts } from '../../../addons/git/repository-charts.ts';
import { IchorError } from '../../../base/errors.ts';
import { withoutUndefined, type Fields } from '../../../base/record.ts';
import type { ImportNote } from '../../../spec/import/note.ts';
import { INSTALL_KEYS } from '../../../spec/lint/bootstrap.ts';
import { firstSourcePosition } from '../../../spec/lint/rule.ts';
import { bootstrapCharts } from '../../../spec/bootstrap/roles.ts';
import { mapAt, textAt } from '../../../talos/effective/accessors.ts';
import type { EffectiveKubernetes } from '../../../talos/effective/kubernetes.ts';
import type { RunningAddons } from '../addons/addon-keys.ts';
import type { CheckedFile } from '../report.ts';
import { deployedCharts } from './charts.ts';
import { pathFromHome, type Clone } from './clone.ts';
import { withFluxInstance } from './flux-instance.ts';
import { linksOfCharts, linksOfHelmfiles, type Found, type Links } from './links.ts';
import { findNamespaces, findSecrets, type FoundSecret } from './prerequisites.ts';
import { unreadFiles } from './unread.ts';
import { keySecretsOf } from '../../../addons/git/flux-keys.ts';

export interface ChainInput {
  readonly name: string;
  /** These settings come from a control plane's machine config. */
  readonly kubernetes: EffectiveKubernetes | undefined;
  readonly addons?: RunningAddons;
  readonly readClone?: () => Promise<Clone | undefined>;
}

interface Chain {
  readonly links: Links;
  readonly secrets: readonly FoundSecret[];
  readonly clone: Clone | undefined;
}

const NO_ADDONS: RunningAddons = { installations: [], notes: [] };
const RELEVANT_FILE =
  /fluxcd\.(?:controlplane\.)?io\/|argoproj\.io\/|configMapGenerator|^namespace:|^kind: ['"]?(Secret|ConfigMap|Namespace)/m;

/**
 * Passes `write` the add-ons with the chain, and without the keys that it replaces. If the written file is refused for a helmfile, tries again
 * without that one. What cannot be read becomes a note, and never fails the import.
 */
export async function writeWithChain<Written extends CheckedFile>(
  input: ChainInput,
  write: (addons: RunningAddons) => Promise<Written>,
): Promise<Written> {
  const { kubernetes, addons = NO_ADDONS } = input;
  if (kubernetes === undefined) return write(addons);

  const repository = await readRepository(input, kubernetes);
  const refusals: Refusal[] = [];

  for (;;) {
    const written = await write(await proposeAddons(addons, repository, refusals));

    const refusal = refusedHelmfile(written, repository.clone);
    if (refusal === undefined || refusals.some(({ file }) => file === refusal.file)) return written;
    refusals.push(refusal);
  }
}

/** Describes a helmfile that the check of the written file has refused. */
interface Refusal {
  readonly file: string;
  readonly why: string;
}

/** Holds what the Git repository around the new file says. It is read once for all attempts. */
interface Repository {
  readonly clone: Clone | undefined;
  readonly documents: readonly GitDocument[];
  readonly found: Found;
  readonly keySecrets: ReturnType<typeof keySecretsOf>;
  /** These notes say what could not be read. */
  readonly notes: readonly ImportNote[];
}

async function readRepository(
  { name, addons, readClone }: ChainInput,
  kubernetes: EffectiveKubernetes,
): Promise<Repository> {
  const notes: ImportNote[] = [];
  const clone = await unlessUnreadable('the repository', notes, () => readClone?.());
  const files = clone?.files ?? new Map<string, string>();
  const documents = [...files].flatMap(([file, text]) => (RELEVANT_FILE.test(text) ? documentsOf(file, text) : []));
  const charts = await unlessUnreadable('the repository', notes, () => readRepositoryCharts(files));

  const inGit = deployedCharts(charts?.documents ?? [], files);
  const found = { kubernetes, addons, inGit, near: `${clone?.home ?? ''}/${name}` };

  return { clone, documents, found, keySecrets: charts === undefined ? [] : keySecretsOf(charts), notes };
}

/** Returns the add-ons with the proposed chain and all notes. Without CRDs or releases to propose, only notes are added. */
async function proposeAddons(
  addons: RunningAddons,
  repository: Repository,
  refusals: readonly Refusal[],
): Promise<RunningAddons> {
  const { clone, documents, found, keySecrets } = repository;
  const refused = refusals.map(({ file }) => file);
  const notes = [...repository.notes, ...refusals.map(refusalNote)];

  // The helmfiles come first. The deployed charts are used if those give no result.
  const onLost = (why: string): void => void notes.push(lostNote('the helmfile', why));
  const fromHelmfiles = await unlessUnreadable(
    'the helmfile',
    notes,
    () => clone && linksOfHelmfiles(clone, found, refused, onLost),
  );
  const links = withFluxInstance(fromHelmfiles ?? linksOfCharts(found), found, documents, notes);

  if (links.crds.length + links.releases.length === 0) {
    const lacksCni = found.kubernetes.cni.kind === 'none';
    const unread = lacksCni ? unreadNotes({ links, clone, secrets: [] }, refused) : [];

    return { ...addons, notes: [...addons.notes, ...notes, ...unread] };
  }

  const chain = { links, clone, secrets: findSecrets(documents, links.charts, found.near, keySecrets) };
  const proposed = withChain(addons, chain, found, documents);

  return { ...proposed, notes: [...proposed.notes, ...notes, ...unreadNotes(chain, refused)] };
}

function refusalNote({ file, why }: Refusal): ImportNote {
  const reason = `${why}. List what a new cluster needs from it under \`bootstrap\``;
  return { kind: 'lost', place: 'bootstrap', what: `the helmfile ${file}`, reason };
}

function withChain(
  before: RunningAddons,
  chain: Chain,
  found: Found,
  documents: readonly GitDocument[],
): RunningAddons {
  const gitops = gitOpsKeys(chain, found);
  return {
    ...before,
    ...(chain.links.roles.includes('cni') && { cni: undefined }),
    gitops,
    bootstrap: bootstrapKeys(chain, documents),
    notes: [...before.notes.filter((note) => !isOutdated(note, chain)), ...chainNotes(chain, gitops)],
  };
}

/** Returns the first helmfile at which `ichor check` finds an error, by its path in the repository. */
function refusedHelmfile({ cluster, findings }: CheckedFile, clone: Clone | undefined): Refusal | undefined {
  if (cluster === undefined || clone === undefined) return undefined;

  const refusals = findings.flatMap(({ rule, where, message }) => {
    const item = bootstrapCharts(cluster).find(({ path }) => {
      const own = firstSourcePosition(cluster, path);
      return rule === 'bootstrap-item' && own?.line === where?.line && own?.column === where?.column;
    });
    const file = item?.helmfile === undefined ? undefined : resolveInRepository(clone.home, item.helmfile);
    return file === undefined ? [] : { file, why: message };
  });

  return refusals[0];
}

function unreadNotes({ links, secrets, clone }: Chain, refused: readonly string[]): readonly ImportNote[] {
  const used = [...links.files, ...refused, ...[...secrets, ...links.charts].map(({ file }) => file)];
  const unread = clone === undefined ? [] : unreadFiles(clone, used);
  if (unread.length === 0) return [];
  const reason = 'add the Secrets, CRDs and releases that these apply to `bootstrap`';
  return [{ kind: 'check', place: 'bootstrap', what: `not read: ${unread.join(', ')}`, reason }];
}

async function unlessUnreadable<T>(what: string, notes: ImportNote[], read: () => T): Promise<Awaited<T> | undefined> {
  try {
    return await read();
  } catch (reason) {
    if (!(reason instanceof IchorError)) throw reason;
    notes.push(lostNote(what, reason.message));
    return undefined;
  }
}

function lostNote(what: string, why: string): ImportNote {
  return {
    kind: 'lost',
    place: 'bootstrap',
    what,
    reason: `${why}. List what a new cluster needs under \`bootstrap\``,
  };
}

function bootstrapKeys({ links, secrets, clone }: Chain, documents: readonly GitDocument[]): Fields {
  const files = new Map(secrets.map(({ file, namespace }) => [clone && pathFromHome(clone, file), namespace]));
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
  const held = inGit.find((chart) => links.charts.includes(chart) || links.crds.includes(chart.name));
  const tool = Object.keys(addons?.gitops ?? {})[0] ?? installedTool(links) ?? held?.tool;
  if (tool === undefined) return undefined;

  const replaced = [
    ...(installedTool(links) === undefined ? [] : INSTALL_KEYS),
    ...(isSelfContained(chain) ? ['repo', 'revision', 'credentials'] : []),
    ...(isSelfContained(chain) && secrets.some(({ name }) => name === 'sops-age') ? ['ageKey'] : []),
  ];
  const kept = Object.entries(mapAt(addons?.gitops, tool)).filter(([key]) => !replaced.includes(key));

  // The path tells this cluster's charts from those of another cluster.
  const path = textAt(fluxInstanceSync(links), 'path');
  const checkout = held && clone && pathFromHome(clone, '');

  return {
    [tool]: { ...withoutUndefined({ checkout, path }), ...Object.fromEntries(kept) },
  };
}

function installedTool({ roles }: Links): string | undefined {
  return roles.find((role) => role === 'flux' || role === 'argocd');
}

/** Returns the repository that the chart flux-instance syncs. */
function fluxInstanceSync({ charts }: Links): Fields | undefined {
  return charts.map(({ source }) => mapAt(source.values, 'instance', 'sync')).find((sync) => 'url' in sync);
}

/** Returns true if the clone alone starts the sync: it has the repository's address, and its login. */
function isSelfContained(chain: Chain): boolean {
  const { links } = chain;
  return (
    fluxInstanceSync(links) !== undefined && !missingPullSecret(chain) && links.charts.every(({ file }) => file !== '')
  );
}

function missingPullSecret({ links, secrets }: Chain): string | undefined {
  const pullSecret = textAt(fluxInstanceSync(links), 'pullSecret') || undefined;
  return secrets.some(({ name }) => name === pullSecret) ? undefined : pullSecret;
}

/** Returns true for a note about keys that the chain has replaced. */
function isOutdated({ place, what }: ImportNote, chain: Chain): boolean {
  if (place === 'network.cni') return chain.links.roles.includes('cni');
  return place === 'gitops' && (isSelfContained(chain) || (what === 'Flux' && installedTool(chain.links) === 'flux'));
}

function chainNotes(chain: Chain, gitops: Fields | undefined): readonly ImportNote[] {
  const { links, clone } = chain;
  const notes: ImportNote[] = [];
  const note = (kind: ImportNote['kind'], what: string, reason: string): void =>
    void notes.push({ kind, place: 'bootstrap', what, reason });
  note(
    'check',
    'a proposed chain',
    'a new cluster gets these items first. The import has checked them with mocks. `ichor rebuild --dry-run` renders the real charts',
  );

  if (clone === undefined && links.releases.length > 0)
    note(
      'check',
      'the cluster file is not in a Git repository',
      'an import into your clone also finds helmfiles and SOPS Secrets',
    );

  const pullSecret = missingPullSecret(chain);
  // Without a checkout, the check of the chain does not see the values that the cluster has shown.
  if (pullSecret !== undefined && textAt(gitops, 'flux', 'checkout') === undefined)
    note(
      'lost',
      `the Secret ${pullSecret}`,
      'Flux uses it to fetch. List it under `bootstrap.secrets` or `keep.secrets`',
    );

  // The check of the chain reports this for a tool that a release brings.
  for (const [tool, keys] of Object.entries(gitops ?? {}))
    if (
      installedTool(links) === undefined &&
      fluxInstanceSync(links) === undefined &&
      textAt(keys, 'repo') === undefined
    )
      note(
        'lost',
        'the first sync',
        `set \`repo\`, \`path\` and \`credentials\` under \`gitops.${tool}\`, unless a release starts it`,
      );

  return notes;
}
