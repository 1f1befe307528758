/** Power control by the user's own programs. They run without a shell, and get the node's name and their secrets in the environment. */
import { IchorError } from '../../base/errors.ts';
import type { PowerCommands } from '../../spec/power.ts';
import { sanitizeDeviceText, callWithDeadline } from './device.ts';
import type { BootChoice, PowerMethod, PowerReading } from './port.ts';
import type { DeviceAccess } from './transport.ts';

const COMMAND_MS = 2 * 60_000;

export interface PowerCommandOptions extends Pick<DeviceAccess, 'wire' | 'clock'> {
  /** `ICHOR_CLUSTER` and `ICHOR_NODE`. */
  readonly env: Readonly<Record<string, string>>;
  readonly secrets: () => Promise<Readonly<Record<string, string>>>;
}

export function createCommands(
  commands: PowerCommands,
  { wire, clock, env, secrets }: PowerCommandOptions,
): PowerMethod {
  const run = async (verb: 'status' | 'on' | 'off' | 'boot', signal: AbortSignal, more = {}): Promise<string> => {
    const label = `\`power.command.${verb}\``;
    const hidden = await secrets();
    const { code, stdout, stderr } = await callWithDeadline({ clock, label, ms: COMMAND_MS }, signal, (own) =>
      wire.run(commands[verb] ?? [], { ...hidden, ...env, ...more, ICHOR_POWER: verb }, own),
    );
    const lastLine = (text: string): string => {
      let safe = text;
      for (const secret of Object.values(hidden)) safe = safe.replaceAll(secret, '***');
      return sanitizeDeviceText(safe.trim().split('\n').at(-1) ?? '');
    };
    if (code === 0) return lastLine(stdout);

    throw new IchorError('failed', `${label} ended with ${code}: ${lastLine(`${stdout}\n${stderr}`) || 'no output'}`, {
      hint: 'Run that command by hand in the directory of the cluster file.',
    });
  };
  const read = async (signal: AbortSignal): Promise<PowerReading> => {
    const line = await run('status', signal);
    // Only the last word counts, as in `Chassis Power is on`.
    const word = /\b(on|off)$/i.exec(line)?.[1]?.toLowerCase();
    return word === 'on' || word === 'off' ? { state: word } : { state: 'unknown', detail: `it printed "${line}"` };
  };
  const set = async ({ source, url = '' }: BootChoice, signal: AbortSignal): Promise<void> =>
    void (await run('boot', signal, { ICHOR_BOOT: source, ICHOR_BOOT_URL: url }));

  return {
    name: 'command',
    read: commands.status ? read : undefined,
    on: commands.on && (async (signal) => void (await run('on', signal))),
    off: commands.off && (async (signal) => void (await run('off', signal))),
    boot: commands.boot && {
      sources: ['disk', 'pxe', 'http', 'usb', 'cd', 'bios'],
      isReadBack: false,
      set,
      clear: async (signal) => void (await run('boot', signal, { ICHOR_BOOT: 'none' })),
    },
  };
}
