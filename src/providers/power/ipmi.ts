/** A BMC with IPMI 2.0, by `ipmitool`. It exits with 0 also when the BMC refuses, so only the expected line counts as success. */
import { IchorError } from '../../base/errors.ts';
import { optional } from '../../base/record.ts';
import type { Device } from '../../spec/power.ts';
import { labelOf, ORDER_MS, quoted, refusedLogin, within } from './device.ts';
import type { BootSource, ControlledMachine, PowerMethod, PowerReading } from './port.ts';
import type { DeviceAccess, ProgramResult } from './wire.ts';

/** The word of `chassis bootdev`, and bits 5 to 2 of the second byte of the boot flags. `floppy` means any removable medium. */
const DEVICES: readonly (readonly [BootSource, string, number])[] = [
  ['pxe', 'pxe', 1],
  ['disk', 'disk', 2],
  ['bios', 'bios', 6],
  ['usb', 'floppy', 15],
];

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
      // The firmware clears the highest bit when it has used the choice. Some BMCs keep no flags at all.
      const selector =
        first === '00' || Number.parseInt(first, 16) >= 0x80 ? (Number.parseInt(second, 16) >> 2) & 15 : 0;
      const nextBoot = DEVICES.find(([, , code]) => code === selector)?.[0];
      return { state: state === 'on' ? 'on' : 'off', machine, ...optional('nextBoot', nextBoot) };
    },
    on: power('on'),
    off: power('off'),
    shutDown: power('soft'),
    boot: {
      sources: DEVICES.map(([source]) => source),
      isReadBack: true,
      async set({ source }, signal) {
        // Else the BMC forgets the choice after 60 s, and a shutdown takes longer. Some BMCs refuse this.
        await tool.run(['raw', '0x00', '0x08', '0x03', '0x08'], signal);
        // Without `efiboot` it asks for a legacy boot, which UEFI-only boards ignore.
        await bootdev([DEVICES.find(([one]) => one === source)?.[1] ?? 'none', 'options=efiboot'], signal);
      },
      clear: (signal) => bootdev(['none'], signal),
    },
  };
}

async function readMachine(tool: Ipmitool, device: Device, signal: AbortSignal): Promise<ControlledMachine> {
  const { stdout } = await tool.run(['mc', 'guid'], signal);
  const uuid = /GUID\s*: ([\da-f-]{36})/i.exec(stdout)?.[1]?.toLowerCase();
  if (device.system === undefined) return optional('uuid', uuid);
  if (uuid === device.system.toLowerCase()) return { uuid, isPinned: true };
  const message = `${labelOf('ipmi', device)}: its GUID is ${uuid ?? 'unknown'}, and \`power.ipmi.system\` says ${device.system}`;
  throw new IchorError('identity-mismatch', message, { hint: 'Another BMC has this address. Nothing was switched.' });
}

class Ipmitool {
  readonly #device: Device;
  readonly #access: DeviceAccess;
  readonly #label: string;
  /** New BMCs take only suite 17, and old ones only 3. To let ipmitool find out costs ten seconds a call. */
  #suite = '17';
  #level = 'ADMINISTRATOR';

  constructor(device: Device, access: DeviceAccess) {
    this.#device = device;
    this.#access = access;
    this.#label = labelOf('ipmi', device);
  }

  async expect(words: readonly string[], line: RegExp, signal: AbortSignal): Promise<RegExpExecArray> {
    const { stdout, stderr } = await this.run(words, signal);
    const found = line.exec(stdout);
    if (found !== null) return found;
    const why = quoted(stderr.trim().split('\n').at(-1) ?? '');
    throw new IchorError('failed', `${this.#label}: \`${words.join(' ')}\` failed (${why})`, {
      hint: 'The event log of the BMC may say more.',
    });
  }

  /** Rejects unless there was a session. */
  async run(words: readonly string[], signal: AbortSignal): Promise<ProgramResult> {
    const result = await this.#call(words, signal);
    const { stderr } = result;
    if (!stderr.includes('Unable to establish')) return result;
    if (this.#suite === '17' && /algorithm|cipher suite/i.test(stderr)) this.#suite = '3';
    else if (this.#level !== 'OPERATOR' && /Privilege Level|\brole\b/.test(stderr)) this.#level = 'OPERATOR';
    else if (/RAKP|Privilege Level|\brole\b/.test(stderr)) throw refusedLogin('ipmi', this.#label);
    else
      throw new IchorError('unreachable', `${this.#label}: it does not answer`, {
        hint: 'Check its address, that IPMI over LAN is enabled, and that this computer has a route to its network (UDP).',
      });
    return this.run(words, signal);
  }

  async #call(words: readonly string[], signal: AbortSignal): Promise<ProgramResult> {
    const { wire, clock, login } = this.#access;
    const { username = '', password = '' } = (await login()) ?? {};
    const { host, port } = this.#device;
    // Only with -v a wrong password reads differently from silence. -E takes the password from the environment.
    const session = ['-v', '-I', 'lanplus', '-H', host, '-p', String(port), '-U', username, '-E'];
    const command = ['ipmitool', ...session, '-L', this.#level, '-C', this.#suite, '-N', '2', '-R', '2', ...words];
    const env = { IPMITOOL_PASSWORD: password, LC_ALL: 'C' };
    return within({ clock, label: this.#label, ms: ORDER_MS }, signal, (own) =>
      wire.run(command, env, own).catch((cause: unknown) => {
        if (!(cause instanceof IchorError) || cause.code !== 'unsupported') throw cause;
        throw new IchorError('unsupported', cause.message, { hint: 'Install ipmitool on this computer.' });
      }),
    );
  }
}
