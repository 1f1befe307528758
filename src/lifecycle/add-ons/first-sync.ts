/** Around the install of the GitOps tool: what would keep its first sync from succeeding, and the applications that it brings. */
import { pollUntil } from '../../base/poll.ts';
import { readApplications, type Application } from '../../kubernetes/addons/applications.ts';
import { SHOW_URL_LABEL } from '../../kubernetes/records.ts';
import type { PushState } from '../../base/git-history.ts';
import { KUSTOMIZE_YAML, parseText } from '../../addons/git/parse.ts';
import { fieldsOf } from '../../base/record.ts';
import { monotonic, sleep } from '../../base/system.ts';
import { map, text, texts } from '../../kubernetes/objects.ts';
import { hasEtcd } from '../../observe/facts/node-state.ts';
import { valueOf } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { repositoryToRead, type RepositoryWants } from '../../spec/gitops.ts';
import { findingAt } from '../../spec/lint/rule.ts';
import type { GitContent } from '../../addons/chain/git-items.ts';
import type { Plan } from '../core/plan/plan.ts';
import type { Run, RunDeps } from '../core/runner/operation.ts';
import type { PlanInput } from '../core/step/draft.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';
import { folderText } from './chain-sources.ts';
import { withConnectionTest } from './application-urls.ts';

export function installsGitOps(step: Step): boolean {
  const { addon } = traitsOf(step);
  return addon?.name === 'gitops' && !addon.isUpdate;
}

/** The checkout's content. Nothing is fetched, and other findings report a checkout that cannot be read. */
async function readLocalContent({ cluster, tools }: RunDeps, signal: AbortSignal): Promise<GitContent | undefined> {
  if (repositoryToRead(cluster)?.checkout === undefined) return undefined;
  return tools.addons?.gitItems.content(cluster, signal).catch(() => undefined);
}

/** Only a plan that installs the tool gets these warnings. They stop nothing, since a clone cannot know what the server has. */
export async function findFirstSyncProblems(
  deps: RunDeps,
  { steps }: Plan,
  signal: AbortSignal,
  { observation }: PlanInput,
): Promise<readonly Finding[]> {
  const { cluster, tools } = deps;
  const repository = repositoryToRead(cluster);
  if (repository === undefined || tools.addons?.sources.isSimulated === true || !steps.some(installsGitOps)) return [];

  // A cluster whose add-ons cannot be read for a moment may have the tool already.
  if (observation.platform?.kind === 'unread' && observation.nodes.some(hasEtcd)) return [];

  const problems = [...placeholderProblems(await readLocalContent(deps, signal)), ...pushProblems(deps, repository)];
  return problems.map((problem) => findingAt(cluster, { ...problem, addon: 'gitops' }, ['gitops']));
}

/** The URL in examples/home-ops. */
const EXAMPLE_URL = /^\s*url: "?https:\/\/git\.example\/home\/ops\b/m;

function placeholderProblems(content: GitContent | undefined): readonly Finding[] {
  const ofSecrets = (content?.supplied ?? []).flatMap((secret) =>
    Object.entries(texts(secret, 'data'))
      .filter(([, value]) => /^YOUR_[A-Z_]+$/.test(Buffer.from(value, 'base64').toString().trim()))
      .map(([key]) => `\`${key}\` of the Secret ${secret.metadata.name}`),
  );
  const ofFiles = [...(content?.deployed ?? [])].filter(([, yaml]) => EXAMPLE_URL.test(yaml));
  const places = [...ofSecrets, ...ofFiles.map(([file]) => `the URL in ${file}`)];
  if (places.length === 0) return [];

  const message = `the first sync will fail on the example's placeholders: ${places.join(', ')}`;
  return [{ ...byRule('gitops-placeholder'), message, hint: 'Enter your own values.' }];
}

