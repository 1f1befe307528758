/** Lint rules for the GitOps tool that Ichor installs. */
import { FLUX_RELEASES, newestFitting } from '../../catalog/addon-releases.ts';
import { isAtLeastMinor, minorOf, tryParseVersion } from '../../catalog/version.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../finding.ts';
import { DEFAULT_FLUX, gitOpsOf, type RepositoryWants } from '../gitops.ts';
import type { Cluster } from '../model.ts';
import { valueAt } from '../patch-facts.ts';
import { findingAt, type LintRule, type Problem } from './rule.ts';
import { isToken } from '../../base/credential.ts';
import { findSecretsByPattern } from '../../base/secret-guesses.ts';
import { knownHostsProblem } from '../known-hosts.ts';
import { repositoryAt, repositoryUrlProblem, type RepositoryProblem } from '../repository-url.ts';

export const gitOpsRules: readonly LintRule[] = [
  { name: 'only one GitOps tool is configured', check: checkTools },
  { name: 'Flux does not uninstall the CNI', check: checkFluxCniTakeover },
  { name: 'Flux has a version that fits Kubernetes', check: checkFluxVersion },
  { name: 'the written Flux supports this Kubernetes', check: checkFluxSupport },
  { name: 'Flux can fetch the repository', check: checkFluxRepository },
  { name: 'the URL and the host keys are usable', check: checkRepository },
  { name: 'the user name for Git is no token', check: checkUsername },
  { name: 'Argo CD knows the key of its SSH host', check: checkArgoCdHost },
  { name: 'Argo CD chart settings are not combined with custom manifests', check: checkArgoCdValues },
];

function checkTools(cluster: Cluster): readonly Finding[] {
  const { argocd, flux } = gitOpsOf(cluster);
  if (argocd === undefined || flux === undefined) return [];
  const message = '`gitops` lists both Argo CD and Flux, but Ichor installs only one tool';
  const hint = 'Keep only one tool under `gitops`. That tool can install the other from Git.';
  return [findingAt(cluster, { ...byRule('gitops-tools'), message, hint }, ['gitops'])];
}

/** If the CNI has no Helm release, Flux attempts a fresh install. On failure it uninstalls between retries, which removes the pod network. */
function checkFluxCniTakeover(cluster: Cluster): readonly Finding[] {
  const { cni } = cluster.network;
  const wants = cni.kind === 'none' ? cni.install : undefined;
  if (gitOpsOf(cluster).flux?.repo === undefined || wants?.product !== 'manifests') return [];

  const message =
    'a HelmRelease of this CNI in Git would install over the existing manifests. If that install fails and `install.remediation.retries` is set, Flux removes the CNI';
  const hint =
    'If Git has a HelmRelease for the CNI, add `install: {strategy: {name: RetryOnFailure}}` to it, or specify the chart in `network.cni`, which Ichor installs as a Helm release that Flux can take over.';

  return [findingAt(cluster, { ...byRule('flux-removes-cni'), addon: 'gitops', message, hint }, ['network', 'cni'])];
}

function checkArgoCdValues(cluster: Cluster): readonly Finding[] {
  const { argocd } = gitOpsOf(cluster);
  if (argocd?.manifests === undefined) return [];

  const key =
    (['values', 'release'] as const).find((one) => argocd[one] !== undefined) ?? Object.keys(argocd.mirror ?? {})[0];
  if (key === undefined) return [];

  const message = `\`${key}\` ${key === 'values' ? 'are' : 'is'} for the Argo CD chart, but \`manifests\` are installed instead`;
  const hint = 'Remove either `manifests` or the chart settings. To customise manifests, edit them directly.';
  return [findingAt(cluster, { ...byRule('gitops-values'), message, hint }, ['gitops', 'argocd', key])];
}

