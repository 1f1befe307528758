/**
 * Restricts cluster files from Git: they may not run commands or read outside the checkout, unless a flag allows it. `loadFile` enforces this.
 * Paths are checked lexically, which is safe because no symlink leaves the checkout.
 */
import { isAbsolute, normalize, relative, sep } from 'node:path';
import type { ChartSource } from '../../addons/recipe.ts';
import { recipesOf } from '../../addons/recipes.ts';
import { IchorError } from '../../base/errors.ts';
import { isRecord } from '../../base/record.ts';
import { visibleText } from '../../base/visible-text.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { gitOpsOf, type RepositoryWants } from '../../spec/gitops.ts';
import type { Cluster } from '../../spec/model.ts';
import { parseSecretReference } from '../../spec/secret-reference.ts';
import type { Confinement } from '../environment/host.ts';

/** Variables that hold the watcher's age key. The watcher's other secrets are already removed from the environment. */
const WATCHER_SECRET_VARIABLES = /^SOPS_AGE_/i;

/** Lists all confinement violations. The file's `accept` key cannot suppress them. */
export function confinementFindings(limits: Confinement, cluster: Cluster): readonly Finding[] {
  // Skip patches and CNI values, since no references are resolved in them.
  const resolved = { ...cluster, network: {}, nodes: cluster.nodes.map((node) => ({ ...node, patches: [] })) };
  const found = [
    ...commandsOf(cluster).map((what) => execFinding(limits, what)),
    ...pathsOf(cluster).map((path) => pathFinding(limits, path)),
    ...referenceFindings(limits, resolved, cluster.file),
    ...Object.values(gitOpsOf(cluster)).map((wants) => repositoryFinding(limits, wants)),
    ...recipesOf(cluster).flatMap(({ source }) =>
      source.kind === 'chart'
        ? chartFinding(limits, source)
        : source.places.map((one) => manifestLocationFinding(limits, one)),
    ),
    backupFinding(limits, cluster.backup?.to),
  ].filter((finding) => finding !== undefined);

  return [...new Map(found.map((finding) => [finding.message, finding])).values()];
}

/** Throws for a violation found at run time, such as a chart from another repository or a path that contains the installed version. */
export function refuseFinding(finding: Finding | undefined): void {
  if (finding !== undefined) throw new IchorError('refused', finding.message, { hint: finding.hint ?? '' });
}

/** Returns a finding if `path` is outside both the checkout and the allowed folders. A relative path is relative to the checkout. */
export function pathFinding({ paths }: Confinement, path: string): Finding | undefined {
  const isAllowed = isAbsolute(path)
    ? !path.split(/[/\\]/).includes('..') && paths.some((folder) => staysInside(relative(folder, path)))
    : staysInside(path);
  return isAllowed ? undefined : outsideRepositoryFinding(path);
}

function outsideRepositoryFinding(path: string): Finding {
  return {
    ...byRule('path-not-allowed'),
    message: `a file from Git refers to ${visibleText(path)}, which is outside the repository`,
    hint: 'Move the file into the repository. Or use its absolute path, and start `ichor watch` with --allow-path DIR.',
  };
}

/** Checks a manifest's location. HTTP URLs are always allowed. */
export function manifestLocationFinding(limits: Confinement, place: string): Finding | undefined {
  return /^https?:\/\//.test(place) ? undefined : pathFinding(limits, place);
}

/** Helm parses a name with a leading dash as a flag, such as `--post-renderer`, and passes unknown URL schemes to plugins. */
export function chartFinding(
  limits: Confinement,
  { chart, release, repository }: Pick<ChartSource, 'chart' | 'release' | 'repository'>,
): Finding | undefined {
  const flag = [chart, release].find((word) => word.startsWith('-'));
  const scheme = /^[^/]*:\/\//.exec(repository ?? chart)?.[0] ?? repository;
  const isUsual = scheme === undefined || /^(?:https?|oci):\/\/$/.test(scheme);

  return (
    (flag === undefined ? undefined : execFinding(limits, `the Helm flag ${flag}`)) ??
    (isUsual ? undefined : execFinding(limits, `a Helm plugin for ${scheme}`)) ??
    pathFinding(limits, chart)
  );
}

