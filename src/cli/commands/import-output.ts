/** Prints an import's result. The cluster file goes to stdout or a file, and the rest to stderr. JSON output contains both. */
import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { rehearseChain } from '../../app/import/chain/check.ts';
import { readClone } from '../../app/import/chain/clone.ts';
import type { ImportTools } from '../../app/import/from-configs.ts';
import { checkedFile, CLUSTER_FILE, type ImportReport } from '../../app/import/report.ts';
import { IchorError } from '../../base/errors.ts';
import { groupBy } from '../../base/node-names.ts';
import { counted } from '../../base/plural.ts';
import { readTextFile } from '../../base/text-file.ts';
import { createFactoryClient } from '../../images/factory/client.ts';
import { replacePrivateFile } from '../../secrets/private-file.ts';
import type { ConfigDifference } from '../../spec/import/differences.ts';
import type { ImportNote } from '../../spec/import/note.ts';
import { verifyCluster } from '../../app/project/verify.ts';
import type { IchorContext } from '../context.ts';
import { Exit } from '../failure.ts';
import { createSchema } from '../onboarding/new-file.ts';
import { namedFileOf, print, printJson, say } from '../output.ts';
import { openEnvironment } from '../world.ts';
import type { ImportFlags } from './import.ts';
import { unredacted } from '../unredacted-output.ts';
import { mkdir } from 'node:fs/promises';
import { isMovedComment, MOVED_COMMENTS_TEXT, renovateNotes } from '../../spec/import/renovate-comments.ts';
import type { ConfigFile } from '../../spec/import/machine-configs.ts';
import { refuseExisting } from './import-target.ts';
import { isWholeDocument } from '../../talos/settings/setting.ts';

/** The folder of the new cluster file, or `otherwise` if the file is only printed. */
export function clusterFileFolder(
  context: IchorContext,
  flags: Pick<ImportFlags, 'to'>,
  otherwise: string = context.cwd,
): string {
  const to = namedFileOf(flags.to);
  return to === undefined ? otherwise : dirname(resolve(context.cwd, to));
}

/** A short timeout, since the import can continue without the factory. */
const FACTORY_TIMEOUT_MS = 25_000;

export function importTools(
  context: IchorContext,
  { offline, to }: { readonly offline?: boolean; readonly to?: string },
  home: string,
): ImportTools {
  const readSchematic = async (base: string, id: string): Promise<string | undefined> => {
    const { clock, fetchImages } = openEnvironment(context, {});
    return (
      fetchImages &&
      createFactoryClient({ base, fetch: fetchImages, clock, timeoutMs: FACTORY_TIMEOUT_MS }).read(id, context.signal)
    );
  };
  return {
    random: context.random,
    writesFiles: namedFileOf(to) !== undefined,
    verify: (cluster) => verifyCluster(context, cluster),
    readFile: (path) => (existsSync(resolve(home, path)) ? readTextFile(resolve(home, path), path) : undefined),
    readClone: () => readClone(home, context),
    checkChain: (cluster) => rehearseChain({ ...context, cwd: home }, cluster),
    readSchematic: offline === true ? undefined : readSchematic,
  };
}

/** Checks and reports a cluster file that was drafted without machine configs. */
export async function reportDraft(
  context: IchorContext,
  flags: ImportFlags,
  draft: Required<Pick<ImportReport, 'text' | 'notes' | 'secrets' | 'notCompared'>>,
  sources: readonly ConfigFile[] = [],
): Promise<void> {
  refuseExisting(context, flags, sources);
  const { text, findings } = await checkedFile(draft.text, {
    verify: (cluster) => verifyCluster(context, cluster),
    secrets: draft.secrets,
    sources,
  });
  const notes = [...draft.notes, ...renovateNotes(text, sources)];
  await reportImport(context, flags, { ...draft, text, notes, findings, differences: [] });
  endImport({ findings });
}