function checkFluxVersion(cluster: Cluster): readonly Finding[] {
  const { flux } = gitOpsOf(cluster);
  if (flux === undefined || flux.version !== undefined || flux.manifests !== undefined) return [];
  if (isAtLeastMinor(cluster.kubernetes, DEFAULT_FLUX.kubernetes)) return [];

  const message = `the default Flux needs Kubernetes ${DEFAULT_FLUX.kubernetes} or later, but this cluster has ${cluster.kubernetes}`;
  const fitting = newestFitting(FLUX_RELEASES, cluster.kubernetes);
  const hint =
    fitting === undefined
      ? 'Upgrade Kubernetes first.'
      : `Write the newest version that fits: \`gitops: {flux: {version: "${fitting}"}}\`.`;

  return [findingAt(cluster, { ...byRule('flux-version'), message, hint }, ['gitops', 'flux'])];
}

/** A notice, since Flux' controllers often run on an older Kubernetes all the same. */
function checkFluxSupport(cluster: Cluster): readonly Finding[] {
  const version = gitOpsOf(cluster).flux?.version ?? '';
  if (tryParseVersion(version) === undefined) return [];

  // A minor beyond the table needs at least what the newest one in it needs.
  const needed = FLUX_RELEASES.find((one) => isAtLeastMinor(version, minorOf(one.version)))?.kubernetesOldest;
  if (needed === undefined || isAtLeastMinor(cluster.kubernetes, needed)) return [];

  const message = `Flux ${version} supports no Kubernetes before ${needed}, and this cluster has ${cluster.kubernetes}`;
  const fitting = newestFitting(FLUX_RELEASES, cluster.kubernetes);
  const hint = `Upgrade Kubernetes.${fitting === undefined ? '' : ` If this Flux does not run yet, use ${fitting} until then.`}`;

  return [
    findingAt(cluster, { ...byRule('flux-unsupported'), addon: 'gitops', message, hint }, [
      'gitops',
      'flux',
      'version',
    ]),
  ];
}

