/** Follows the nodes' events, to tell a reboot that somebody asked for from a crash. A node can be gone between two polls. */
import type { Restart } from '../../health/vitals/vitals.ts';
import type { Clock } from '../../base/system.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import type { TalosNodeSession } from '../../talos-api/port.ts';

interface FollowedBoot {
  readonly bootId: string;
  readonly stop: AbortController;
  /** Absent once the stream has ended. */
  session: TalosNodeSession | undefined;
  isAnnounced: boolean;
}

/** Whether the node is meant to come back, by Talos' sequences and by the stages that they put it in. */
const COMES_BACK: Readonly<Record<string, boolean>> = {
  reboot: true,
  rebooting: true,
  upgrade: true,
  upgrading: true,
  stageUpgrade: true,
  shutdown: false,
  'shutting down': false,
  reset: false,
  resetting: false,
};

/** A node that is not back after this long is down, whoever rebooted it. */
const LONGEST_REBOOT_MS = 10 * 60_000;
/** Its pods need this long after the Node is Ready. */
const SETTLING_MS = 2 * 60_000;

interface Reboot {
  readonly fromBoot: string;
  readonly until: number;
  readonly isBack: boolean;
}

export class ShutdownListener {
  readonly #clock: Clock;
  readonly #boots = new Map<string, FollowedBoot>();
  readonly #reboots = new Map<string, Reboot>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Ask before `follow` has been given the next boot. */
  noticeOf(node: string, bootId: string): Restart['notice'] {
    const boot = this.#boots.get(node);
    if (boot?.bootId !== bootId) return 'unknown';

    return boot.isAnnounced ? 'announced' : 'none';
  }

  /** The nodes whose announced reboot explains an outage now. */
  rebooting(): readonly string[] {
    return [...this.#reboots].flatMap(([node, { until }]) => (this.#clock.now() < until ? node : []));
  }

  /** Call this after each poll, for each node that answers. */
  follow({ node, facts }: NodeObservation, bootId: string, session: TalosNodeSession): void {
    const before = this.#boots.get(node);
    if (before?.bootId !== bootId || before.session !== session) {
      before?.stop.abort();

      const boot = {
        bootId,
        session,
        stop: new AbortController(),
        isAnnounced: before?.bootId === bootId && before.isAnnounced,
      };
      this.#boots.set(node, boot);
      void this.#listen(node, boot, session);
    }

    const { stage = '', ready = false } = valueOf(facts.stage) ?? {};
    this.#announce(node, bootId, stage);

    const reboot = this.#reboots.get(node);
    if (reboot !== undefined && !reboot.isBack && reboot.fromBoot !== bootId && ready)
      this.#reboots.set(node, {
        ...reboot,
        isBack: true,
        until: Math.min(reboot.until, this.#clock.now() + SETTLING_MS),
      });
  }

  close(): void {
    for (const { stop } of this.#boots.values()) stop.abort();
  }

  async #listen(node: string, boot: FollowedBoot, session: TalosNodeSession): Promise<void> {
    try {
      for await (const { payload } of session.events({}, { signal: boot.stop.signal }))
        if (payload.kind === 'sequence' && payload.action === 'start')
          this.#announce(node, boot.bootId, payload.sequence);
    } catch {
      // The node has gone, or the session was closed. The next poll subscribes again.
    }

    boot.session = undefined;
  }

  #announce(node: string, bootId: string, sequenceOrStage: string): void {
    const boot = this.#boots.get(node);
    if (!Object.hasOwn(COMES_BACK, sequenceOrStage) || boot?.bootId !== bootId) return;

    boot.isAnnounced = true;

    // A node that keeps rebooting without getting ready gains no more time.
    if (COMES_BACK[sequenceOrStage] === true && this.#reboots.get(node)?.isBack !== false)
      this.#reboots.set(node, { fromBoot: bootId, until: this.#clock.now() + LONGEST_REBOOT_MS, isBack: false });
  }
}
