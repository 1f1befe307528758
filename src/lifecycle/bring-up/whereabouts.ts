/**
 * Infers what a configured but unreachable machine is doing. Up to Talos 1.12 its API is closed until the first boot from disk; the install
 * can take 20 minutes, and server firmware another 10.
 */
import { describeBarrier, portHint, type AwayPhase } from '../../observe/facts/port-state.ts';
import type { NodeObservation } from '../../observe/facts/observation.ts';
import { WIPE_OLD_TALOS } from '../../reference/start-over.ts';
import type { Judgement } from '../core/step/step-kind.ts';

/** Allows for an install, a reboot with slow firmware, and Talos' startup. */
export const INSTALL_DEADLINE_MS = 40 * 60_000;

/** The shortest outage that counts as a reboot, as opposed to an address or link change. */
const REBOOT_MS = 15_000;
/** Talos opens its API within seconds of starting. A worker first needs a control plane to sign its certificate. */
const START_MS = 3 * 60_000;

type Wait = Judgement & { readonly kind: 'pending' };

/** `installs` is false if the machine is installed already or is a container. */
export function pendingReturn(node: string, observed: NodeObservation | undefined, now: number, installs = true): Wait {
  const reached = observed?.reached;
  const away = reached?.kind === 'unreachable' ? (reached.away ?? []) : [];
  const why = reached !== undefined && 'why' in reached ? reached.why : 'not observed yet';
  const hint = reached?.kind === 'unreachable' ? reached.hint : undefined;
  const place = inferBootPhase(away, now);
  if (!installs && place === 'installing')
    return waitFor(
      `${node} to open its API with its config`,
      hint ?? 'A worker opens its Talos API only once a control plane runs.',
    );

  switch (place) {
    case 'installing':
      return waitFor(
        `${node} to be installed and to boot from its disk (this can take up to 20 minutes)`,
        hint ??
          'Only its console shows the progress. A worker keeps its API closed until a control plane runs. Talos 1.12 and earlier keep it closed during the whole install.',
      );
    case 'unseen':
      return waitFor(
        `${node} to come back with its config (an install with slow firmware can take 30 minutes)`,
        hint ??
          'The config may have changed the address of the node. `ichor discover` lists the machines on the network.',
      );
    case 'rebooting':
      return waitFor(
        `${node} to start again (the firmware of a server can take 10 minutes)`,
        hint ??
          'The config may have changed the address of the node. `ichor discover` lists the machines on the network. If the node is off, switch it on.',
      );
    case 'halted':
      return waitFor(
        `${node} to open its API (it has restarted, but may have booted from the USB drive again)`,
        hint ??
          'Talos halts if it boots from a USB drive or ISO after the install (`talos.halt_if_installed`). If the console shows that, remove the boot media and reboot. A worker also keeps its API closed until the first control plane runs.',
      );
    default:
      return waitFor(
        `${node} to come back with its config (${why})`,
        hint ??
          'The config may have changed the address of the node. `ichor discover` lists the machines on the network.',
      );
  }
}

/** How long to wait for a machine that does not respond at all. */
const SILENCE_MS = 15 * 60_000;

const ISO_HALTS = 'The ISO halts on a machine whose disk already has Talos, and the console says so.';

/** Describes the wait for a machine that this run has not reached yet. An earlier run may have configured it. */
export function pendingFirstAnswer(
  node: string,
  observed: NodeObservation | undefined,
  now: number,
  hintIfSilent?: string,
): Wait {
  const reached = observed?.reached;
  const { away = [], why = 'not observed yet', hint } = reached?.kind === 'unreachable' ? reached : {};
  const last = away.at(-1);
  if (last?.barrier !== undefined)
    return {
      ...waitFor(`${node} to answer (${describeBarrier(last.barrier)})`, portHint(last.barrier)),
      patienceMs: SILENCE_MS,
    };

  if (hint === undefined && last?.isUp === true)
    return {
      ...waitFor(
        `${node} to open its API (it may be starting, installing or halted)`,
        'Talos 1.12 and earlier does not answer while it installs, which can take 20 minutes.',
      ),
      isoHint: `${ISO_HALTS} To keep that Talos, remove the USB drive or ISO and reboot. ${WIPE_OLD_TALOS}`,
    };

  if (hint === undefined && inferBootPhase(away, now) === 'rebooting') return pendingReturn(node, observed, now);

  const knownHint = hint ?? hintIfSilent;

  return {
    ...waitFor(
      `${node} to answer (${why})`,
      knownHint ??
        'Is it powered on and booted into Talos? `ichor discover` lists the machines on the network. Pass its current address with `--at NODE=IP`, or set `network.subnet` so that Ichor can search for it.',
    ),
    isoHint: knownHint === undefined ? `${ISO_HALTS} ${WIPE_OLD_TALOS}` : undefined,
    patienceMs: SILENCE_MS,
  };
}

type InferredBootPhase = 'unknown' | 'unseen' | 'installing' | 'rebooting' | 'halted';

function inferBootPhase(away: readonly AwayPhase[], now: number): InferredBootPhase {
  const last = away.at(-1);
  if (last === undefined) return 'unknown';
  if (!last.isUp && now - last.since < REBOOT_MS) return 'unknown';
  if (!last.isUp) return away.length === 1 ? 'unseen' : 'rebooting';

  const hasRebooted = away.some(
    (phase, index) => index > 0 && !phase.isUp && (away[index + 1]?.since ?? now) - phase.since >= REBOOT_MS,
  );
  if (!hasRebooted) return 'installing';

  return now - last.since < START_MS ? 'unknown' : 'halted';
}

function waitFor(waitingFor: string, hint: string): Wait {
  return { kind: 'pending', waitingFor, hint };
}
