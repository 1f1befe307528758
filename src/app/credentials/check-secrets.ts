/** Implements `ichor secrets check`, and says what it has searched. */
import { basename, dirname, relative, resolve } from 'node:path';
import { once } from '../../base/once.ts';
import { wallClock } from '../../base/system.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { checkBundle } from '../../secrets/bundle-check.ts';
import { loadRequiredBundle } from '../../secrets/bundle-file.ts';
import { renderBundle } from '../../secrets/bundle.ts';
import { knownSecretsIn, type KnownSecret } from '../../secrets/known-secrets.ts';
import { checkPlaintextSecrets, type TrackedFile } from '../../secrets/plaintext.ts';
import { recipientFindings, type KeyedFile } from '../../secrets/recipient-check.ts';
import type { SecretResolverOptions } from '../../secrets/reference.ts';
import { keysOfFile } from '../../secrets/sops/key-names.ts';
import { createSystemSources } from '../../secrets/system-sources.ts';
import type { Finding } from '../../spec/finding.ts';
import { BUNDLE_KIND } from '../../spec/other-file.ts';
import { encryptableFilesOf } from '../../spec/secret-sources.ts';
import type { Host } from '../environment/host.ts';
import { readAs } from '../project/other-files.ts';
import { findRepositoryRoot, realPathOf } from '../project/repository.ts';
import { acceptedPaths, isGuess } from './accepted-paths.ts';
import { gatherSecrets } from './gather-secrets.ts';
import { searchHistory, type SearchedHistory } from './history-search.ts';
import { clustersAmong, filesAround, sopsFilesAmong } from './surroundings.ts';
import { readTrackedFiles, type TrackedCount } from './tracked-files.ts';
import type { Cluster } from '../../spec/model.ts';

export interface SecretsCheck {
  /** A bundle, or a `.sops.yaml`. */
  readonly file: string | undefined;
  /** The files of Git's index to read. */
  readonly scope: 'staged' | 'all' | undefined;
}

export interface Searched {
  readonly files?: TrackedCount;
  /** The files whose guesses `.gitattributes` has silenced. */
  readonly accepted?: readonly string[];
  /** The number of SOPS files whose recipients were read, to compare them with their rules. */
  readonly encrypted: number;
  readonly history?: SearchedHistory;
  /** The files and references whose secrets are unknown here, and so were not searched for. */
  readonly unread: readonly string[];
}

interface CheckResult {
  readonly findings: readonly Finding[];
  readonly searched: Searched;
}

/** Checks the bundle, Git's index, the recipients of SOPS files and Git's history, as far as `check` asks for each. */
export async function checkSecrets(host: Host, check: SecretsCheck): Promise<CheckResult> {
  const { file, scope } = check;
  const sources = createSystemSources({ ...host, folder: host.cwd });
  const bundle = file === undefined || isRulesFile(file) ? undefined : await checkBundleFile(host, file, sources);
  const index = scope && (await checkIndex(host, scope));

  const surroundings = createSurroundings(host, check);
  const searchesHistory = bundle !== undefined || scope === 'all';
  const { clusters, unread } = searchesHistory ? await checkedClusters(surroundings) : NO_CLUSTERS;
  const encrypted = await encryptedFilesByPath(surroundings, clusters, index);

  const known = bundle?.secrets ?? [];
  const gatherChecked = once(() =>
    gatherSecrets(host, sources, { clusters, files: scope === 'all' ? [...encrypted.keys()] : [], known }),
  );
  const accepted = await acceptedPaths(host, index?.suspects ?? [], async () =>
    scope === 'all' ? (await gatherChecked()).secrets : gatherSurroundingSecrets(surroundings, sources, known),
  );

  const result = {
    findings: [
      ...(bundle?.findings ?? []),
      ...withoutAcceptedGuesses(index, accepted),
      ...(await recipientFindings(host.cwd, [...encrypted.values()])),
    ],
    searched: {
      files: index?.count,
      accepted: accepted.length > 0 ? accepted : undefined,
      encrypted: encrypted.size,
    },
  };

  const root = findRepositoryRoot(realPathOf(dirname(resolve(host.cwd, surroundings.start))));
  if (!searchesHistory || root === undefined) return { ...result, searched: { ...result.searched, unread: [] } };

  const gathered = await gatherChecked();
  const history = await searchHistory(host, root, { secrets: gathered.secrets, byShape: true });

  return {
    findings: [...result.findings, ...history.findings],
    searched: {
      ...result.searched,
      history: history.searched,
      unread: [...gathered.unread, ...unread],
    },
  };
}

interface LoadedClusters {
  readonly clusters: readonly Cluster[];
  /** The cluster files that could not be loaded. */
  readonly unread: readonly string[];
}