export async function reportImport(context: IchorContext, flags: ImportFlags, made: ImportReport): Promise<void> {
  refuseSecrets(made.notes, flags);
  refuseExisting(context, flags);
  const report = redactReport(context, made);
  const to = namedFileOf(flags.to);

  for (const [path, content] of made.files ?? []) {
    const target = resolve(clusterFileFolder(context, flags), path);
    await mkdir(dirname(target), { recursive: true });
    await replacePrivateFile(target, content);
    say(context, `Wrote ${path} beside the cluster file.`);
  }

  if (to !== undefined) {
    await mkdir(clusterFileFolder(context, flags), { recursive: true });
    await replacePrivateFile(resolve(context.cwd, to), report.text);
    await createSchema(context, to);
  }

  const { text, notes, differences, findings, chainFindings, notCompared = report.comparedInPart } = report;
  if (flags.output === 'json') {
    const file = to === undefined ? { spec: text } : { file: to };
    printJson(unredacted(context), {
      ...file,
      notes,
      differences,
      findings,
      ...(chainFindings !== undefined && { chainFindings }),
      ...(notCompared !== undefined && { notCompared }),
    });
  } else {
    if (to === undefined) print(unredacted(context), text);
    say(context, summary(report, to));
  }
}

/** Exits with 1 if the new file has errors. Call this after all output. */
export function endImport({ findings }: Pick<ImportReport, 'findings'>): void {
  if (findings.length > 0) throw new Exit(1);
}

/** Redacts everything except the cluster file's text. Redacting that would corrupt it if a password matched an ordinary word. */
function redactReport({ redactor }: IchorContext, report: ImportReport): ImportReport {
  redactor.add(report.secrets);
  return { ...redactor.redactJson({ ...report, text: '', secrets: [] }), text: report.text };
}

export function refuseSecrets(notes: readonly ImportNote[], flags: ImportFlags): void {
  const secrets = notes.filter(({ kind }) => kind === 'secret');
  if (secrets.length === 0 || flags.reveal) return;

  const list = [...new Set(secrets.map(({ place }) => place))]
    .map((place) => {
      const values = new Set(secrets.filter((note) => note.place === place).map(({ what }) => what));
      return `\n  ${place}: ${[...values].join(', ')}`;
    })
    .join('');
  throw new IchorError('refused', `values from encrypted files would be unencrypted in the cluster file:${list}`, {
    hint: 'Run the command again with --reveal. Before you commit the file, replace each secret in a patch with `${NAME}` and an entry under `variables`. Keys such as `name`, `endpoint` and `address` accept no reference. To hide those, keep the file private.',
  });
}

const TITLES = {
  lost: 'Not carried over',
  changed: 'Converted to a different form',
  secret: 'No longer encrypted',
  check: 'To check',
} as const;

function summary(report: ImportReport, file: string | undefined): string {
  const { notes, differences, findings, chainFindings = [], notCompared, comparedInPart } = report;
  const lines = [file === undefined ? 'Imported.' : `Wrote ${file}.`];

  for (const kind of ['lost', 'changed', 'secret', 'check'] as const) {
    const some = notes.filter((note) => note.kind === kind && !isMovedComment(note));
    if (some.length > 0) lines.push('', `${TITLES[kind]}:`, ...noteLines(some));
  }

  lines.push(...encryptedLines(notes));
  if (notCompared !== undefined) lines.push('', `Not compared with the old configs: ${notCompared}`);
  const changed = differences.filter(({ isSameMeaning }) => !isSameMeaning);
  if (changed.length > 0) lines.push('', 'Differs in the machine configs:', ...groupDifferenceLines(changed));
  const equivalent = new Set(differences.flatMap(({ isSameMeaning, reason }) => (isSameMeaning ? reason : []))).size;

  if (comparedInPart !== undefined) lines.push('', comparedInPart);
  else if (equivalent > 0)
    lines.push(
      '',
      `${changed.length > 0 ? 'Otherwise the' : 'The'} machine configs are equivalent to the old ones. \`--output json\` lists ${counted(equivalent, 'difference')} in notation.`,
    );

  if (differences.length === 0 && (notCompared ?? comparedInPart) === undefined)
    lines.push('', 'The machine configs are the same as before.');
  if (notes.some(isMovedComment)) lines.push('', MOVED_COMMENTS_TEXT);

  if (chainFindings.length > 0)
    lines.push(
      '',
      'To fix before you build or rebuild the cluster:',
      ...chainFindings.map(({ message, rule, hint }) => `  ${message} [${rule}]${hint ? `\n    ${hint}` : ''}`),
    );

  const errors = findings.filter(({ severity }) => severity === 'error');
  if (errors.length > 0)
    lines.push(
      '',
      'Fix these errors first (`ichor check` lists them, and the cluster file marks them with `# Fix: …`):',
      ...new Set(errors.map(errorLine)),
    );

  return lines.join('\n');
}

