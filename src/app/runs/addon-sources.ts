/** Provides add-on charts and manifests from Helm, files and the web. Simulations use files and stubs. */
import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { changesCluster, type HelmCommand, withRetriedDownloads } from '../../addons/helm/port.ts';
import { createHelm, type ApiAccess, type HelmOptions } from '../../addons/helm/program.ts';
import { HELM_COMMANDS, helmOutput, ROLE_FLAG } from '../../sim/cluster/helm.ts';
import { fetchRepository, type GitFetchOptions } from '../../addons/git/repository.ts';
import { podImages } from '../../addons/pod-images.ts';
import type { AddonSources } from '../../addons/sources.ts';
import { DownloadError, IchorError, messageOf } from '../../base/errors.ts';
import { fieldsOf, type Fields } from '../../base/record.ts';
import { readManifests } from '../../kubernetes/addons/manifests.ts';
import type { KubernetesCredentials, KubernetesTarget, Manifest } from '../../kubernetes/port.ts';
import { kubernetesYaml } from '../../kubernetes/yaml.ts';
import { request } from '../../images/http.ts';
import { isSopsText } from '../../secrets/sops/file.ts';
import { createSystemSources } from '../../secrets/system-sources.ts';
import { standInManifests, withOperators } from '../../sim/cluster/stand-ins.ts';
import type { RepositoryWants } from '../../spec/gitops.ts';
import type { Cluster } from '../../spec/model.ts';
import { readTextFile } from '../../base/text-file.ts';
import { chartFinding, manifestLocationFinding, refuseFinding } from '../project/confinement.ts';
import type { Host } from '../environment/host.ts';
import { webFetch } from '../environment/environment.ts';
import { simulatedKeptSecretsPath } from '../backups/kept-secrets.ts';
import type { SocketConnectorOptions } from '../../kubernetes/sockets.ts';
import { addonSecretsOf, resolverOf, chartLoginsOf } from '../credentials/references.ts';
import { crdManifestStandIn } from '../../sim/cluster/chain-stand-ins.ts';
import { manifestSource } from '../../spec/secret-sources.ts';
import { clearSecretProblem } from '../credentials/clear-secrets.ts';
import { readManifestFile } from '../credentials/secret-files.ts';
import { wallClock } from '../../base/system.ts';
import { lacksChartVersion } from '../outdated/chart-feed.ts';
import { readWorkTree } from '../project/work-tree.ts';

export function apiAccess(
  { dialer }: SocketConnectorOptions,
  target: KubernetesTarget,
  credentials: KubernetesCredentials,
): ApiAccess {
  const socket = dialer.dial(target.host, target.port) ?? target;
  return { socket, credentials, proxy: dialer.proxies?.usedFor(socket) };
}

function noAccess(): never {
  throw new Error('these sources have no access to a cluster');
}

export function addonSources(
  host: Host,
  cluster: Cluster,
  accessTo: HelmOptions['accessTo'] = noAccess,
  secrets = resolverOf(host, cluster),
): AddonSources {
  const folder = dirname(resolve(host.cwd, cluster.file));
  const sources = createSystemSources({ ...host, folder });
  const { confinement } = host;
  const program = withRetriedDownloads(createHelm({ env: host.env, folder: host.cwd, accessTo }), wallClock);
  const helm: typeof program = async (command, session, signal) => {
    if (confinement !== undefined && command.source !== undefined)
      refuseFinding(chartFinding(confinement, command.source));
    return program(command, session, signal);
  };
  const secret = addonSecretsOf(host, cluster, secrets);
  let fetchedCommit: string | undefined;

  return {
    env: host.env,
    secret,
    checkSecretFile: (file, signal) => clearSecretProblem({ ...host, signal }, file),
    password: () => Buffer.from(host.random.bytes(24)).toString('base64url'),
    helm,
    template: (command, signal) => helm(command, undefined, signal),
    lacksVersion: (chart, version, signal) =>
      lacksChartVersion(chart, version, (url, init) => webFetch(host)(url, { ...init, signal })),
    chartLogin: chartLoginsOf(cluster, secrets),
    helmImage: podImages(cluster).helm,
    fetchedCommit: () => fetchedCommit,
    async readRepository(repository, signal) {
      if (repository.checkout !== undefined) return readWorkTree(host, repository.checkout);
      const onCommit = (commit: string): void => void (fetchedCommit = commit);
      return fetchRepository({ ...(await fetchOptions(repository, host, secret)), onCommit }, signal);
    },
    tryRepository: async (repository, signal) =>
      fetchRepository({ ...(await fetchOptions(repository, host, secret)), isIsolated: true }, signal),
    async readFile(place, signal) {
      if (confinement !== undefined) refuseFinding(manifestLocationFinding(confinement, place));
      if (!isAddress(place)) return readManifestFile(host, manifestSource(cluster, place), sources);

      const response = await request(webFetch(host), place, { signal }).catch((reason: unknown) => {
        throw signal.aborted ? reason : downloadError(reason);
      });
      if (response.ok) return response.text();

      await response.body?.cancel();
      throw new IchorError('not-found', `${place} answered ${response.status}`, {
        hint: `Check the version in the cluster file. ${WITHOUT_INTERNET}`,
      });
    },
  };
}

