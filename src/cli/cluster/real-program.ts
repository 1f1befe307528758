/** Runs talosctl or kubectl with short-lived credentials in a temporary file. */
import { CREDENTIALS_TTL_MS, writeCredentialsFile } from '../../store/credentials-file.ts';
import { IchorError } from '../../base/errors.ts';
import { wallClock, type Random } from '../../base/system.ts';
import type { IchorContext } from '../context.ts';
import { Exit } from '../failure.ts';
import type { Environment } from '../world.ts';

export interface ProgramRequest {
  readonly program: 'talosctl' | 'kubectl';
  readonly args: readonly string[];
  /** The contents of the talosconfig or kubeconfig. */
  readonly config: string;
}

const VARIABLES = { talosctl: 'TALOSCONFIG', kubectl: 'KUBECONFIG' } as const;

/** Options for issuing short-lived credentials. */
export function shortLivedCredentialOptions({ random }: IchorContext): { now: Date; random: Random; ttlMs: number } {
  return { now: wallClock.date(), random, ttlMs: CREDENTIALS_TTL_MS };
}

/** Runs the program, and ends the command with the program's exit code. */
export async function runRealProgram(context: IchorContext, { program, args, config }: ProgramRequest): Promise<void> {
  const file = writeCredentialsFile(config, context);
  let code: number;

  try {
    code = await context.runProgram(program, args, { ...forcedProxy(context), [VARIABLES[program]]: file.path });
  } finally {
    file.remove();
  }

  if (code !== 0) throw new Exit(code);
}

/**
 * True if an external program can reach the machine at this address. Such programs do not read the world file, so simulated machines need real
 * addresses.
 */
export function isReachableByExternalProgram({ dialer, simulated }: Environment, host: string, port: number): boolean {
  if (simulated === undefined) return true;
  const dialed = dialer.dial(host, port);
  return dialed?.host === host && dialed.port === port;
}

export function refuseSimulated(environment: Environment, program: string, host: string, port: number): void {
  if (isReachableByExternalProgram(environment, host, port)) return;
  throw new IchorError('refused', `${program} cannot reach the simulated machines, and would contact real ones`, {
    hint: 'Start `ichor sim --real-addresses` in a network namespace that has the nodes’ addresses, and run this command there. `ichor logs`, `services` and `events` work with any simulation.',
  });
}

/** Translates `ICHOR_PROXY` for talosctl and kubectl, which read only `HTTPS_PROXY`. talosctl does not support `socks5h`. */
function forcedProxy({ env }: IchorContext): Readonly<Record<string, string>> {
  const forced = env['ICHOR_PROXY'] ?? '';
  if (forced === '') return {};
  return forced === 'direct' ? { NO_PROXY: '*' } : { HTTPS_PROXY: forced.replace(/^socks5h/, 'socks5') };
}
