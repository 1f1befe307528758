/** The real surroundings of a run: this checkout's Ichor, and the talosctl and kubectl of the PATH. */
import { execFile, execFileSync, spawn, spawnSync } from 'node:child_process';
import { dirname, join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { promisify } from 'node:util';
import { realEnvironment } from '../../../src/app/environment/environment.ts';
import { isAddressInUse } from '../../../src/app/onboarding/find-machines.ts';
import { IchorError } from '../../../src/base/errors.ts';
import { surveyMachine } from '../../../src/observe/discovery/survey.ts';
import { createRedactor } from '../../../src/secrets/redact.ts';
import { createSecretResolver } from '../../../src/secrets/reference.ts';
import { createSystemSources } from '../../../src/secrets/system-sources.ts';
import { createTalosConnector } from '../../../src/talos-api/sockets.ts';
import { commandOf } from '../shared/run.ts';
import { programWitness } from '../shared/witness.ts';
import { renderManualStep } from './manual-steps.ts';
import { AGE_KEY, type Surroundings } from './test-cluster.ts';
import type { TestFile } from './test-file.ts';

export interface Places {
  /** The checkout. */
  readonly root: string;
  /** The user's cluster file. */
  readonly path: string;
  readonly folder: string;
}

export async function thisComputer(
  file: TestFile,
  { root, path, folder }: Places,
  signal: AbortSignal,
): Promise<Surroundings> {
  // These two keep the user's home, where a version manager may have them.
  const clientEnv = { ...process.env, ...clientFiles(folder) };
  const output = async (name: string, ...args: readonly string[]): Promise<string> =>
    (await promisify(execFile)(name, args, { env: clientEnv, signal, timeout: 60_000, maxBuffer: 2 ** 26 })).stdout;

  for (const name of ['talosctl', 'kubectl'])
    await output(name, 'version', '--client').catch((cause: unknown) => {
      throw new IchorError('invalid-input', `${name} does not run: ${String(cause)}`, {
        hint: 'Install it on your PATH. It checks the results.',
        cause,
      });
    });

  const resolver = createSecretResolver(
    createSystemSources({ folder: dirname(path), env: process.env, signal }),
    createRedactor(),
  );
  const variables: Record<string, string> = {};
  for (const [name, reference] of file.variables) variables[name] = await resolver.resolve(reference);
  const env = { ...ichorEnvironment(process.env, folder), ...variables };
  const environment = realEnvironment({ env, homeDir: join(folder, 'home') });
  const program = process.env['ICHOR_E2E_CLI'] ?? buildIchor(root);
  const commit = spawnSync('git', ['describe', '--always', '--dirty'], { cwd: root, encoding: 'utf8' });
  const say = (line: string): void => void process.stdout.write(`${line}\n`);

  return {
    folder,
    signal,
    say,
    about: `Commit ${commit.status === 0 ? commit.stdout.trim() : 'unknown'}, Node.js ${process.version} on ${process.platform}/${process.arch}`,
    secrets: Object.values(variables),
    // Detached, so that Ctrl-C reaches Ichor once, through this process.
    ichor: (args, onLine) =>
      commandOf(
        spawn(process.execPath, [program, ...args], {
          cwd: folder,
          env,
          stdio: ['ignore', 'pipe', 'pipe'],
          detached: true,
        }),
        onLine,
      ),
    doByHand: async (node, task) => say(renderManualStep(node, task)),
    witness: async (addressOf) =>
      programWitness({
        talosctl: (node, ...args) => output('talosctl', '-e', addressOf(node), '-n', addressOf(node), ...args),
        kubectl: (...args) => output('kubectl', '--request-timeout=20s', ...args),
        addressOf,
        folder,
      }),
    survey(host) {
      const session = createTalosConnector(environment).maintenance({ node: host, host, port: 50_000 });
      return surveyMachine(session, host, { signal }).finally(() => session.close());
    },
    isInUse: (address) => isAddressInUse(environment, address, signal),
    now: () => Date.now(),
    wait: (ms) => wait(ms, undefined, { signal }),
  };
}

/** Ichor gets the way to the network, and nothing that leads to the user's keys, state, buckets or clusters. */
export function ichorEnvironment(env: NodeJS.ProcessEnv, folder: string): NodeJS.ProcessEnv {
  const kept = Object.entries(env).filter(([name]) =>
    /^(?:PATH|TMPDIR|NODE_EXTRA_CA_CERTS|(?:HTTPS?|NO)_PROXY)$/i.test(name),
  );
  return {
    ...Object.fromEntries(kept),
    ...clientFiles(folder),
    HOME: join(folder, 'home'),
    SOPS_AGE_KEY_FILE: join(folder, AGE_KEY),
  };
}

function clientFiles(folder: string): NodeJS.ProcessEnv {
  return {
    TALOSCONFIG: join(folder, 'talosconfig'),
    KUBECONFIG: join(folder, 'kubeconfig'),
    KUBECACHEDIR: join(folder, 'home/.kube/cache'),
  };
}

function buildIchor(root: string): string {
  execFileSync(process.execPath, ['tools/build.ts', '--cli', '--out', 'given'], { cwd: root });
  return join(root, 'dist/given/main.cjs');
}
