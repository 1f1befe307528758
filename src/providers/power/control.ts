/**
 * Controls one machine's power. Each action uses the first method that supports it and responds. The machine's identity is verified before the
 * action, and the effect is read back afterwards. An action resolves with false if it must be done by hand.
 */
import { IchorError, messageOf } from '../../base/errors.ts';
import { sleep, type Clock } from '../../base/system.ts';
import { pollUntilTrue } from './device.ts';
import {
  METHOD_TITLES,
  viaMethod,
  powerStateOf,
  type MethodReport,
  type PowerMethod,
  type PowerReading,
  type PowerVerb,
} from './port.ts';

export interface PowerCall {
  readonly signal: AbortSignal;
  report(message: string): void;
  /** Throws if a method controls the wrong machine. */
  verify(methods: readonly MethodReport[]): void;
}

export interface SurveyedMethod {
  readonly method: PowerMethod;
  readonly seen: MethodReport;
}

/** How long to wait for a command to take effect. Some BMCs (HPE iLO, Lenovo XCC) take up to a minute to report a new state. */
const READ_BACK_MS = 2 * 60_000;
/** A shutdown is slow, because Talos stops its pods first. */
const SHUTDOWN_TIMEOUT_MS = 10 * 60_000;
/** How long to wait for a BMC to boot after its power is restored, which can take minutes. */
const BMC_START_MS = 4 * 60_000;

const PROGRESS_TEXTS: Readonly<Record<PowerVerb, string>> = {
  on: 'powering on',
  off: 'cutting power',
  shutDown: 'pressing the power button',
};

export class PowerControl {
  readonly #methods: readonly PowerMethod[];
  readonly #clock: Clock;
  readonly #offMs: number;
  /** Methods whose login was refused. They are not retried, since that may lock the account. */
  readonly #refusedLogins = new Map<PowerMethod, MethodReport>();
  /** Methods already used to power on. Wake-on-LAN never reports failure, so if the machine stays off, the next call tries the next method. */
  readonly #triedPowerOnMethods = new Set<PowerMethod>();

  constructor(methods: readonly PowerMethod[], { clock, offMs }: { readonly clock: Clock; readonly offMs: number }) {
    this.#methods = methods;
    this.#clock = clock;
    this.#offMs = offMs;
  }

