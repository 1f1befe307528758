/**
 * Sets a machine's next boot source through a BMC override, virtual media and the boot server. Every setting is tracked and undone, because a
 * leftover override would fire at a later cold start.
 */
import { IchorError, messageOf } from '../../base/errors.ts';
import type { PowerCall, PowerControl } from './control.ts';
import { METHOD_TITLES, viaMethod, type BootChoice, type BootServer, type PowerMethod } from './port.ts';

export interface NextBootOptions {
  readonly control: PowerControl;
  readonly server: BootServer;
  /** How long an order to the boot server stays valid. */
  readonly forMs: number;
}

const READ_BACK_MS = 20_000;

/**
 * The power method for a machine whose firmware tries network boot first. It needs no `set`, because `NextBoot` sends the order to the boot
 * server, just as it does for a machine with a BMC.
 */
export function createNetboot(server: BootServer): PowerMethod {
  return {
    name: 'netboot',
    async read() {
      const { order } = await server.read();
      if (order === undefined) return { state: 'unknown' };

      return {
        state: 'unknown',
        nextBoot: order === 'disk' ? 'disk' : 'pxe',
        detail: order === 'wipe' ? 'wipes the disk' : undefined,
      };
    },
    boot: { sources: ['disk', 'pxe', 'http'], isReadBack: false },
  };
}

export class NextBoot {
  readonly #options: NextBootOptions;
  readonly #methodsWithOverride = new Set<PowerMethod>();
  readonly #methodsWithMedia = new Set<PowerMethod>();
  #isOrdered = false;

  constructor(options: NextBootOptions) {
    this.#options = options;
  }

  /** Resolves with the method that set the boot source; undefined if the user must choose it in the boot menu. */
  async choose(choice: BootChoice, call: PowerCall, { wipes = false } = {}): Promise<PowerMethod | undefined> {
    const by = await this.override(choice, call);
    const { source } = choice;
    const isNetwork = source === 'pxe' || source === 'http';
    if (!isNetwork && by?.name !== 'netboot') return by;

    // Place a boot order, or the boot server would send an installed machine to its disk. With a BMC, another boot server may be in use, so
    // the order need not be picked up.
    this.#isOrdered = true;
    const isAcknowledged = await this.#options.server.order(
      wipes ? 'wipe' : isNetwork ? 'talos' : 'disk',
      this.#options.forMs,
      call.signal,
    );
    if (isAcknowledged || !(wipes || by?.name === 'netboot')) return by;

    throw new IchorError('refused', '`ichor serve netboot` is not running for this cluster on this computer', {
      hint: 'The power state was not changed. Start the boot server as the same user, without --standalone, and run this command again.',
    });
  }

  /** Sets only the firmware's boot override, without the boot server. Safe to repeat. */
  async override(choice: BootChoice, call: PowerCall): Promise<PowerMethod | undefined> {
    const { control } = this.#options;
    const { source, url } = choice;
    const capableMethods = (await control.survey(call)).filter(({ seen }) => seen.boots.includes(source));

    return control.first(capableMethods, call, async ({ method }) => {
      const { insert, set, isReadBack } = method.boot ?? {};
      if (source === 'cd' && url !== undefined && insert !== undefined && !this.#methodsWithMedia.has(method)) {
        call.report(`inserting the ISO ${viaMethod(METHOD_TITLES[method.name])}`);
        // Record the insert before the call, since the response may be lost.
        this.#methodsWithMedia.add(method);
        await insert(url, call.signal);
      }

      if (set === undefined) return;

      if (!this.#methodsWithOverride.has(method))
        call.report(`setting the next boot to ${source} ${viaMethod(METHOD_TITLES[method.name])}`);
      this.#methodsWithOverride.add(method);
      const send = (signal: AbortSignal): Promise<void> => set(choice, signal);

      if (isReadBack === true)
        await control.perform(method, call, { send, isDone: ({ nextBoot }) => nextBoot === source, ms: READ_BACK_MS });
      else await send(call.signal);
    });
  }

  /** Undoes every setting that is still active. Resolves with a message for each one that could not be undone. */
  async release(signal: AbortSignal): Promise<readonly string[]> {
    const problems: string[] = [];
    const attempt = (what: string, work: Promise<void> | undefined): Promise<unknown> | undefined =>
      work?.catch((reason: unknown) => problems.push(`${what} (${messageOf(reason)})`));
    if (this.#isOrdered)
      await attempt('the boot server keeps the boot request until it expires', this.#options.server.withdraw());
    for (const method of this.#methodsWithOverride)
      await attempt('the boot override may still be set', this.#clear(method, signal));
    for (const method of this.#methodsWithMedia)
      await attempt('the ISO may still be inserted', method.boot?.eject?.(signal));
    this.#isOrdered = false;
    this.#methodsWithOverride.clear();
    this.#methodsWithMedia.clear();

    return problems;
  }

  async #clear(method: PowerMethod, signal: AbortSignal): Promise<void> {
    const { clear, isReadBack } = method.boot ?? {};
    if (isReadBack !== true) return clear?.(signal);
    if ((await method.read?.(signal))?.nextBoot === undefined) return undefined;
    const isDone = ({ nextBoot = 'disk' }): boolean => nextBoot === 'disk';
    return this.#options.control.perform(method, { signal }, { send: clear, isDone, ms: READ_BACK_MS });
  }
}