/** One line for each encrypted value, with its variable and its setting. */
function encryptedLines(notes: readonly ImportNote[]): readonly string[] {
  const encrypted = notes.filter(({ kind }) => kind === 'encrypted');
  if (encrypted.length === 0) return [];

  const rows = encrypted.map(({ place, what }) => ({ name: place.replace(/^variables\./, ''), what }));
  const width = Math.max(...rows.map(({ name }) => name.length));

  return [
    '',
    'Encrypted because they may contain secrets:',
    ...rows.map(({ name, what }) => `  ${name.padEnd(width)}  ${what}`),
    ...new Set(encrypted.map(({ reason }) => reason)),
  ];
}

function errorLine({ rule, message, hint, where }: ImportReport['findings'][number]): string {
  if (where === undefined || where.file === CLUSTER_FILE) return `  ${message} [${rule}]`;
  return `  ${where.file}:${where.line}: ${message} [${rule}]${hint === undefined ? '' : `\n    ${hint}`}`;
}

/** Groups notes by reason, so that each reason is printed once. */
function noteLines(notes: readonly ImportNote[]): readonly string[] {
  const byReason = new Map<string, Map<string, Set<string>>>();
  for (const { place, what, reason } of withSeriesOnce(notes)) {
    const subjects = byReason.get(reason) ?? new Map<string, Set<string>>();
    byReason.set(reason, subjects.set(what, (subjects.get(what) ?? new Set<string>()).add(place)));
  }

  return [...byReason].map(([reason, subjects]) => {
    const named = [...subjects].map(([what, places]) => `${[...places].join(', ')}: ${what}`);
    return `  ${named.join('; ')}: ${reason}`;
  });
}

/** Files that differ only by a number, as those of equal nodes do, get their common note once. JSON has them all. */
function withSeriesOnce(notes: readonly ImportNote[]): readonly ImportNote[] {
  const keyOf = ({ place, what, reason }: ImportNote): string => `${place} ${what}`.replaceAll(/\d+/g, '0') + reason;
  return [...groupBy(notes, keyOf).values()].flatMap((alike) => {
    const [first] = alike;
    const files = new Set(alike.map(({ place }) => /^\S+\.(?:json|ya?ml)\b/.exec(place)?.[0]));
    if (first.kind === 'secret' || files.size < 3 || files.size < alike.length) return alike;
    return { ...first, place: first.place.replace(/^[^\s:]+/, `$& and ${files.size - 1} files like it`) };
  });
}

/** One line for differences that are the same on several nodes. */
function groupDifferenceLines(differences: readonly ConfigDifference[]): readonly string[] {
  const groups = groupBy(differences, ({ document, path, was, is }) => `${document} ${path} ${was} ${is}`);
  return [...groups.values()].map((alike) => {
    const [first] = alike;
    const nodes = abbreviateList([...new Set(alike.map(({ node }) => node))], 4);
    return `  ${`${first.document} ${first.path}`.trim()} (${valuesText(first)}): ${first.reason} [${nodes}]`;
  });
}

/** Describes a difference with its old and new values. Omits the contents of an added or removed document, which would be too long. */
function valuesText({ path, was, is }: ConfigDifference): string {
  if (was !== undefined && is !== undefined) return `was ${truncateValue(was)}, is ${truncateValue(is)}`;
  const change = is === undefined ? 'left out' : 'added';
  return isWholeDocument({ path }) ? change : `${change}: ${truncateValue(was ?? is ?? '')}`;
}

function truncateValue(value: string): string {
  return value.length > 80 ? `${value.slice(0, 77)}…` : value;
}

function abbreviateList(items: readonly string[], maxItems: number): string {
  return items.length <= maxItems
    ? items.join(', ')
    : `${items.slice(0, maxItems).join(', ')} and ${items.length - maxItems} more`;
}
