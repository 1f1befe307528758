/** What holds for every way to power a machine, simulated or real. Each test is run where the method can do what it is about. */
import { expect, it } from 'vitest';
import type { PowerCall } from '../../../src/providers/power/control.ts';
import type { MachinePower } from '../../../src/providers/power/machines.ts';
import { powerStateOf, type BootSource } from '../../../src/providers/power/port.ts';

export interface PowerBench {
  readonly power: MachinePower;
  /** The same device, with a password that it does not know. */
  readonly wrongLogin: MachinePower;
  /** Waits for the work by the bench's clock. */
  run<T>(work: Promise<T>): Promise<T>;
  /** The machine itself, seen past the device. */
  machine(): Promise<{
    readonly isOn: boolean;
    readonly starts: number;
    readonly nextBoot?: string | undefined;
    readonly hasMedia?: boolean;
  }>;
  setPower(isOn: boolean): Promise<void>;
  readonly uuid: string;
  readonly iso: string;
}

export interface Abilities {
  readonly tellsState?: true;
  readonly off?: true;
  readonly shutDown?: true;
  readonly tellsMachine?: true;
  readonly hasLogin?: true;
  readonly boots?: readonly BootSource[];
  readonly media?: true;
}

const signal = new AbortController().signal;
export const CALL: PowerCall = { signal, report() {}, verify() {} };

export function powerContract(open: () => Promise<PowerBench>, can: Abilities): void {
  const when = (able: unknown, title: string, isOn: boolean, check: (bench: PowerBench) => Promise<void>): void => {
    if (able === undefined) return;
    it(title, async () => {
      const bench = await open();
      await bench.setPower(isOn);
      await check(bench);
    });
  };
  const stateOf = async ({ power, run }: PowerBench) => powerStateOf(await run(power.read(signal))).state;

  when(true, 'a machine that is off is started, and one that is on is left alone', false, async (bench) => {
    const { power, run, machine } = bench;
    const { starts } = await machine();
    expect(await stateOf(bench)).toBe(can.tellsState ? 'off' : 'unknown');

    expect([await run(power.control.on(CALL)), await run(power.control.on(CALL))]).toEqual([true, true]);

    expect(await machine()).toMatchObject({ isOn: true, starts: starts + 1 });
    expect(await stateOf(bench)).toBe(can.tellsState ? 'on' : 'unknown');
  });

  for (const verb of ['off', 'shutDown'] as const)
    when(
      can[verb],
      `${verb} ends only when the machine is off, and may be repeated`,
      true,
      async ({ power, run, machine }) => {
        expect(await run(power.control.off(verb, CALL))).toBe(true);
        expect(await machine()).toMatchObject({ isOn: false });
        expect(await run(power.control.off(verb, CALL))).toBe(true);
      },
    );

  when(
    can.off,
    'a cycle takes the power away once, and leaves the machine on',
    true,
    async ({ power, run, machine }) => {
      const { starts } = await machine();

      expect(await run(power.control.cycle(CALL))).toBeUndefined();

      expect(await machine()).toMatchObject({ isOn: true, starts: starts + 1 });
    },
  );

  when(
    can.tellsMachine,
    'the device names its machine, and nothing is switched when that is another one',
    true,
    async (bench) => {
      const verify: PowerCall['verify'] = ([method]) => {
        throw new Error(method?.reading?.machine?.uuid);
      };

      await expect(bench.run(bench.power.control.cycle({ ...CALL, verify }))).rejects.toThrow(bench.uuid);
      expect(await bench.machine()).toMatchObject({ isOn: true });
    },
  );

  when(
    can.hasLogin,
    'a wrong password is reported as such, and not shown',
    true,
    async ({ wrongLogin, run, machine }) => {
      const failure = await run(wrongLogin.control.off('off', CALL)).catch((reason) => reason);

      expect(failure).toMatchObject({ code: 'permission-denied' });
      expect(failure.message + failure.hint).not.toContain(WRONG_LOGIN.password);
      expect(await machine()).toMatchObject({ isOn: true });
    },
  );

  when(
    can.boots,
    'each boot source is set, and cleared when it is taken back',
    true,
    async ({ power, run, machine }) => {
      for (const source of can.boots ?? []) {
        await run(power.nextBoot.override({ source }, CALL));
        expect(await machine()).toMatchObject({ nextBoot: source });
      }

      expect(await run(power.nextBoot.release(signal))).toEqual([]);
      // A BMC that cannot disable an override is pointed at the disk.
      expect((await machine()).nextBoot ?? 'disk').toBe('disk');
    },
  );

  when(
    can.media,
    'an ISO is inserted, and ejected when it is taken back',
    true,
    async ({ power, run, machine, iso }) => {
      await run(power.nextBoot.override({ source: 'cd', url: iso }, CALL));
      expect(await machine()).toMatchObject({ hasMedia: true });

      expect(await run(power.nextBoot.release(signal))).toEqual([]);
      expect(await machine()).toMatchObject({ hasMedia: false });
    },
  );
}

export const WRONG_LOGIN = { username: 'admin', password: 'not-this-one' };

const SWITCH = { tellsState: true, off: true } as const;
const BMC = { ...SWITCH, shutDown: true, tellsMachine: true, hasLogin: true } as const;

export const ABILITIES = {
  wol: {},
  plug: { ...SWITCH, hasLogin: true },
  command: { ...SWITCH, boots: ['disk', 'usb', 'pxe'] },
  proxmox: { ...SWITCH, shutDown: true, tellsMachine: true },
  redfish: { ...BMC, boots: ['disk', 'usb', 'bios', 'http', 'pxe'], media: true },
  ipmi: { ...BMC, boots: ['disk', 'usb', 'bios', 'pxe'] },
  pikvm: { ...SWITCH, shutDown: true, hasLogin: true, media: true },
  amt: { ...SWITCH, tellsMachine: true, hasLogin: true, boots: ['disk', 'bios', 'pxe'] },
} satisfies Record<string, Abilities>;
