/** Runs the config download for each machine that needs one, and cancels it when that boot ends. */
import { messageOf } from '../../base/errors.ts';
import { sleep } from '../../base/system.ts';
import { commandLineOf, loadDownloadedConfig } from '../machine/acquire.ts';
import { textAt } from '../machine/tree.ts';
import type { MachineView } from '../machine/view.ts';
import type { Simulation } from '../simulation.ts';
import { sendTalosHttpRequest } from './ask.ts';
import { fetchConfig, type ConfigFetchContext } from './config-client.ts';
import type { UrlVariables } from './config-url.ts';

export interface ConfigFetchOptions {
  readonly simulation: Simulation;
  /** Whether simulated machines may contact this host. */
  isHostAllowed(host: string): boolean;
  /** Receives each console line about a machine's config. */
  onConsole(machine: string, line: string): void;
}

/** Returns a function that stops all downloads. */
export function fetchConfigs({ simulation, isHostAllowed, onConsole }: ConfigFetchOptions): () => void {
  const activeFetches = new Map<string, { readonly bootId: string; readonly controller: AbortController }>();
  const syncFetches = (): void => {
    for (const name of simulation.names) {
      const { run } = simulation.view(name);
      const activeFetch = activeFetches.get(name);
      const bootId = run?.isFetchingConfig === true ? run.bootId : undefined;
      if (activeFetch?.bootId === bootId) continue;

      activeFetch?.controller.abort();
      activeFetches.delete(name);
      if (bootId === undefined) continue;

      const controller = new AbortController();
      activeFetches.set(name, { bootId, controller });
      void fetchUntilAccepted(simulation, name, {
        signal: controller.signal,
        async ask(request) {
          const { hostname } = new URL(request.url);
          if (isHostAllowed(hostname)) return sendTalosHttpRequest(request);
          throw new Error(`${hostname} is not on this computer, and simulated machines contact no other host`);
        },
        print: (line) => onConsole(name, line),
      }).catch((reason: unknown) => {
        if (!controller.signal.aborted) onConsole(name, messageOf(reason));
      });
    }
  };
  const unsubscribe = simulation.onChange(syncFetches);
  syncFetches();

  return () => {
    unsubscribe();
    for (const { controller } of activeFetches.values()) controller.abort();
  };
}

type FetchHooks = Pick<ConfigFetchContext, 'signal' | 'ask' | 'print'>;

/** A failed controller restarts with a backoff from half a second to a minute (siderolabs' cosi-project/runtime). */
const INITIAL_BACKOFF_MS = 500;
const MAX_BACKOFF_MS = 60_000;

async function fetchUntilAccepted(simulation: Simulation, name: string, hooks: FetchHooks): Promise<void> {
  const { signal, print } = hooks;
  for (let pauseMs = INITIAL_BACKOFF_MS; ; pauseMs = Math.min(pauseMs * 1.5, MAX_BACKOFF_MS)) {
    const why = await fetchOnce(simulation, name, hooks).catch(messageOf);
    signal.throwIfAborted();
    if (why === undefined) return;
    print(`error acquiring via platform metal: ${why}`);
    await sleep(simulation.clock, pauseMs, signal);
  }
}

async function fetchOnce(simulation: Simulation, name: string, hooks: FetchHooks): Promise<string | undefined> {
  const view = simulation.view(name);
  const commandLine = simulation.act(name, commandLineOf);
  const text = await fetchConfig({
    ...hooks,
    commandLine,
    clock: simulation.clock,
    variables: variablesOf(view),
    trusted: trustedRootCertificates(view),
  });
  hooks.signal.throwIfAborted();

  return simulation.act(name, (turn) => loadDownloadedConfig(turn, text, simulation.validator));
}

function variablesOf({ machine, network }: MachineView): UrlVariables {
  const { uuid, serial, links } = machine.definition;
  const [first] = links.toSorted((one, other) => (one.name < other.name ? -1 : 1));
  return { uuid, serial, mac: first?.mac.toLowerCase(), hostname: network.hostname, code: machine.meta['0x0b'] };
}

function trustedRootCertificates({ run }: MachineView): readonly string[] {
  return (run?.config?.facts.documents ?? []).flatMap((document) =>
    textAt(document, 'kind') === 'TrustedRootsConfig' ? (textAt(document, 'certificates') ?? []) : [],
  );
}
