/** Power control through smart plugs. A live outlet shows whether the machine is on only if the plug has a meter and `minWatts` is set. */
import { fieldsOf, textField, type Fields } from '../../base/record.ts';
import type { Plug } from '../../spec/power.ts';
import { createHttpDevice, deviceLabel, sanitizeDeviceText, loginRefusedError, type HttpDevice } from './device.ts';
import type { PowerMethod, PowerReading } from './port.ts';
import type { DeviceAccess } from './transport.ts';

interface Outlet {
  read(signal: AbortSignal): Promise<{ readonly isOn: unknown; readonly watts: unknown; readonly mac: unknown }>;
  /** With `backAfterMs` the plug switches on again by itself. */
  set(isOn: boolean, signal: AbortSignal, backAfterMs?: number): Promise<void>;
}

export function createShelly(plug: Plug, access: DeviceAccess, offMs: number): PowerMethod {
  const device = createHttpDevice('shelly', plug, access, 'challenge');
  const get = (path: string, signal: AbortSignal): Promise<Fields> => device.json({ path }, signal);
  const { outlet: id } = plug;

  return createPlugMethod(
    { name: 'shelly', plug, device, offMs },
    {
      async read(signal) {
        const { gen, mac } = await get('/shelly', signal);
        if (gen !== undefined) {
          const { output, apower } = await get(`/rpc/Switch.GetStatus?id=${id}`, signal);
          return { isOn: output, watts: apower, mac };
        }

        const { ison } = await get(`/relay/${id}`, signal);
        return { isOn: ison, mac, watts: plug.minWatts && (await get(`/meter/${id}`, signal))['power'] };
      },
      async set(isOn, signal, backAfterMs) {
        const { gen } = await get('/shelly', signal);
        const timer =
          backAfterMs === undefined
            ? ''
            : `&${gen === undefined ? 'timer' : 'toggle_after'}=${Math.ceil(backAfterMs / 1000)}`;
        const path =
          gen === undefined ? `/relay/${id}?turn=${isOn ? 'on' : 'off'}` : `/rpc/Switch.Set?id=${id}&on=${isOn}`;
        await get(path + timer, signal);
      },
    },
  );
}

/** Tasmota's `Delay` is given in tenths of a second, up to 3600. */
const MAX_DELAY_MS = 360_000;
/** A Tasmota `Backlog` holds at most 30 commands. */
const DELAY_COUNT = 20;
const COMMANDS_PER_READ = 3;

/**
 * Builds Tasmota `Delay` commands that last at least `ms`. Tasmota ends the current delay whenever it receives a command, so the wait is split
 * into short delays, with extra ones to make up for Ichor's own status read.
 */
function delayCommands(ms: number): readonly string[] {
  const eachMs = Math.min(MAX_DELAY_MS, Math.max(200, Math.ceil(ms / DELAY_COUNT / 100) * 100));
  return Array.from({ length: Math.ceil(ms / eachMs) + COMMANDS_PER_READ }, () => `Delay ${eachMs / 100}`);
}

export function createTasmota(plug: Plug, access: DeviceAccess, offMs: number): PowerMethod {
  const device = createHttpDevice('tasmota', plug, access, 'none');
  const power = `Power${plug.outlet}`;
  const ask = async (command: string, signal: AbortSignal): Promise<Fields> => {
    const login = await access.login();
    const words = { ...(login && { user: login.username, password: login.password }), cmnd: command };
    const query = Object.entries(words).map(([name, value]) => `${name}=${encodeURIComponent(value)}`);
    const answer = await device.json({ path: `/cm?${query.join('&')}` }, signal);
    if (textField(answer, 'WARNING')?.includes('password') === true)
      throw loginRefusedError('tasmota', deviceLabel('tasmota', plug));

    return answer;
  };

  return createPlugMethod(
    { name: 'tasmota', plug, device, offMs },
    {
      async read(signal) {
        const states = await ask(power, signal);
        const state = states[power.toUpperCase()] ?? (plug.outlet === 1 ? states['POWER'] : undefined);
        const network = plug.id === undefined ? {} : fieldsOf((await ask('Status 5', signal))['StatusNET']);
        const sensors = plug.minWatts === undefined ? {} : fieldsOf((await ask('Status 10', signal))['StatusSNS']);
        const watts = fieldsOf(sensors['ENERGY'])['Power'];

        return {
          isOn: state === 'ON' || (state === 'OFF' ? false : undefined),
          watts: Array.isArray(watts) ? watts[plug.outlet - 1] : watts,
          mac: network['Mac'],
        };
      },
      async set(isOn, signal, backAfterMs) {
        const now = `${power} ${isOn ? 'On' : 'Off'}`;
        await ask(
          backAfterMs === undefined ? now : `Backlog ${[now, ...delayCommands(backAfterMs), `${power} On`].join(';')}`,
          signal,
        );
      },
    },
  );
}

interface PlugOptions {
  readonly name: 'shelly' | 'tasmota';
  readonly plug: Plug;
  readonly device: HttpDevice;
  readonly offMs: number;
}

function createPlugMethod({ name, plug, device, offMs }: PlugOptions, outlet: Outlet): PowerMethod {
  const read = async (signal: AbortSignal): Promise<PowerReading> => {
    const { isOn, watts, mac } = await outlet.read(signal);
    const own = typeof mac === 'string' ? mac.replaceAll(':', '').toLowerCase() : 'unknown';
    if (plug.id !== undefined && own !== plug.id)
      throw device.error(
        'identity-mismatch',
        `its MAC address is ${sanitizeDeviceText(own)}, but \`power.${name}.id\` is ${plug.id}`,
        'Another plug has this address now. That plug was not switched.',
      );

    if (typeof isOn !== 'boolean')
      throw device.error('failed', `it has no outlet ${plug.outlet}`, `Check \`power.${name}.outlet\`.`);
    if (!isOn) return { state: 'off', isCut: true, detail: 'outlet off' };
    if (typeof watts !== 'number') return { state: 'unknown', detail: 'outlet on' };

    const state = plug.minWatts === undefined ? 'unknown' : watts >= plug.minWatts ? 'on' : 'off';
    return { state, detail: `outlet on, ${watts} W` };
  };

  // Use at least one second, because the plug treats a delay of zero as "no timer".
  const cycle = (ms: number, signal: AbortSignal): Promise<void> => outlet.set(false, signal, Math.max(1_000, ms));
  return {
    name,
    read,
    // Power on by cycling the outlet: a machine that has shut down starts again only when power is cut and restored.
    on: plug.acRestore ? (signal) => cycle(offMs, signal) : undefined,
    off: (signal) => outlet.set(false, signal),
    outlet: { restore: (signal) => outlet.set(true, signal), cycle },
  };
}
