/** `ichor secrets check`: its findings, and what it has searched for them. */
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

export async function checkSecrets(
  host: Host,
  { file, scope }: SecretsCheck,
): Promise<{ readonly findings: readonly Finding[]; readonly searched: Searched }> {
  const { cwd } = host;
  const sources = createSystemSources({ ...host, folder: cwd });
  const isRules = file !== undefined && basename(file) === '.sops.yaml';
  const bundle = file === undefined || isRules ? undefined : await openChecked(host, file, sources);
  const index = scope && (await checkIndex(host, scope));

  const start = scope === undefined && file !== undefined ? file : '.sops.yaml';
  const listFiles = once(() => filesAround(host, start));
  const loadClusters = once(async () => clustersAmong(host, await listFiles()));
  const searchesHistory = bundle !== undefined || scope === 'all';
  const found = searchesHistory ? await loadClusters() : { clusters: [], unread: [] };
  const clusters = found.clusters.filter(
    ({ secrets }) => scope === 'all' || resolve(cwd, secrets) === resolve(cwd, file ?? ''),
  );

  // A changed rule concerns files that have not changed.
  const comparesAll = isRules || (scope === 'staged' && index?.hasRules === true);
  const onDisk = sopsFilesAmong(cwd, [
    ...(comparesAll ? await listFiles() : []),
    ...[file ?? []].flat(),
    ...clusters.flatMap(encryptableFilesOf),
  ]);
  const encrypted = new Map(
    [...onDisk, ...(index?.encrypted ?? [])].map((keyed) => [relative(cwd, resolve(cwd, keyed.file)), keyed]),
  );

  const known = bundle?.secrets ?? [];
  const gather = once(() =>
    gatherSecrets(host, sources, { clusters, files: scope === 'all' ? [...encrypted.keys()] : [], known }),
  );
  const readAllKnown = async (): Promise<readonly KnownSecret[]> => {
    if (scope === 'all') return (await gather()).secrets;

    const files = sopsFilesAmong(cwd, await listFiles()).map((keyed) => keyed.file);
    return (await gatherSecrets(host, sources, { clusters: (await loadClusters()).clusters, files, known })).secrets;
  };
  const accepted = await acceptedPaths(host, index?.suspects ?? [], readAllKnown);

  const findings = [
    ...(bundle?.findings ?? []),
    ...(index?.findings ?? []).filter((finding) => !isGuess(finding) || !accepted.includes(finding.where?.file ?? '')),
    ...(await recipientFindings(cwd, [...encrypted.values()])),
  ];
  const searched = {
    ...(index && { files: index.count }),
    ...(accepted.length > 0 && { accepted }),
    encrypted: encrypted.size,
  };

  const root = findRepositoryRoot(realPathOf(dirname(resolve(cwd, start))));
  if (!searchesHistory || root === undefined) return { findings, searched: { ...searched, unread: [] } };

  const { secrets, unread } = await gather();
  const history = await searchHistory(host, root, { secrets, byShape: true });

  return {
    findings: [...findings, ...history.findings],
    searched: {
      ...searched,
      ...(history.searched && { history: history.searched }),
      unread: [...unread, ...found.unread],
    },
  };
}

async function openChecked({ cwd, env }: Host, file: string, { exec, identities }: SecretResolverOptions) {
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

    const ofFile = checkPlaintextSecrets([file]);
    findings.push(...ofFile);
    if (ofFile.some(isGuess)) suspects.push(file);

    hasRules ||= basename(file.path) === '.sops.yaml';
  });

  return { count, findings, suspects, encrypted, hasRules };
}
