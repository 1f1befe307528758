/** The BMCs, plugs and network cards that a cluster file describes, wired to its simulated machines. */
import { socketKey } from '../../base/world.ts';
import type { NodeSpec } from '../../spec/model.ts';
import type { Device } from '../../spec/power.ts';
import type { Simulation } from '../simulation.ts';
import { Board, type DeviceReply, type DeviceRequest, type HttpDevice, type ProgramReply } from './board.ts';
import { createAmtDevice, createPikvmDevice, runIpmitool, runUserCommand, type IpmiQuirk } from './other-devices.ts';
import { createShellyPlug, createTasmotaPlug, type Socket } from './plugs.ts';
import { createRedfishBmc, type RedfishQuirk } from './redfish.ts';

export type DeviceCall =
  | ({ readonly kind: 'http'; readonly host: string; readonly port: number } & DeviceRequest)
  | { readonly kind: 'run'; readonly command: readonly string[]; readonly env: Readonly<Record<string, string>> }
  | { readonly kind: 'broadcast'; readonly hex: string };

/** Resolves to undefined if no device answers. */
export type PowerDevices = (call: DeviceCall) => Promise<DeviceReply | ProgramReply | undefined>;

export interface DeviceOptions {
  /** True if a boot server answers network boots. */
  readonly hasBootServer?: boolean;
  readonly redfish?: readonly RedfishQuirk[];
  readonly ipmi?: readonly IpmiQuirk[];
  readonly shellyGeneration?: 1 | 2;
}

/** Each node's devices are wired to the machine with the same name. */
export function createPowerDevices(
  nodes: readonly NodeSpec[],
  simulation: Simulation,
  options: DeviceOptions = {},
): PowerDevices {
  const wired = nodes.flatMap(({ name, power }) =>
    power === undefined ? [] : { name, power, board: new Board(simulation, name, options.hasBootServer === true) },
  );
  const servers = new Map<string, (request: DeviceRequest) => DeviceReply | undefined>();
  const strips = new Map<string, Map<number, Socket>>();

  for (const { name, power, board } of wired) {
    // A BMC runs on its machine's standby power.
    const onBoard = (device: HttpDevice) => (request: DeviceRequest) =>
      board.hasMains && simulation.names.includes(name) ? device(request) : undefined;

    if (power.redfish)
      servers.set(
        keyOf(power.redfish),
        withSystem(
          servers.get(keyOf(power.redfish)),
          power.redfish.system,
          onBoard(createRedfishBmc(board, options.redfish)),
        ),
      );

    if (power.amt) servers.set(keyOf(power.amt), onBoard(createAmtDevice(board)));
    if (power.pikvm) servers.set(keyOf(power.pikvm), createPikvmDevice(board));

    for (const plug of [power.shelly, power.tasmota].filter((one) => one !== undefined)) {
      const outlets = strips.get(keyOf(plug)) ?? new Map<number, Socket>();
      strips.set(
        keyOf(plug),
        outlets.set(plug.outlet, { board, acRestore: plug.acRestore, watts: 30 + (plug.minWatts ?? 0) }),
      );
      const strip = { mac: plug.id ?? 'a8032a000001', outlets };
      servers.set(
        keyOf(plug),
        plug === power.shelly ? createShellyPlug(strip, options.shellyGeneration) : createTasmotaPlug(strip),
      );
    }
  }

  const present = (): typeof wired => wired.filter(({ name }) => simulation.names.includes(name));
  return async (call) => {
    if (call.kind === 'http') return servers.get(keyOf(call))?.(call);
    if (call.kind === 'broadcast') {
      const wakes = (mac: string): boolean => call.hex === 'ff'.repeat(6) + mac.replaceAll(':', '').repeat(16);
      for (const { power, board } of present()) if (power.wol && board.macs.some(wakes)) board.power(true);
      return undefined;
    }

    const { command, env } = call;
    const own = present().find(({ name }) => name === env['ICHOR_NODE']);
    if (own !== undefined) return runUserCommand(own.board, env);

    const key = keyOf({
      host: command[command.indexOf('-H') + 1] ?? '',
      port: Number(command[command.indexOf('-p') + 1]),
    });

    return runIpmitool(
      present().find(({ power }) => power.ipmi && keyOf(power.ipmi) === key)?.board,
      command,
      env['IPMITOOL_PASSWORD'],
      options.ipmi,
    );
  };
}

function keyOf({ host, port }: Pick<Device, 'host' | 'port'>): string {
  return socketKey(host, port);
}

type Server = (request: DeviceRequest) => DeviceReply | undefined;

/** Serves the BMC's system under the id from the cluster file, alongside other nodes' systems at the same address. */
function withSystem(others: Server | undefined, system: string | undefined, own: Server): Server {
  if (system === undefined || (system === '1' && others === undefined)) return own;

  const id = encodeURIComponent(system);
  return (request) => {
    const isOwn = new RegExp(`^/redfish/v1/(Systems|Managers)/${id.replaceAll('.', String.raw`\.`)}(?=/|$)`).exec(
      request.path,
    );
    if (isOwn === null && others !== undefined && request.path !== '/redfish/v1/Systems') return others(request);

    const reply = own({
      ...request,
      path: isOwn === null ? request.path : `/redfish/v1/${isOwn[1]}/1${request.path.slice(isOwn[0].length)}`,
    });
    const body =
      reply?.body
        .replaceAll(/(Systems|Managers)\/1/g, `$1/${id}`)
        .replace('"Id":"1"', `"Id":${JSON.stringify(system)}`) ?? '';
    const listed = isOwn === null ? /\[(.+)\]/.exec(others?.(request)?.body ?? '')?.[1] : undefined;

    return reply && { ...reply, body: listed === undefined ? body : body.replace('[', `[${listed},`) };
  };
}