async function fetchOptions(
  { repo = '', revision = 'HEAD', credentials = {} }: RepositoryWants,
  { env }: Host,
  secret: AddonSources['secret'],
): Promise<GitFetchOptions> {
  const { username, knownHosts, password, sshKey } = credentials;
  return {
    repo,
    revision,
    env,
    username,
    knownHosts,
    password: password && (await secret(password)),
    // Flux and Argo CD read a key with Windows line ends, but OpenSSH does not.
    sshKey: sshKey && (await secret(sshKey)).replaceAll('\r', ''),
  };
}

/**
 * Add-on sources for a simulation. Downloads nothing, but reads local manifests, saved Secrets and checkouts. Encrypted Secrets get sample
 * values, so they need no key if their names are in the clear. `simulated` is the world file.
 */
export function addonsOfSimulation(host: Host, cluster: Cluster, simulated: string, decrypts = true): AddonSources {
  const real = addonSources(host, cluster);
  // Ichor writes the simulation's saved Secrets outside the checkout, so confinement does not apply to them.
  const { confinement: _, ...unconfined } = host;
  const leftOut = new Set<string>();

  return {
    ...simulatedAddons,
    local: localSecrets(host, cluster),
    readRepository: async ({ checkout }) => (checkout === undefined ? undefined : readWorkTree(host, checkout)),
    async readFile(place, signal) {
      const crds = cluster.bootstrap?.crds.find(({ manifests, version = '' }) =>
        manifests?.some((one) => one.replaceAll('VERSION', version) === place),
      );
      if (isAddress(place) && crds !== undefined) return crdManifestStandIn(crds.name, place);
      if (isAddress(place)) return simulatedAddons.readFile(place, signal);

      const saved = place === cluster.keep?.file ? simulatedKeptSecretsPath(place, simulated) : undefined;
      if (saved !== undefined && existsSync(saved)) return addonSources(unconfined, cluster).readFile(saved, signal);

      if (host.confinement !== undefined) refuseFinding(manifestLocationFinding(host.confinement, place));
      const text = readTextFile(resolve(host.cwd, place), place);
      if (!isSopsText(text)) return listOf(withOperators(readManifests(text, place)));
      if (!decrypts) return listOf(lockedSecretsIn(text));

      const opened = await real.readFile(place, signal).catch((reason: unknown) => {
        const secrets = lockedSecretsIn(text);
        const fate = secrets.length === 0 ? 'is left out of the simulation' : 'is simulated without being decrypted';
        if (!leftOut.has(place)) host.say(`${place} ${fate}: ${messageOf(reason)}`);
        leftOut.add(place);
        return listOf(secrets);
      });

      return listOf(withOperators(readManifests(opened, place).map(withSamples)));
    },
  };
}

/** A password manager would prompt, and `check` must be safe on somebody else's file. So this runs no command. */
function localSecrets(host: Host, cluster: Cluster): NonNullable<AddonSources['local']> {
  const { SOPS_AGE_KEY_CMD: _, ...env } = host.env;
  const real = addonSources({ ...host, env }, cluster);

  return {
    readFile: (place, signal) => real.readFile(place, signal),
    async secret(reference) {
      if (reference.kind === 'exec') throw new IchorError('secret-unavailable', 'a check runs no command');
      return real.secret(reference);
    },
  };
}

const WITHOUT_INTERNET = 'Without internet, download the manifest and use its local path instead of the URL.';

function downloadError(reason: unknown): DownloadError {
  const code = reason instanceof IchorError ? reason.code : 'unreachable';

  return new DownloadError(code, `this computer cannot download ${messageOf(reason)}`, {
    cause: reason,
    hint: `Check its network. ${WITHOUT_INTERNET}`,
  });
}

export const simulatedAddons: AddonSources = {
  isSimulated: true,
  helmImage: '',
  async helm(command, { objects }, signal) {
    const [args, values] = simulatedCall(command);
    if (!changesCluster(command)) return helmOutput(args, values);
    const call = { apiVersion: HELM_COMMANDS.apiVersion, kind: 'Command', metadata: { name: args[0] }, args, values };
    await objects.apply({ ...HELM_COMMANDS, name: args[0] }, call, { manager: 'helm', force: true }, { signal });
    return '';
  },
  template: async (command) => helmOutput(...simulatedCall(command)),
  readRepository: async () => undefined,
  readFile: async (place) => (isAddress(place) ? standInManifests(place, 'kube-system') : ''),
  secret: async () => 'sample',
  password: () => 'sample',
};

function simulatedCall({ args, source }: HelmCommand): readonly [args: HelmCommand['args'], values: Fields] {
  return [source?.role === undefined ? args : [...args, `--${ROLE_FLAG}=${source.role}`], source?.values ?? {}];
}

function isAddress(place: string): boolean {
  return /^https?:\/\//.test(place);
}

function withSamples(object: Manifest): Manifest {
  if (object.kind !== 'Secret') return object;
  const sample = Buffer.from('sample').toString('base64');
  return { ...object, data: Object.fromEntries(Object.keys(fieldsOf(object['data'])).map((key) => [key, sample])) };
}

/** The Secrets of a SOPS file, as far as it shows them without its key. */
function lockedSecretsIn(text: string): readonly Manifest[] {
  try {
    return readManifests(text, '')
      .filter(({ kind, metadata }) => kind === 'Secret' && !JSON.stringify(metadata).includes('ENC['))
      .map(({ apiVersion, kind, metadata, data }) => withSamples({ apiVersion, kind, metadata, data }));
  } catch {
    return [];
  }
}

function listOf(items: readonly unknown[]): string {
  return kubernetesYaml({ apiVersion: 'v1', kind: 'List', items });
}
