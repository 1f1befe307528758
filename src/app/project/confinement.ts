/**
 * What a cluster file from Git may do on this computer: it runs no command, and reads nothing outside its checkout, unless a flag allows that.
 * `loadFile` hands out no cluster that breaks these rules. Paths are judged by their text: the checkout has no link that leads out of it.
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

/** The watcher's own key. Its other secrets are not in the environment that such a file gets. */
const OWN_VARIABLES = /^SOPS_AGE_/i;

/** Every way in which the file reaches further than it may. They cannot be accepted in the file. */
export function confinementFindings(limits: Confinement, cluster: Cluster): readonly Finding[] {
  // Patches and the values of the CNI go to the cluster as they are: nothing in them is resolved.
  const resolved = { ...cluster, network: {}, nodes: cluster.nodes.map((node) => ({ ...node, patches: [] })) };
  const found = [
    ...commandsOf(cluster).map((what) => execFinding(limits, what)),
    ...pathsOf(cluster).map((path) => pathFinding(limits, path)),
    ...referenceFindings(limits, resolved, cluster.file),
    ...Object.values(gitOpsOf(cluster)).map((wants) => repositoryFinding(limits, wants)),
    ...recipesOf(cluster).flatMap(({ source }) =>
      source.kind === 'chart' ? chartFinding(limits, source) : source.places.map((one) => placeFinding(limits, one)),
    ),
    backupFinding(limits, cluster.backup?.to),
  ].filter((finding) => finding !== undefined);
  return [...new Map(found.map((finding) => [finding.message, finding])).values()];
}

/** For what is known only in a run: a chart that another repository names, a path with the installed version in it. */
export function refuseFinding(finding: Finding | undefined): void {
  if (finding !== undefined) throw new IchorError('refused', finding.message, { hint: finding.hint ?? '' });
}

/** `path`: absolute, or relative to the checkout. */
export function pathFinding({ paths }: Confinement, path: string): Finding | undefined {
  const isAllowed = isAbsolute(path)
    ? !path.split(/[/\\]/).includes('..') && paths.some((folder) => staysInside(relative(folder, path)))
    : staysInside(path);
  return isAllowed ? undefined : outside(path);
}

function outside(path: string): Finding {
  return {
    ...byRule('path-not-allowed'),
    message: `a file from Git names ${visibleText(path)}, which is outside the repository`,
    hint: 'Put it into the repository. Or write its absolute path, and start `ichor watch` with --allow-path FOLDER.',
  };
}

/** A manifest: a path, or an address that is fetched. */
export function placeFinding(limits: Confinement, place: string): Finding | undefined {
  return /^https?:\/\//.test(place) ? undefined : pathFinding(limits, place);
}

/** Helm takes a name that begins with a dash for a flag, such as `--post-renderer`, and gives other schemes to its plugins. */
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
  // The last form is `git@host:path`.
  if (repo === undefined || /^(?:(?:https?|ssh|git):\/\/|\w[\w.@-]*:(?!:|\/\/))/.test(repo)) return undefined;
  const helper = /^(?!file:)[^/]*?(?:::|:\/\/)/.exec(repo)?.[0];
  if (helper !== undefined) return execFinding(limits, `a Git helper for ${helper}`);
  // Git would look for a relative one in the folder of the process, not in the checkout.
  return isAbsolute(repo) ? pathFinding(limits, repo) : outside(repo);
}

/** A folder in the checkout would be removed with it. */
function backupFinding(limits: Confinement, to: string | undefined): Finding | undefined {
  if (to === undefined || to.startsWith('s3://')) return undefined;
  if (isAbsolute(to)) return pathFinding(limits, to);
  return {
    ...byRule('path-not-allowed'),
    message: `\`backup.to\` is ${visibleText(to)}: backups in a checkout would be deleted with the next commit`,
    hint: 'Name s3://BUCKET/PREFIX. Or write an absolute path, and start `ichor watch` with --allow-path FOLDER.',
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

/** Those that the loader does not read. */
function pathsOf({ secrets, keep, nodes, backup }: Cluster): readonly string[] {
  const authorities = nodes.flatMap(({ proxmox, power }) =>
    [proxmox?.api, ...Object.values(power ?? {})].map((part: unknown) => (isRecord(part) ? part['ca'] : undefined)),
  );
  return [secrets, keep?.file, backup?.caFile, ...authorities].filter((path) => typeof path === 'string');
}

/** Anywhere in the model, as written or parsed already, so that a new key with a secret needs no line here. */
function referenceFindings(limits: Confinement, value: unknown, file: string): readonly (Finding | undefined)[] {
  if (typeof value !== 'object' || value === null) return [];
  const { kind, name, path, command }: Record<string, unknown> = { ...(parseSecretReference(value, file) ?? value) };
  const inner = Object.values(value).flatMap((item) => referenceFindings(limits, item, file));
  if (kind === 'exec')
    return [execFinding(limits, `the secret { exec: [${String([command].flat()[0])}, …] }`), ...inner];
  if ((kind === 'file' || kind === 'sops') && typeof path === 'string') return [pathFinding(limits, path), ...inner];
  if (kind !== 'env' || typeof name !== 'string' || !OWN_VARIABLES.test(name)) return inner;
  const message = `a file from Git names the variable ${visibleText(name)}, which is a secret of \`ichor watch\` itself`;
  return [{ ...byRule('variable-not-allowed'), message, hint: 'Use a variable of another name.' }, ...inner];
}

function execFinding({ allowsExec }: Confinement, what: string): Finding | undefined {
  if (allowsExec) return undefined;
  return {
    ...byRule('exec-not-allowed'),
    message: `a file from Git would run ${visibleText(what)}`,
    hint: 'Take it out, or start `ichor watch` with --allow-exec. Then everybody who can push runs commands on that computer.',
  };
}

function staysInside(path: string): boolean {
  return !isAbsolute(path) && normalize(path).split(sep)[0] !== '..';
}
