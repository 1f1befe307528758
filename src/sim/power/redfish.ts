/** A simulated Redfish BMC, with the quirks that clients of real BMCs work around. */
import { fieldsOf, type Fields } from '../../base/record.ts';
import { json, type Board, type DeviceReply, type DeviceRequest, type HttpDevice } from './board.ts';
import { withBasicAuth } from './logins.ts';

/**
 * BMC quirks. `weak-etag`: sends a weak ETag but accepts only the strong one. `tasks`: a reset answers 202. `ami`: the boot override is
 * written to `/SD`. `supermicro`: the virtual drive is `UsbCd`, and the boot mode is required. `ilo`: rejects a boot mode, and any override
 * for a minute after power-on. `xcc`: media is inserted by PATCH. `blades`: has two systems. `deaf`: accepts every command and does nothing.
 * `dell`: the serial number is in `SKU`, and there is no `Usb` target.
 */
export type RedfishQuirk = 'weak-etag' | 'tasks' | 'ami' | 'supermicro' | 'ilo' | 'xcc' | 'blades' | 'deaf' | 'dell';

const SYSTEM = '/redfish/v1/Systems/1';
const DRIVE = '/redfish/v1/Managers/1/VirtualMedia/2';
/** The delay before a BMC reports a new power state. */
const LAG_MS = 3_000;
const POST_MS = 60_000;
const DONE: DeviceReply = { status: 204, headers: {}, body: '' };

const link = (path: string) => ({ '@odata.id': path });
const members = (...paths: readonly string[]) => ({ Members: paths.map(link) });

function refusal(status: number, id: string, text = id): DeviceReply {
  return json(
    {
      error: { message: 'See ExtendedInfo', '@Message.ExtendedInfo': [{ MessageId: `Base.1.8.${id}`, Message: text }] },
    },
    status,
  );
}

export function createRedfishBmc(board: Board, quirks: readonly RedfishQuirk[] = []): HttpDevice {
  const bmc = new RedfishBmc(board, new Set(quirks));
  return withBasicAuth((request) => bmc.answer(request));
}

class RedfishBmc {
  readonly #board: Board;
  readonly #quirks: ReadonlySet<RedfishQuirk>;
  readonly #targets: Readonly<Record<string, string>>;
  #startedAt = -Infinity;

