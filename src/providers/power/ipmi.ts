/** IPMI 2.0 through `ipmitool`. The tool exits with 0 even if the BMC refuses, so only the expected output counts as success. */
import { IchorError } from '../../base/errors.ts';
import { sleep } from '../../base/system.ts';
import type { Device } from '../../spec/power.ts';
import { deviceLabel, COMMAND_TIMEOUT_MS, sanitizeDeviceText, loginRefusedError, callWithDeadline } from './device.ts';
import type { BootSource, ControlledMachine, PowerMethod, PowerReading } from './port.ts';
import type { DeviceAccess, ProgramResult } from './transport.ts';

/**
 * Each boot source with its `chassis bootdev` argument and its selector (bits 5 to 2 of the boot flags' second byte). `floppy` means any
 * removable medium.
 */
const DEVICES: readonly (readonly [BootSource, string, number])[] = [
  ['pxe', 'pxe', 1],
  ['disk', 'disk', 2],
  ['bios', 'bios', 6],
  ['usb', 'floppy', 15],
  // Supermicro uses selector 9 for a UEFI disk boot.
  ['disk', 'disk', 9],
];
const SUPERMICRO = /^Manufacturer ID\s*: (10876|47488)\b/m;
const SUPERMICRO_UEFI_DISK = ['raw', '0x00', '0x08', '0x05', '0xa0', '0x24', '0x00', '0x00', '0x00'];

/** Retry delays while the BMC has no free session. A BMC allows few sessions, but other clients' sessions expire. */
const BUSY_PAUSES_MS = [2_000, 5_000, 10_000];

export function createIpmi(device: Device, access: DeviceAccess): PowerMethod {
  const tool = new Ipmitool(device, access);
  const power = (word: string) => async (signal: AbortSignal) =>
    void (await tool.expect(['chassis', 'power', word], /^Chassis Power Control/m, signal));
  const bootdev = async (words: readonly string[], signal: AbortSignal): Promise<void> =>
    void (await tool.expect(['chassis', 'bootdev', ...words], /^Set Boot Device to/m, signal));
  let machine: ControlledMachine | undefined;

  return {
    name: 'ipmi',
    async read(signal): Promise<PowerReading> {
      const [, state] = await tool.expect(['chassis', 'power', 'status'], /^Chassis Power is (on|off)/m, signal);
      machine ??= await readMachine(tool, device, signal);
      const { stdout } = await tool.run(['chassis', 'bootparam', 'get', '5'], signal);
      const [, first = '0', second = '0'] = /Boot parameter data: (\w\w)(\w\w)/.exec(stdout) ?? [];

      // The firmware clears the highest bit once it has used the boot override. Some BMCs keep no flags at all.
      const selector =
        first === '00' || Number.parseInt(first, 16) >= 0x80 ? (Number.parseInt(second, 16) >> 2) & 15 : 0;
      const nextBoot = DEVICES.find(([, , code]) => code === selector)?.[0];
      return { state: state === 'on' ? 'on' : 'off', machine, nextBoot };
    },
    on: power('on'),
    off: power('off'),
    shutDown: power('soft'),
    boot: {
      sources: [...new Set(DEVICES.map(([source]) => source))],
      isReadBack: true,
      async set({ source }, signal) {
        // Disable the 60 s timeout of the boot override, since a shutdown takes longer. Some BMCs refuse this.
        await tool.run(['raw', '0x00', '0x08', '0x03', '0x08'], signal);
        if (source === 'disk' && SUPERMICRO.test((await tool.run(['mc', 'info'], signal)).stdout)) {
          await tool.run(SUPERMICRO_UEFI_DISK, signal);
          return;
        }

        // Without `efiboot`, ipmitool requests a legacy boot, which UEFI-only boards ignore.
        await bootdev([DEVICES.find(([one]) => one === source)?.[1] ?? 'none', 'options=efiboot'], signal);
      },
      clear: (signal) => bootdev(['none'], signal),
    },
  };
}

async function readMachine(tool: Ipmitool, device: Device, signal: AbortSignal): Promise<ControlledMachine> {
  const { stdout } = await tool.run(['mc', 'guid'], signal);
  const uuid = /GUID\s*: ([\da-f-]{36})/i.exec(stdout)?.[1]?.toLowerCase();
  if (device.system === undefined) return uuid === undefined ? {} : { uuid };
  if (uuid === device.system.toLowerCase()) return { uuid, isPinned: true };
  const message = `${deviceLabel('ipmi', device)}: its GUID is ${uuid ?? 'unknown'}, but \`power.ipmi.system\` is ${device.system}`;
  throw new IchorError('identity-mismatch', message, { hint: 'Another BMC has this address. Nothing was switched.' });
}

