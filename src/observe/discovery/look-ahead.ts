/**
 * While a node keeps a command waiting, starts the attempts that would follow its failure, so that their deadlines overlap. It decides
 * nothing: the observer still makes each attempt in turn, and finds the failed ones in `Silences`.
 */
import { sleep } from '../../base/system.ts';
import { controlPlanes } from '../../spec/model.ts';
import { TALOS_API_PORT } from '../../talos-api/port.ts';
import { connectToMachine, FIRST_ANSWER_MS } from './connect.ts';
import type { NodeConnection } from './node-connection.ts';
import type { Effort, NodeSessions, NodeSessionsOptions } from './node-sessions.ts';
import { nearRanges, scanSubnet } from './subnet-scan.ts';

/** Long enough for one lost SYN, which is resent after a second (RFC 6298), so that packet loss is not mistaken for a firewall. */
export const PORT_PROBE_TIMEOUT_MS = 3_000;
/** A node gets this long to answer, and then its port does. So a busy computer does not search a healthy cluster's subnet. */
const HEAD_START_MS = 300;

interface Wait {
  readonly name: string;
  readonly signal: AbortSignal;
  readonly isOver: () => boolean;
}

export class LookAhead {
  readonly #options: NodeSessionsOptions;
  readonly #sessions: NodeSessions;
  readonly #closed = new AbortController();

  constructor(options: NodeSessionsOptions, sessions: NodeSessions) {
    this.#options = options;
    this.#sessions = sessions;
  }

  /** Has the result of `NodeSessions.reach`. */
  reach(name: string, effort: Effort, signal: AbortSignal): Promise<NodeConnection> {
    const connection = this.#sessions.reach(name, effort, signal);
    if (this.#options.silences === undefined || effort === 'quick') return connection;

    let isOver = false;
    const cancel = this.#options.clock.setTimer(HEAD_START_MS, () => {
      const wait = { name, signal: AbortSignal.any([signal, this.#closed.signal]), isOver: () => isOver };
      // These attempts reject only on abort.
      void Promise.allSettled(this.#sessions.placesOf(name).map((address) => this.#tryAddress(address, wait)));
    });

    return connection.finally(() => {
      isOver = true;
      cancel();
    });
  }

  close(): void {
    this.#closed.abort();
  }

  async #tryAddress(address: string, wait: Wait): Promise<void> {
    const { clock, probe } = this.#options;
    const { signal } = wait;
    const port = probe.look(address, TALOS_API_PORT, signal, PORT_PROBE_TIMEOUT_MS);
    const isOpen = (await Promise.race([port, sleep(clock, HEAD_START_MS, signal)])) === 'open';
    if (isOpen) await sleep(clock, FIRST_ANSWER_MS - HEAD_START_MS, signal);
    if (wait.isOver()) return;

    await Promise.all([
      isOpen ? this.#contact(address, signal, true) : probe.look(address, TALOS_API_PORT, signal),
      this.#tryThroughPeer(address, wait),
      this.#tryElsewhere(signal),
    ]);
  }

  async #tryThroughPeer(address: string, { name, signal, isOver }: Wait): Promise<void> {
    const peers = controlPlanes(this.#options.cluster).filter((plane) => plane.name !== name);
    while (!peers.some((peer) => this.#sessions.secureSessionOf(peer.name) !== undefined)) {
      await sleep(this.#options.clock, HEAD_START_MS, signal);
      if (isOver()) return;
    }
    await this.#sessions.isReachedByPeer(name, address, signal);
  }

  /** The attempts that all missing nodes share. */
  async #tryElsewhere(signal: AbortSignal): Promise<void> {
    const { cluster, probe, silences, hints = [] } = this.#options;
    if (silences === undefined || silences.hasLateNode) return;

    silences.hasLateNode = true;
    silences.onLateNode?.();
    const scan = async (): Promise<void> => {
      for (const range of nearRanges(cluster)) await scanSubnet(probe, range, TALOS_API_PORT, signal);
    };
    await Promise.all([
      scan(),
      probe.look(cluster.endpoint.host, cluster.endpoint.port, signal),
      ...hints.filter((hint) => hint !== cluster.network.vip).map((hint) => this.#contact(hint, signal, false)),
    ]);
  }

  async #contact(address: string, signal: AbortSignal, isPatient: boolean): Promise<void> {
    const result = await connectToMachine({ ...this.#options, name: address, address, isPatient }, signal);
    if (result.kind === 'met') result.session.close();
  }
}