  constructor(board: Board, quirks: ReadonlySet<RedfishQuirk>) {
    this.#board = board;
    this.#quirks = quirks;
    const cd: Record<string, string> = quirks.has('supermicro') ? { UsbCd: 'cd', Cd: 'none' } : { Cd: 'cd' };
    this.#targets = {
      Hdd: 'disk',
      Pxe: 'pxe',
      UefiHttp: 'http',
      ...(!quirks.has('dell') && { Usb: 'usb' }),
      BiosSetup: 'bios',
      ...cd,
    };
  }

  answer({ method, path, headers, body = '{}' }: DeviceRequest): DeviceReply {
    if (method === 'GET') {
      const resource = this.#resources()[path];
      return resource === undefined
        ? refusal(404, 'ResourceMissingAtURI')
        : json(resource, 200, { etag: this.#quirks.has('weak-etag') ? 'W/"1"' : '"1"' });
    }

    if (this.#quirks.has('deaf')) return DONE;

    const sent = fieldsOf(JSON.parse(body));
    if (method === 'POST') return this.#runAction(path, sent);
    if (headers['if-match'] !== '"1"')
      return refusal(headers['if-match'] === undefined ? 428 : 412, 'PreconditionFailed');
    if (path === DRIVE)
      return this.#quirks.has('xcc')
        ? this.#setVirtualMedia(sent['Inserted'] === true ? sent : {})
        : refusal(405, 'OperationNotAllowed');

    if (this.#quirks.has('ami') && path === SYSTEM) return refusal(400, 'OperationSupportedInFutureStateURI');

    return this.#setBootOverride(fieldsOf(sent['Boot']));
  }

  #resources(): Readonly<Record<string, Fields>> {
    const { machine, macs, media, nextBoot } = this.#board;
    const action = (name: string) => ({
      [`#VirtualMedia.${name}`]: { target: `${DRIVE}/Actions/VirtualMedia.${name}` },
    });
    const system = {
      Id: '1',
      UUID: machine.definition.uuid.toUpperCase(),
      SerialNumber: machine.definition.serial,
      ...(this.#quirks.has('dell') && {
        Manufacturer: 'Dell Inc.',
        SKU: machine.definition.serial,
        SerialNumber: 'CN0BOARD01',
      }),
      PowerState: machine.power ? 'On' : 'Off',
      Boot: {
        BootSourceOverrideEnabled: nextBoot === undefined ? 'Disabled' : 'Once',
        BootSourceOverrideTarget:
          Object.keys(this.#targets).find((target) => this.#targets[target] === nextBoot) ?? 'None',
        'BootSourceOverrideTarget@Redfish.AllowableValues': ['None', ...Object.keys(this.#targets)],
        BootSourceOverrideMode: 'UEFI',
      },
      EthernetInterfaces: link(`${SYSTEM}/EthernetInterfaces`),
      Links: { ManagedBy: [link('/redfish/v1/Managers/1')] },
      Actions: {
        '#ComputerSystem.Reset': {
          target: `${SYSTEM}/Actions/ComputerSystem.Reset`,
          'ResetType@Redfish.AllowableValues': ['On', 'ForceOff', 'GracefulShutdown'],
        },
      },
    };

    return {
      '/redfish/v1/': { Systems: link('/redfish/v1/Systems') },
      '/redfish/v1/Systems': this.#quirks.has('blades') ? members('/redfish/v1/Systems/0', SYSTEM) : members(SYSTEM),
      '/redfish/v1/Systems/0': { Id: '0', UUID: '5b1ade00-0000-4000-8000-0000000000aa', PowerState: 'On' },
      [SYSTEM]: system,
      [`${SYSTEM}/SD`]: system,
      [`${SYSTEM}/EthernetInterfaces`]: members(`${SYSTEM}/EthernetInterfaces/1`),
      [`${SYSTEM}/EthernetInterfaces/1`]: { MACAddress: macs[0]?.toUpperCase() },
      '/redfish/v1/TaskService/Tasks/1': { TaskState: 'Completed' },
      '/redfish/v1/Managers/1': { VirtualMedia: link('/redfish/v1/Managers/1/VirtualMedia') },
      '/redfish/v1/Managers/1/VirtualMedia': members('/redfish/v1/Managers/1/VirtualMedia/1', DRIVE),
      '/redfish/v1/Managers/1/VirtualMedia/1': { MediaTypes: ['Floppy', 'USBStick'], Inserted: false },
      [DRIVE]: {
        MediaTypes: ['CD', 'DVD'],
        Inserted: media !== undefined,
        Image: media ?? null,
        Actions: this.#quirks.has('xcc') ? {} : { ...action('InsertMedia'), ...action('EjectMedia') },
      },
    };
  }

  #runAction(path: string, sent: Fields): DeviceReply {
    if (path.endsWith('EjectMedia')) return this.#setVirtualMedia({});
    if (path.endsWith('InsertMedia'))
      return this.#board.media === undefined ? this.#setVirtualMedia(sent) : refusal(400, 'ResourceInUse');

    const board = this.#board;
    const type = sent['ResetType'];
    if (type === 'On' && board.machine.power) return refusal(409, 'NoOperation', 'Server is already powered on.');

    if (type === 'GracefulShutdown') board.pressButton();
    else if (type === 'On' || type === 'ForceOff')
      board.simulation.clock.setTimer(LAG_MS, () => board.power(type === 'On'));
    else return refusal(400, 'ActionParameterNotSupported');

    if (type === 'On') this.#startedAt = board.simulation.clock.now();
    return this.#quirks.has('tasks')
      ? json({ TaskState: 'Running' }, 202, { location: '/redfish/v1/TaskService/Tasks/1' })
      : DONE;
  }

  #setVirtualMedia({ Image: image, TransferProtocolType: protocol }: Fields): DeviceReply {
    if (image !== undefined && protocol === undefined)
      return refusal(400, 'ActionParameterMissing', 'TransferProtocolType is missing.');
    this.#board.media = typeof image === 'string' ? image : undefined;
    return DONE;
  }

  #setBootOverride(boot: Fields): DeviceReply {
    const { BootSourceOverrideEnabled: enabled, BootSourceOverrideTarget: target, BootSourceOverrideMode: mode } = boot;
    if (this.#quirks.has('ilo')) {
      if (this.#board.simulation.clock.now() - this.#startedAt < POST_MS)
        return refusal(400, 'UnableToModifyDuringSystemPOST');
      if (mode !== undefined || target === 'None') return refusal(400, 'PropertyNotWritable');
    }

    const source = this.#targets[String(target)];
    if (enabled !== 'Disabled' && (enabled !== 'Once' || source === undefined))
      return refusal(400, 'PropertyValueNotInList');

    const isKept = enabled === 'Once' && (mode !== undefined || !this.#quirks.has('supermicro'));
    this.#board.chooseBoot(isKept ? source : undefined);
    return DONE;
  }
}