  /** Reads the state through every power method. A method's failure appears in its report; the call rejects only when aborted. */
  read(signal: AbortSignal): Promise<readonly MethodReport[]> {
    return Promise.all(this.#methods.map((method) => this.#report(method, signal)));
  }

  /** Powers the machine on. Succeeds if it is already on. */
  async on(call: PowerCall): Promise<boolean> {
    let all = await this.survey(call);
    if (stateOf(all) === 'on') return true;

    const switchedOffOutlets = all.filter(({ seen }) => seen.reading?.isCut === true);
    for (const { method } of switchedOffOutlets) {
      call.report(`restoring power ${viaMethod(METHOD_TITLES[method.name])}`);
      await this.perform(method, call, { send: method.outlet?.restore, isDone: ({ isCut }) => isCut !== true });
    }

    if (switchedOffOutlets.some(({ method }) => method.on !== undefined)) return true;

    if (switchedOffOutlets.length > 0) all = await this.#awaitDevices(call);
    const able = all.filter(({ seen }) => seen.can.includes('on'));
    const untried = able.filter(({ method }) => !this.#triedPowerOnMethods.has(method));
    const by = await this.first(untried.length > 0 ? untried : able, call, async ({ method }) => {
      call.report(`${PROGRESS_TEXTS.on} ${viaMethod(METHOD_TITLES[method.name])}`);
      if (method.outlet === undefined)
        await this.perform(method, call, { send: method.on, isDone: ({ state }) => state === 'on' });
      else await this.#cycleOutlet(method, call);
    });
    if (by !== undefined) this.#triedPowerOnMethods.add(by);

    return by !== undefined;
  }

  /** Powers the machine off. Succeeds if it is already off. */
  async off(verb: 'off' | 'shutDown', call: PowerCall): Promise<boolean> {
    const all = await this.survey(call);
    if (stateOf(all) === 'off') return true;
    const able = all.filter(({ seen }) => seen.can.includes(verb));
    return (await this.first(able, call, ({ method }) => this.#stop(method, verb, call))) !== undefined;
  }

  /**
   * Powers the machine off for `offMs`, unlike a warm reset. `isGentle` uses the power button if the method supports it. Resolves with the
   * action that remains to be done by hand, if any.
   */
  async cycle(call: PowerCall, { isGentle = false, whileOff }: CycleOptions = {}): Promise<'cycle' | 'on' | undefined> {
    const all = await this.survey(call);
    if (stateOf(all) !== 'off') {
      const by = await this.first(
        all.filter(({ seen }) => seen.can.includes('off')),
        call,
        async ({ method }) => {
          if (method.outlet !== undefined) return this.#cycleOutlet(method, call);
          await this.#stop(method, isGentle && method.shutDown !== undefined ? 'shutDown' : 'off', call);
          return sleep(this.#clock, this.#offMs, call.signal);
        },
      );
      if (by === undefined) return 'cycle';
      if (by.outlet !== undefined && by.on !== undefined) return undefined;

      if (by.outlet !== undefined) await this.#awaitDevices(call);
    }

    await whileOff?.();
    this.#triedPowerOnMethods.clear();
    return (await this.on(call)) ? undefined : 'on';
  }

  /** Reads the state through every power method, and throws if one of them controls the wrong machine. */
  async survey(call: PowerCall): Promise<readonly SurveyedMethod[]> {
    const reports = await this.read(call.signal);
    call.verify(reports);
    return this.#methods.flatMap((method, index) =>
      reports[index] === undefined ? [] : { method, seen: reports[index] },
    );
  }

  /** Tries the methods in order, and returns the first that succeeds; undefined if `able` is empty. Rejects with the first failure if all fail. */
  async first(
    able: readonly SurveyedMethod[],
    call: PowerCall,
    act: (one: SurveyedMethod) => Promise<void>,
  ): Promise<PowerMethod | undefined> {
    const failures: unknown[] = [];
    for (const one of able) {
      const { failure } = one.seen;
      try {
        if (failure !== undefined)
          throw new IchorError(failure.code, failure.message, failure.hint === undefined ? {} : { hint: failure.hint });
        await act(one);
        return one.method;
      } catch (reason) {
        call.signal.throwIfAborted();
        failures.push(reason);
        if (one !== able.at(-1)) call.report(`${messageOf(reason)}; trying the next method`);
      }
    }

    if (failures.length > 0) throw failures[0];

    return undefined;
  }

  /** Sends a command, and judges success by reading the state back. A response may be lost, and some devices accept a command but ignore it. */
  async perform(
    method: PowerMethod,
    { signal }: Pick<PowerCall, 'signal'>,
    { send, isDone, ms = READ_BACK_MS }: Action,
  ): Promise<void> {
    const { read } = method;
    if (read === undefined) return send?.(signal);

    const failure: unknown = await send?.(signal).catch((reason: unknown) => reason);
    signal.throwIfAborted();
    const mayHaveArrived = failure === undefined || (failure instanceof IchorError && failure.code === 'unreachable');
    const hasTakenEffect = (): Promise<boolean> => read(signal).then(isDone, () => false);
    if (await pollUntilTrue(this.#clock, mayHaveArrived ? ms : 0, signal, hasTakenEffect)) return undefined;
    if (failure !== undefined) throw failure;

    throw new IchorError(
      'failed',
      `${METHOD_TITLES[method.name]} accepted the command, but shows no change after ${ms / 1000} s`,
      {
        hint: '`ichor power status` shows what the device reports now. A BMC that ignores commands often needs a reset.',
      },
    );
  }

  #stop(method: PowerMethod, verb: 'off' | 'shutDown', call: PowerCall): Promise<void> {
    call.report(`${PROGRESS_TEXTS[verb]} ${viaMethod(METHOD_TITLES[method.name])}`);
    const ms = verb === 'off' ? READ_BACK_MS : SHUTDOWN_TIMEOUT_MS;
    return this.perform(method, call, { send: method[verb], isDone: ({ state }) => state === 'off', ms });
  }

  async #cycleOutlet(method: PowerMethod, call: PowerCall): Promise<void> {
    call.report(`cutting power for ${this.#offMs / 1000} s ${viaMethod(METHOD_TITLES[method.name])}`);
    const send = async (signal: AbortSignal): Promise<void> => method.outlet?.cycle(this.#offMs, signal);
    await this.perform(method, call, { send, isDone: ({ isCut }) => isCut === true, ms: this.#offMs });
    // Sleep instead of polling, because each read shortens the time that a Tasmota plug stays off.
    await sleep(this.#clock, this.#offMs, call.signal);
    await this.perform(method, call, { isDone: ({ isCut }) => isCut !== true, ms: this.#offMs + READ_BACK_MS });
  }

  /** Waits for the network card and the BMC to start after power is restored. */
  async #awaitDevices(call: PowerCall): Promise<readonly SurveyedMethod[]> {
    await sleep(this.#clock, 10_000, call.signal);
    const answer = async (): Promise<boolean> =>
      (await this.read(call.signal)).every(({ failure }) => failure?.code !== 'unreachable');
    await pollUntilTrue(this.#clock, BMC_START_MS, call.signal, answer);
    return this.survey(call);
  }

  async #report(method: PowerMethod, signal: AbortSignal): Promise<MethodReport> {
    const can = (['on', 'off', 'shutDown'] as const).filter((verb) => method[verb] !== undefined);
    const able = { method: method.name, can, boots: method.boot?.sources ?? [] };
    const refused = this.#refusedLogins.get(method);
    if (refused !== undefined || method.read === undefined) return refused ?? able;

    try {
      const { boots = able.boots, ...reading } = await method.read(signal);
      // A plug starts a machine by cycling its power, which is safe only if the machine is known to be off.
      const isPlugWithUnknownState = method.outlet !== undefined && reading.state === 'unknown';
      return { ...able, boots, can: can.filter((verb) => verb !== 'on' || !isPlugWithUnknownState), reading };
    } catch (reason) {
      signal.throwIfAborted();
      const { code, message, hint } =
        reason instanceof IchorError ? reason : new IchorError('failed', messageOf(reason));
      const report = { ...able, failure: { code, message, hint } };
      if (code === 'permission-denied') this.#refusedLogins.set(method, report);
      return report;
    }
  }
}

interface CycleOptions {
  readonly isGentle?: boolean;
  readonly whileOff?: () => Promise<void>;
}

interface Action {
  readonly send?: (signal: AbortSignal) => Promise<void>;
  readonly isDone: (reading: PowerReading) => boolean;
  readonly ms?: number;
}

function stateOf(all: readonly SurveyedMethod[]): PowerReading['state'] {
  return powerStateOf({ methods: all.map(({ seen }) => seen) }).state;
}
