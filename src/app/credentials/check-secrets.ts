/** `ichor secrets check`: its findings, and what it has searched for them. */
import { basename, dirname, relative, resolve } from 'node:path';
import { wallClock } from '../../base/system.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { checkBundle } from '../../secrets/bundle-check.ts';
import { loadRequiredBundle } from '../../secrets/bundle-file.ts';
import { renderBundle } from '../../secrets/bundle.ts';
import { knownSecretsIn } from '../../secrets/known-secrets.ts';
import { checkPlaintextSecrets } from '../../secrets/plaintext.ts';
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
  const searchesHistory = bundle !== undefined || scope === 'all';
  const start = scope === undefined && file !== undefined ? file : '.sops.yaml';
  // A changed rule concerns files that have not changed.
  const comparesAll = isRules || (scope === 'staged' && index?.hasRules === true);
  const around = searchesHistory || comparesAll ? await filesAround(host, start) : [];
  const found = await clustersAmong(host, searchesHistory ? around : []);
  const clusters = found.clusters.filter(
    ({ secrets }) => scope === 'all' || resolve(cwd, secrets) === resolve(cwd, file ?? ''),
  );
  const onDisk = sopsFilesAmong(cwd, [
    ...(comparesAll ? around : []),
    ...[file ?? []].flat(),
    ...clusters.flatMap(encryptableFilesOf),
  ]);
  const encrypted = new Map(
    [...onDisk, ...(index?.encrypted ?? [])].map((one) => [relative(cwd, resolve(cwd, one.file)), one]),
  );
  const findings = [
    ...(bundle?.findings ?? []),
    ...(index?.findings ?? []),
    ...(await recipientFindings(cwd, [...encrypted.values()])),
  ];
  const files = { ...(index && { files: index.count }), encrypted: encrypted.size };
  const root = findRepositoryRoot(realPathOf(dirname(resolve(cwd, start))));
  if (!searchesHistory || root === undefined) return { findings, searched: { ...files, unread: [] } };
  const holders = { clusters, files: scope === 'all' ? [...encrypted.keys()] : [], known: bundle?.secrets ?? [] };
  const { secrets, unread } = await gatherSecrets(host, sources, holders);
  const history = await searchHistory(host, root, secrets);
  return {
    findings: [...findings, ...history.findings],
    searched: {
      ...files,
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

async function checkIndex(host: Host, scope: 'staged' | 'all') {
  const index: { findings: Finding[]; encrypted: KeyedFile[]; hasRules: boolean } = {
    findings: [],
    encrypted: [],
    hasRules: false,
  };
  const count = await readTrackedFiles(host, scope, (file) => {
    const keys = keysOfFile(file.text);
    if (keys !== undefined) index.encrypted.push({ ...keys, file: file.path });
    index.findings.push(...checkPlaintextSecrets([file]));
    index.hasRules ||= basename(file.path) === '.sops.yaml';
  });
  return { ...index, count };
}
