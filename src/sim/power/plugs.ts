/**
 * Simulated smart plugs with power meters. Switching an outlet off cuts the machine's power; switching it on starts the machine only with
 * `acRestore`.
 */
import { SIMULATED_LOGIN } from '../../base/world.ts';
import { json, type Board, type DeviceReply, type HttpDevice } from './board.ts';
import { withBasicAuth, withDigestAuth } from './logins.ts';

export interface Socket {
  readonly board: Board;
  readonly acRestore: boolean;
  /** The machine's power draw while running. */
  readonly watts: number;
}

export interface Strip {
  readonly mac: string;
  /** Sockets by outlet number. */
  readonly outlets: ReadonlyMap<number, Socket>;
}

const NOT_FOUND: DeviceReply = { status: 404, headers: {}, body: 'Not Found' };

function setOutlet({ board, acRestore }: Socket, isOn: boolean): void {
  if (board.hasMains === isOn) return;
  board.hasMains = isOn;
  if (!isOn || acRestore) board.power(isOn);
}

function wattsOf({ board, watts }: Socket): number {
  return board.machine.power ? watts : board.hasMains ? 0.4 : 0;
}

export function createShellyPlug({ mac, outlets }: Strip, generation: 1 | 2 = 2): HttpDevice {
  const relay: HttpDevice = ({ path }) => {
    const { pathname, searchParams: query } = new URL(path, 'http://plug');
    const [, endpoint, index] = pathname.split('/');
    const socket = outlets.get(Number(generation === 1 ? index : query.get('id')));
    if (socket === undefined || (endpoint === 'rpc') !== (generation === 2)) return NOT_FOUND;

    const [wanted, timer] =
      generation === 1 ? [query.get('turn'), query.get('timer')] : [query.get('on'), query.get('toggle_after')];
    const isOn = wanted === 'on' || wanted === 'true';
    if (wanted !== null) setOutlet(socket, isOn);
    if (timer !== null) socket.board.simulation.clock.setTimer(Number(timer) * 1000, () => setOutlet(socket, !isOn));
    if (generation === 2) return json({ output: socket.board.hasMains, apower: wattsOf(socket) });

    return json(endpoint === 'meter' ? { power: wattsOf(socket) } : { ison: socket.board.hasMains });
  };
  const guarded = generation === 1 ? withBasicAuth(relay) : withDigestAuth('SHA-256', relay);

  return (request) =>
    request.path === '/shelly'
      ? json({ mac: mac.toUpperCase(), ...(generation === 2 && { gen: 2 }) })
      : guarded(request);
}

export function createTasmotaPlug({ mac, outlets }: Strip): HttpDevice {
  const [first] = outlets.values();
  let backlog: { readonly commands: readonly string[]; readonly cancel: (() => void) | undefined } | undefined;
  const schedule = (commands: readonly string[], ms: number): void => {
    backlog?.cancel?.();
    const next = (): void => {
      backlog = undefined;
      run(commands);
    };
    backlog = { commands, cancel: first?.board.simulation.clock.setTimer(ms, next) };
  };
  const run = ([command = '', ...later]: readonly string[]): object => {
    const [, word, index, argument] = /^([a-z]+)(\d*) ?(.*)$/i.exec(command) ?? [];
    const socket = outlets.get(Number(index));
    if (word === 'Power' && socket !== undefined && argument !== '') setOutlet(socket, argument === 'On');

    if (later.length > 0) schedule(later, word === 'Delay' ? Number(argument) * 100 : 0);
    // A new command ends the pending delay in Tasmota's Backlog queue early.
    else if (backlog !== undefined) schedule(backlog.commands, 200);

    if (command === 'Status 5') return { StatusNET: { Mac: mac.toUpperCase().replaceAll(/..(?!$)/g, '$&:') } };
    if (command === 'Status 10') {
      const all = Array.from({ length: Math.max(...outlets.keys()) }, (_, at) => outlets.get(at + 1)).map((one) =>
        one ? wattsOf(one) : 0,
      );
      return { StatusSNS: { ENERGY: { Power: all.length === 1 ? all[0] : all } } };
    }

    if (word !== 'Power' || socket === undefined) return { Command: 'Unknown' };

    return { [outlets.size === 1 && index === '1' ? 'POWER' : `POWER${index}`]: socket.board.hasMains ? 'ON' : 'OFF' };
  };

  return ({ path }) => {
    const { pathname, searchParams: query } = new URL(path, 'http://plug');
    if (pathname !== '/cm') return NOT_FOUND;
    if (query.get('password') !== SIMULATED_LOGIN.password)
      return json({ WARNING: 'Need user=<username>&password=<password>' });
    return json(run((query.get('cmnd') ?? '').replace(/^Backlog /, '').split(';')));
  };
}