function repositoryFinding(limits: Confinement, { checkout, repo }: RepositoryWants): Finding | undefined {
  if (checkout !== undefined) return pathFinding(limits, checkout);
  // Allow remote repositories: HTTP(S), SSH and Git URLs, and the scp-style `git@host:path`.
  if (repo === undefined || /^(?:(?:https?|ssh|git):\/\/|\w[\w.@-]*:(?!:|\/\/))/.test(repo)) return undefined;

  const helper = /^(?!file:)[^/]*?(?:::|:\/\/)/.exec(repo)?.[0];
  if (helper !== undefined) return execFinding(limits, `a Git helper for ${helper}`);

  // Git would resolve a relative path against the process's working directory, not the checkout.
  return isAbsolute(repo) ? pathFinding(limits, repo) : outsideRepositoryFinding(repo);
}

/** Rejects a backup folder inside the checkout, because checkouts are deleted. */
function backupFinding(limits: Confinement, to: string | undefined): Finding | undefined {
  if (to === undefined || to.startsWith('s3://')) return undefined;
  if (isAbsolute(to)) return pathFinding(limits, to);

  return {
    ...byRule('path-not-allowed'),
    message: `\`backup.to\` is ${visibleText(to)}: backups in a checkout would be deleted with the next commit`,
    hint: 'Use s3://BUCKET/PREFIX. Or use an absolute path, and start `ichor watch` with --allow-path DIR.',
  };
}

function commandsOf({ gates = [], nodes }: Cluster): readonly string[] {
  return [
    ...gates
      .filter((gate) => 'command' in gate || (gate.before ?? gate.after) !== undefined)
      .map(({ name }) => `a command of the gate ${name}`),
    ...nodes.filter(({ power }) => power?.command !== undefined).map(({ name }) => `\`power.command\` of ${name}`),
  ];
}

/** Referenced paths that the loader does not read. */
function pathsOf({ secrets, keep, nodes, backup }: Cluster): readonly string[] {
  const authorities = nodes.flatMap(({ proxmox, power }) =>
    [proxmox?.api, ...Object.values(power ?? {})].map((part: unknown) => (isRecord(part) ? part['ca'] : undefined)),
  );
  return [secrets, keep?.file, backup?.caFile, ...authorities].filter((path) => typeof path === 'string');
}

/** Checks secret references, raw or parsed, anywhere in the model, so that new keys are covered automatically. */
function referenceFindings(limits: Confinement, value: unknown, file: string): readonly (Finding | undefined)[] {
  if (typeof value !== 'object' || value === null) return [];

  const { kind, name, path, command }: Record<string, unknown> = { ...(parseSecretReference(value, file) ?? value) };
  const inner = Object.values(value).flatMap((item) => referenceFindings(limits, item, file));
  if (kind === 'exec')
    return [execFinding(limits, `the secret { exec: [${String([command].flat()[0])}, …] }`), ...inner];
  if ((kind === 'file' || kind === 'sops') && typeof path === 'string') return [pathFinding(limits, path), ...inner];
  if (kind !== 'env' || typeof name !== 'string' || !WATCHER_SECRET_VARIABLES.test(name)) return inner;

  const message = `a file from Git refers to the variable ${visibleText(name)}, which is a secret of \`ichor watch\` itself`;
  return [{ ...byRule('variable-not-allowed'), message, hint: 'Use a different variable name.' }, ...inner];
}

function execFinding({ allowsExec }: Confinement, what: string): Finding | undefined {
  if (allowsExec) return undefined;
  return {
    ...byRule('exec-not-allowed'),
    message: `a file from Git would run ${visibleText(what)}`,
    hint: 'Remove the command, or start `ichor watch` with --allow-exec. That flag lets anybody who can push run commands on the computer that runs the watch.',
  };
}

function staysInside(path: string): boolean {
  return !isAbsolute(path) && normalize(path).split(sep)[0] !== '..';
}