function checkFluxRepository(cluster: Cluster): readonly Finding[] {
  const { flux } = gitOpsOf(cluster);
  if (flux?.repo === undefined) return [];
  const at = (key: string): readonly string[] => ['gitops', 'flux', key];
  if (!/^(?:https?|ssh):\/\//.test(flux.repo)) return [findingAt(cluster, fluxUrlProblem(flux.repo), at('repo'))];
  return fluxCredentialProblems(flux).map((problem) => findingAt(cluster, problem, at('credentials'), at('repo')));
}

/** The GitRepository CRD accepts only http://, https:// and ssh:// URLs. */
function fluxUrlProblem(repo: string): Problem {
  return {
    ...byRule('flux-repository'),
    message: 'Flux accepts only a `repo` that begins with https://, http:// or ssh://',
    hint: `Write \`repo: ${repositoryAt(repo)?.url ?? 'https://HOST/PATH'}\`.`,
  };
}

/** Mirrors the checks that Flux makes before it connects (fluxcd/pkg git/options.go). */
function fluxCredentialProblems({ repo = '', credentials = {} }: RepositoryWants): readonly Problem[] {
  const { username, password, sshKey, knownHosts } = credentials;
  const missingCredential = (message: string, hint: string): Problem => ({
    ...byRule('flux-credentials'),
    message,
    hint,
  });
  if (repo.startsWith('ssh://'))
    return [
      ...(sshKey === undefined
        ? [
            missingCredential(
              'Flux needs a key to fetch over SSH',
              'Write `credentials: {sshKey: {file: …}}`, or use the https:// address.',
            ),
          ]
        : []),
      ...(knownHosts === undefined
        ? [missingCredential('Flux has no built-in SSH host keys, not even GitHub’s', KNOWN_HOSTS)]
        : []),
    ];

  if (password !== undefined && username === undefined && !/^\w+:\/\/[^/]+@/.test(repo))
    return [
      missingCredential(
        'Flux refuses a `password` without a `username`',
        'Write `username`; for a token, most hosts accept `git`.',
      ),
    ];

  if (sshKey === undefined) return [];

  const unused = missingCredential(
    'Flux does not use `sshKey` with an HTTP address',
    'Use the ssh:// address, or remove the key.',
  );

  return [{ ...unused, severity: 'warning' }];
}

/** The file's values are sent as they are written, so what `init` would clean is reported here. */
function checkRepository(cluster: Cluster): readonly Finding[] {
  const { argocd, flux } = gitOpsOf(cluster);
  const { repo = '', credentials: { knownHosts } = {} }: RepositoryWants = argocd ?? flux ?? {};
  const report = ({ message, hint, isCertain }: RepositoryProblem, isUsed: boolean, ...keys: string[]): Finding => {
    // A chain may bring a sync of its own.
    const severity = isCertain && isUsed && cluster.bootstrap === undefined ? 'warning' : 'notice';
    const path = ['gitops', argocd === undefined ? 'flux' : 'argocd', ...keys];
    return findingAt(cluster, { severity, rule: 'gitops-address', addon: 'gitops', message, hint }, path);
  };
  const ofUrl = repositoryUrlProblem(repo);
  if (ofUrl !== undefined) return [report(ofUrl, true, 'repo')];

  const server = repositoryAt(repo);
  if (server?.protocol !== 'ssh' || knownHosts === undefined) return [];
  if (argocd !== undefined && PUBLIC_HOSTS.test(server.host)) return [];

  const problem = knownHostsProblem(knownHosts, server, 'sent');
  if (problem === undefined) return [];

  // Argo CD can also get host keys from its values or manifests.
  const message = `\`knownHosts\` ${problem.message}`;
  return [report({ ...problem, message }, argocd === undefined, 'credentials', 'knownHosts')];
}

function checkUsername(cluster: Cluster): readonly Finding[] {
  const { argocd, flux } = gitOpsOf(cluster);
  const { repo = '', credentials: { username = '' } = {} }: RepositoryWants = argocd ?? flux ?? {};

  // Another rule reports the logins that it can recognise in any URL.
  const isInUrl = findSecretsByPattern(repo).length === 0 && isToken(repositoryAt(repo)?.username ?? '');
  if (!isInUrl && !isToken(username)) return [];

  const path = [
    'gitops',
    argocd === undefined ? 'flux' : 'argocd',
    ...(isInUrl ? ['repo'] : ['credentials', 'username']),
  ];
  const message = `a token is in \`${path.join('.')}\` as plain text, so anyone with access to the repository can read it`;
  const hint = 'Write it as a reference in `credentials.password`. If this file was ever committed, replace the token.';

  return [findingAt(cluster, { severity: 'warning', rule: 'secret-as-text', message, hint }, path)];
}

/** Argo CD ships with the SSH keys of these hosts. */
const PUBLIC_HOSTS =
  /^(?:(?:ssh\.)?github\.com|gitlab\.com|bitbucket\.org|ssh\.dev\.azure\.com|vs-ssh\.visualstudio\.com)$/;

function checkArgoCdHost(cluster: Cluster): readonly Finding[] {
  const { repo = '', credentials = {}, manifests, values = {} } = gitOpsOf(cluster).argocd ?? {};
  const server = repositoryAt(repo);
  if (server?.protocol !== 'ssh' || PUBLIC_HOSTS.test(server.host)) return [];

  const { host } = server;
  const warn = (message: string, hint: string): readonly Finding[] => [
    findingAt(cluster, { ...byRule('argocd-known-hosts'), addon: 'gitops', message, hint }, [
      'gitops',
      'argocd',
      'repo',
    ]),
  ];
  if (manifests !== undefined)
    return credentials.knownHosts === undefined
      ? []
      : warn(
          '`knownHosts` reaches Argo CD only through its chart, but `manifests` are installed instead',
          `Make sure that the ConfigMap argocd-ssh-known-hosts-cm in your manifests has the key of ${host}.`,
        );

  const isKnown = credentials.knownHosts !== undefined || valueAt(values, 'configs', 'ssh') !== undefined;
  return isKnown
    ? []
    : warn(`Argo CD does not know the SSH host key of ${host}, and will not fetch from it`, KNOWN_HOSTS);
}

const KNOWN_HOSTS = 'Put the output of `ssh-keyscan HOST` into `credentials.knownHosts`, after you have checked it.';