function pushProblems({ gitHistory }: RunDeps, { checkout, revision, path }: RepositoryWants): readonly Finding[] {
  if (checkout === undefined) return [];

  // The synced folder refers to its neighbours, while the cluster file beside them may have edits of its own.
  const folder = path?.replace(/^\.?\/+/, '').split('/')[0];
  const state = gitHistory?.(checkout).pushState({
    revision,
    folder: folder === '.' ? undefined : folder || undefined,
  });
  if (state?.kind !== 'known' || state.value === 'pushed') return [];

  const push = `\`git push -u origin ${revision ?? 'HEAD'}\``;
  const problems: Readonly<Record<Exclude<PushState, 'pushed'>, readonly [what: string, hint: string]>> = {
    'no-repository': ['is not a Git repository', 'Run `git init` there, commit the files, and push them.'],
    'no-commit': ['has no commit', `Commit the files, and run ${push}.`],
    'no-remote': ['has no remote', `Run \`git remote add origin URL\` and ${push}.`],
    'no-branch': [`has not pushed the branch ${revision ?? 'HEAD'}`, `Run ${push}, or correct \`revision\`.`],
    uncommitted: [`has uncommitted changes in ${folder}/`, 'Commit and push them.'],
    unpushed: ['has commits that are not pushed', 'Run `git push`.'],
  };
  const [what, hint] = problems[state.value];
  const message = `the checkout ${folderText(checkout)} ${what}, and the cluster can sync only what has been pushed`;

  return [{ ...byRule('gitops-not-pushed'), message, hint }];
}

const APPLICATION_TIMEOUT_MS = 3 * 60_000;
/** kube-proxy and ARP follow a ready pod within seconds. No longer wait opens a firewall. */
const CONNECTION_TIMEOUT_MS = 20_000;
const POLL_MS = 3_000;

/**
 * The applications that ask for their URL to be shown. The run that has installed the GitOps tool waits a while for those in the
 * checkout. Nothing here fails a run: the applications belong to Git.
 */
export async function awaitApplications(run: Run): Promise<readonly Application[]> {
  const { parts: deps, progress, input, request, signal } = run;
  const server = deps.tools.kubernetes?.()?.objects;
  const nodes = valueOf(input.observation.kubernetes)?.nodes;
  if (repositoryToRead(deps.cluster) === undefined || server === undefined || nodes === undefined) return [];

  const isFirst = progress.outcomes.some(({ kind, step }) => kind === 'done' && installsGitOps(step));
  const expected = isFirst ? applicationsIn(await readLocalContent(deps, signal)) : [];
  const isSimulated = deps.tools.addons?.sources.isSimulated === true;
  const absent = isSimulated
    ? 'a simulated cluster does not deploy from Git'
    : 'it is not deployed yet (`ichor status` shows the sync)';
  const deadline = monotonic(deps.clock) + APPLICATION_TIMEOUT_MS;

  for (let round = 0; ; round += 1) {
    const found = await readApplications(server, nodes, signal).catch(() => undefined);
    signal.throwIfAborted();
    const missing = expected.filter((name) => found?.some((one) => one.name === name) !== true);
    const unready = found === undefined ? 'its Service could not be read' : absent;
    const all = [...(found ?? []), ...missing.map((name) => ({ name, unready }))];
    const awaited = all.filter((one) => one.unready !== undefined && expected.includes(one.name));
    if (awaited.length === 0 || isSimulated || monotonic(deps.clock) >= deadline)
      return awaitConnections(run, all, isSimulated ? [] : expected);

    if (round === 0) request.onNote?.(`Waiting up to 3 minutes for ${awaited.map(({ name }) => name).join(', ')} …`);
    await sleep(deps.clock, POLL_MS, signal);
  }
}

/** Connects to each URL. Only the `awaited` applications are worth another attempt. */
async function awaitConnections(
  { parts: { tools, clock }, signal }: Run,
  all: readonly Application[],
  awaited: readonly string[],
): Promise<readonly Application[]> {
  const network = tools.addons?.sources.isSimulated === true ? undefined : tools.reach;
  const connect = (one: Application): Promise<Application> =>
    pollUntil(
      () => withConnectionTest(one, network, signal),
      (tested) => tested.unready === one.unready || !awaited.includes(one.name),
      { clock, signal, withinMs: CONNECTION_TIMEOUT_MS, pauseMs: POLL_MS },
    );

  return Promise.all(all.map((one) => connect(one)));
}

function applicationsIn(content: GitContent | undefined): readonly string[] {
  const labelled = [...(content?.deployed ?? [])]
    .filter(([, yaml]) => yaml.includes(SHOW_URL_LABEL))
    .flatMap(([file, yaml]) => parseText(file, yaml, KUSTOMIZE_YAML).values.map(fieldsOf))
    .filter((fields) => fields['kind'] === 'Service' || fields['kind'] === 'Ingress')
    .map((fields) => map(fields, 'metadata'))
    .filter((metadata) => texts(metadata, 'labels')[SHOW_URL_LABEL] === 'true');
  return [...new Set(labelled.flatMap((metadata) => text(metadata, 'name') ?? []))];
}