interface SessionOptions {
  readonly suite: number;
  readonly level: string;
}

class Ipmitool {
  readonly #device: Device;
  readonly #access: DeviceAccess;
  readonly #label: string;
  /** The session options to try, in order. The last working one comes first. */
  #sessions: readonly SessionOptions[];

  constructor(device: Device, access: DeviceAccess) {
    this.#device = device;
    this.#access = access;
    this.#label = deviceLabel('ipmi', device);
    // New BMCs accept only suite 17, and old ones only 3. ipmitool's auto-detection costs ten seconds per call.
    const suites = device.cipherSuite === undefined ? [17, 3] : [device.cipherSuite];
    this.#sessions = ['ADMINISTRATOR', 'OPERATOR'].flatMap((level) => suites.map((suite) => ({ suite, level })));
  }

  async expect(words: readonly string[], line: RegExp, signal: AbortSignal): Promise<RegExpExecArray> {
    const { stdout, stderr } = await this.run(words, signal);
    const found = line.exec(stdout);
    if (found !== null) return found;

    const why = sanitizeDeviceText(stderr.trim().split('\n').at(-1) ?? '');
    throw new IchorError('failed', `${this.#label}: \`${words.join(' ')}\` failed (${why})`, {
      hint: 'The event log of the BMC may say more.',
    });
  }

  /** Rejects if no session could be established. */
  async run(words: readonly string[], signal: AbortSignal): Promise<ProgramResult> {
    for (const session of this.#sessions) {
      const result = await this.#callWhenFree(session, words, signal);
      const { stderr } = result;
      if (!stderr.includes('Unable to establish')) {
        this.#sessions = [...new Set([session, ...this.#sessions])];
        return result;
      }

      // Some BMCs report `invalid role` for a wrong cipher suite, so the error does not show which option is wrong.
      if (/algorithm|cipher suite|Privilege Level|\brole\b/i.test(stderr)) continue;
      if (stderr.includes('RAKP')) throw loginRefusedError('ipmi', this.#label);

      throw new IchorError('unreachable', `${this.#label}: it does not answer`, {
        hint: 'Check the address of the BMC, that IPMI over LAN is enabled, and that this computer has a route to its network (UDP).',
      });
    }

    const suites = this.#device.cipherSuite ?? '17 or 3';
    throw new IchorError(
      'permission-denied',
      `${this.#label}: it refuses a session for this user with cipher suite ${suites}`,
      {
        hint: 'Make the user an operator or administrator, or set `power.ipmi.cipherSuite` to a suite that the BMC supports.',
      },
    );
  }

  async #callWhenFree(session: SessionOptions, words: readonly string[], signal: AbortSignal): Promise<ProgramResult> {
    for (const pauseMs of [0, ...BUSY_PAUSES_MS]) {
      if (pauseMs > 0) await sleep(this.#access.clock, pauseMs, signal);
      const result = await this.#call(session, words, signal);
      if (!result.stderr.includes('insufficient resources for session')) return result;
    }
    throw new IchorError('unreachable', `${this.#label}: it has no free session`, {
      hint: 'Close other IPMI clients and consoles, or wait a minute for their sessions to expire.',
    });
  }

  async #call({ suite, level }: SessionOptions, words: readonly string[], signal: AbortSignal): Promise<ProgramResult> {
    const { wire, clock, login } = this.#access;
    const { username = '', password = '' } = (await login()) ?? {};
    const { host, port } = this.#device;

    // -v is needed to distinguish a wrong password from no response. -E reads the password from the environment.
    const session = ['-v', '-I', 'lanplus', '-H', host, '-p', String(port), '-U', username, '-E'];
    const command = ['ipmitool', ...session, '-L', level, '-C', String(suite), '-N', '2', '-R', '2', ...words];
    const env = { IPMITOOL_PASSWORD: password, LC_ALL: 'C' };

    return callWithDeadline({ clock, label: this.#label, ms: COMMAND_TIMEOUT_MS }, signal, (own) =>
      wire.run(command, env, own).catch((cause: unknown) => {
        if (!(cause instanceof IchorError) || cause.code !== 'unsupported') throw cause;
        throw new IchorError('unsupported', cause.message, { hint: 'Install ipmitool on this computer.' });
      }),
    );
  }
}