const NO_CLUSTERS: LoadedClusters = { clusters: [], unread: [] };

/**
 * The surroundings are the files and clusters around what is checked. Each list is read when it is first needed, and
 * only once.
 */
interface Surroundings extends SecretsCheck {
  readonly host: Host;
  /** The file at which the search for other files begins. */
  readonly start: string;
  readonly listFiles: () => Promise<readonly string[]>;
  readonly loadClusters: () => Promise<LoadedClusters>;
}

function createSurroundings(host: Host, { file, scope }: SecretsCheck): Surroundings {
  const start = scope === undefined && file !== undefined ? file : '.sops.yaml';
  const listFiles = once(() => filesAround(host, start));
  const loadClusters = once(async () => clustersAmong(host, await listFiles()));

  return { host, file, scope, start, listFiles, loadClusters };
}

/** Returns every cluster if all tracked files are checked, and otherwise the clusters that use the checked bundle. */
async function checkedClusters({ host, file = '', scope, loadClusters }: Surroundings): Promise<LoadedClusters> {
  const { clusters, unread } = await loadClusters();
  const usesBundle = ({ secrets }: Cluster): boolean => resolve(host.cwd, secrets) === resolve(host.cwd, file);

  return { clusters: scope === 'all' ? clusters : clusters.filter(usesBundle), unread };
}

/** Returns the SOPS files whose recipients are compared with their rules. A file in Git's index replaces its copy on disk. */
async function encryptedFilesByPath(
  { host: { cwd }, file, scope, listFiles }: Surroundings,
  clusters: readonly Cluster[],
  index: CheckedIndex | undefined,
): Promise<ReadonlyMap<string, KeyedFile>> {
  // A changed rule also concerns files that have not changed.
  const checksRules = (file !== undefined && isRulesFile(file)) || (scope === 'staged' && index?.hasRules === true);
  const onDisk = sopsFilesAmong(cwd, [
    ...(checksRules ? await listFiles() : []),
    ...(file === undefined ? [] : [file]),
    ...clusters.flatMap(encryptableFilesOf),
  ]);

  return new Map(
    [...onDisk, ...(index?.encrypted ?? [])].map((keyed) => [relative(cwd, resolve(cwd, keyed.file)), keyed]),
  );
}

/** Returns `known`, and the secrets of all clusters and SOPS files around, whether they are checked or not. */
async function gatherSurroundingSecrets(
  { host, listFiles, loadClusters }: Surroundings,
  sources: SecretResolverOptions,
  known: readonly KnownSecret[],
): Promise<readonly KnownSecret[]> {
  const files = sopsFilesAmong(host.cwd, await listFiles()).map(({ file }) => file);
  const { clusters } = await loadClusters();

  return (await gatherSecrets(host, sources, { clusters, files, known })).secrets;
}

function withoutAcceptedGuesses(index: CheckedIndex | undefined, accepted: readonly string[]): readonly Finding[] {
  return (index?.findings ?? []).filter(
    (finding) => !isGuess(finding) || !accepted.includes(finding.where?.file ?? ''),
  );
}

function isRulesFile(path: string): boolean {
  return basename(path) === '.sops.yaml';
}

async function checkBundleFile({ cwd, env }: Host, file: string, { exec, identities }: SecretResolverOptions) {
  const { bundle, isEncrypted, warnings } = await readAs(cwd, file, BUNDLE_KIND, () =>
    loadRequiredBundle({ path: resolve(cwd, file), env, exec, identities }),
  );
  const plain = isEncrypted ? [] : warnings.map((message): Finding => ({ ...byRule('plaintext-bundle'), message }));

  return {
    findings: [...checkBundle(bundle, { now: wallClock.date() }), ...plain],
    secrets: knownSecretsIn(file, renderBundle(bundle)),
  };
}

interface CheckedIndex {
  readonly count: TrackedCount;
  readonly findings: readonly Finding[];
  /** The files with a finding that is only a guess. */
  readonly suspects: readonly TrackedFile[];
  readonly encrypted: readonly KeyedFile[];
  readonly hasRules: boolean;
}

async function checkIndex(host: Host, scope: 'staged' | 'all'): Promise<CheckedIndex> {
  const findings: Finding[] = [];
  const suspects: TrackedFile[] = [];
  const encrypted: KeyedFile[] = [];
  let hasRules = false;

  const count = await readTrackedFiles(host, scope, (file) => {
    const keys = keysOfFile(file.text);
    if (keys !== undefined) encrypted.push({ ...keys, file: file.path });

    const fileFindings = checkPlaintextSecrets([file]);
    findings.push(...fileFindings);
    if (fileFindings.some(isGuess)) suspects.push(file);

    hasRules ||= isRulesFile(file.path);
  });

  return { count, findings, suspects, encrypted, hasRules };
}
