/** Runs the Helm on the PATH. Values go through standard input and the client key through the environment, so neither reaches a file. */
import type { ChildProcess } from 'node:child_process';
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import { endingText, exitCodeOf, runProgram } from '../../base/program.ts';
import { socketKey } from '../../base/world.ts';
import type { KubernetesCredentials, KubernetesTarget } from '../../kubernetes/port.ts';
import { kubernetesYaml } from '../../kubernetes/yaml.ts';
import {
  changesCluster,
  HELM_DEADLINE_MS,
  helmFailure,
  kubeconfigText,
  CLIENT_SIDE_APPLY_SCRIPT,
  type HelmCommand,
} from './port.ts';
import { FETCH_INDEX_SCRIPT } from './login.ts';
import { writeCredentialsFile } from '../../store/credentials-file.ts';
import { inOwnSurroundings, type Surroundings } from './surroundings.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** How Ichor itself reaches an API server. */
export interface ApiAccess {
  readonly socket: KubernetesTarget;
  readonly credentials: KubernetesCredentials;
  /** The URL of the proxy to the API server, including credentials. */
  readonly proxy?: string;
}

export interface HelmOptions {
  readonly env: Environment;
  /** Paths of charts are relative to this folder. */
  readonly folder: string;
  accessTo(target: KubernetesTarget): ApiAccess;
}

const NOT_FOUND = 127;
const CREDENTIAL_API = 'client.authentication.k8s.io/v1';

/**
 * A wrapper script that kills Helm when file descriptor 3 closes. The descriptor also closes when Ichor is killed, so an orphaned
 * Helm cannot overlap with the next run.
 */
const SUPERVISOR = `command -v helm >/dev/null || exit ${NOT_FOUND}
${CLIENT_SIDE_APPLY_SCRIPT}
${FETCH_INDEX_SCRIPT}
exec 4<&0
helm "$@" <&4 3<&- &
helm=$!
{ read -r _ <&3; kill -KILL $helm; } >/dev/null 2>&1 &
wait $helm
status=$?
kill $! 2>/dev/null
exit $status`;

/** A command that does not change the cluster needs no session. */
type LocalHelm = (
  command: HelmCommand,
  session: { readonly target: KubernetesTarget } | undefined,
  signal: AbortSignal,
) => Promise<string>;

export function createHelm(options: HelmOptions): LocalHelm {
  return async (command, session, signal) => {
    const target = changesCluster(command) ? session?.target : undefined;
    await using scratch = await mkdtempDisposable(join(tmpdir(), 'ichor-helm-'));
    using cleanup = new DisposableStack();

    const access = target && options.accessTo(target);
    const kubeconfig = join(scratch.path, 'kubeconfig');
    await writeFile(kubeconfig, target && access ? kubeconfigFor(target, access) : '', { mode: 0o600 });
    const env = { ...environmentFor(options.env, access), KUBECONFIG: kubeconfig };

    if (command.login !== undefined) {
      const loginFile = writeCredentialsFile(command.login.text, options);
      cleanup.defer(() => loginFile.remove());
      Object.assign(env, { [command.login.variable]: loginFile.path, HELM_REPOSITORY_CACHE: scratch.path });
    }

    const users = { cwd: options.folder, env };
    return await inOwnSurroundings(command, users, scratch.path, (place) => run(command, place, signal));
  };
}

function kubeconfigFor({ host }: KubernetesTarget, { socket, credentials, proxy }: ApiAccess): string {
  const args = ['-c', 'printf %s "$ICHOR_HELM_CREDENTIAL"'];
  return kubeconfigText(
    {
      server: `https://${socketKey(socket.host, socket.port)}`,
      'tls-server-name': host,
      ...(proxy?.includes('@') === false && { 'proxy-url': proxy }),
      'certificate-authority-data': Buffer.from(credentials.caPem).toString('base64'),
    },
    { exec: { apiVersion: CREDENTIAL_API, command: '/bin/sh', args, interactiveMode: 'Never' } },
  );
}

/**
 * Builds Helm's environment. Keeps the user's repository logins and proxy, but drops the variables that would select another cluster
 * or release storage, or print chart values.
 */
function environmentFor(env: Environment, access: ApiAccess | undefined): Environment {
  const kept = Object.fromEntries(
    Object.entries(env).filter(([name]) => !/^HELM_(?:KUBE|DRIVER|NAMESPACE|DEBUG)/.test(name)),
  );
  if (access === undefined) return kept;

  const { socket, credentials, proxy } = access;
  const status = { clientCertificateData: credentials.certPem, clientKeyData: credentials.keyPem };
  const direct = [env['NO_PROXY'] || env['no_proxy'], socketKey(socket.host, socket.port)];

  return {
    ...kept,
    // A proxy URL with a password goes into the environment, to keep the password out of the kubeconfig file.
    ...(proxy?.includes('@') === true && { HTTPS_PROXY: proxy }),
    ...(proxy === undefined && { NO_PROXY: direct.filter(Boolean).join() }),
    ICHOR_HELM_CREDENTIAL: JSON.stringify({ apiVersion: CREDENTIAL_API, kind: 'ExecCredential', status }),
  };
}

async function run(command: HelmCommand, place: Surroundings, signal: AbortSignal): Promise<string> {
  const stop = (child: ChildProcess): void => void child.stdio[3]?.destroy();
  const result = await runProgram('/bin/sh', ['-c', SUPERVISOR, 'helm', ...command.args], {
    ...place,
    signal,
    timeoutMs: HELM_DEADLINE_MS,
    input: kubernetesYaml(command.source?.values ?? {}),
    stdio: ['pipe', 'pipe', 'pipe', 'pipe'],
    stop,
    // Helm must not outlive its wrapper.
    onStart: (child) => child.once('exit', () => stop(child)),
  });

  const { ending, stdout, stderr } = result;
  if (exitCodeOf(result) === 0) return stdout;
  if (exitCodeOf(result) !== NOT_FOUND)
    throw helmFailure(command, ending.kind === 'exited' ? stderr : endingText(ending));

  throw new IchorError(
    'not-found',
    `the chart ${command.source?.chart} needs Helm, and there is no \`helm\` on the PATH`,
    {
      hint: 'Install Helm 3.14 or later (https://helm.sh), or render the chart elsewhere and reference the result: `cni: {manifests: [FILE]}`.',
    },
  );
}
