/** A BMC with Redfish: power, the source of the next boot, and virtual media. */
import { fieldsOf, listField, textField, type Fields } from '../../base/record.ts';
import type { Device } from '../../spec/power.ts';
import { sanitizeDeviceText } from './device.ts';
import type { BootChoice, BootSource, PowerMethod, PowerReading, PowerState } from './port.ts';
import { isAccepted, linkOf, RedfishClient, type Resource } from './redfish-client.ts';
import { ejectMedia, insertMedia, type VirtualMediaContext } from './redfish-media.ts';
import type { DeviceAccess, HttpReply } from './transport.ts';

/** Redfish targets per boot source; the first that the BMC allows is used. Supermicro's virtual drive is `UsbCd`. */
const TARGETS: Readonly<Record<BootSource, readonly string[]>> = {
  disk: ['Hdd'],
  pxe: ['Pxe'],
  http: ['UefiHttp'],
  usb: ['Usb'],
  cd: ['UsbCd', 'Cd'],
  bios: ['BiosSetup'],
};
const SOURCES = ['disk', 'pxe', 'http', 'usb', 'cd', 'bios'] as const;

/** Transitional states count as on: a machine has power until it reaches `Off`. */
const STATES: Readonly<Record<string, PowerState>> = {
  On: 'on',
  PoweringOn: 'on',
  PoweringOff: 'on',
  Paused: 'on',
  Off: 'off',
};

export function createRedfish(device: Device, access: DeviceAccess): PowerMethod {
  const bmc = new RedfishSystem(device, access);
  return {
    name: 'redfish',
    read: (signal) => bmc.read(signal),
    on: (signal) => bmc.reset(['On', 'ForceOn', 'PushPowerButton'], signal),
    off: (signal) => bmc.reset(['ForceOff'], signal),
    shutDown: (signal) => bmc.reset(['GracefulShutdown', 'PushPowerButton'], signal),
    boot: {
      sources: SOURCES,
      isReadBack: true,
      set: (choice, signal) => bmc.setBoot(choice, signal),
      clear: (signal) => bmc.clearBoot(signal),
      insert: async (url, signal) => insertMedia(await bmc.media(signal), url),
      eject: async (signal) => ejectMedia(await bmc.media(signal)),
    },
  };
}

class RedfishSystem {
  readonly #client: RedfishClient;
  readonly #device: Device;
  readonly #access: DeviceAccess;
  #path: string | undefined;
  #macs: readonly string[] | undefined;

  constructor(device: Device, access: DeviceAccess) {
    this.#client = new RedfishClient(device, access);
    this.#device = device;
    this.#access = access;
  }

  async read(signal: AbortSignal): Promise<PowerReading> {
    const { fields } = await this.#system(signal);
    this.#macs ??= await this.#readMacs(fields, signal);
    const word = textField(fields, 'PowerState') ?? '';
    const progress = textField(fieldsOf(fields['BootProgress']), 'LastState');
    const detail = word.startsWith('Powering') ? word : word === 'On' && progress !== 'None' ? progress : undefined;

    return {
      state: STATES[word] ?? 'unknown',
      detail: detail && sanitizeDeviceText(detail),
      machine: {
        uuid: textField(fields, 'UUID')?.toLowerCase(),
        serial: serialOf(fields),
        macs: this.#macs,
      },
      nextBoot: currentBootOverride(fields),
      boots: SOURCES.filter((source) => bootTargetFor(fields, source) !== undefined),
    };
  }

  async reset(types: readonly string[], signal: AbortSignal): Promise<void> {
    const { path, fields } = await this.#system(signal);
    const action = fieldsOf(fieldsOf(fields['Actions'])['#ComputerSystem.Reset']);
    const info = textField(action, '@Redfish.ActionInfo');
    const parameters = info === undefined ? [] : listField((await this.#client.get(info, signal)).fields, 'Parameters');
    const allowed = [
      ...listField(action, 'ResetType@Redfish.AllowableValues'),
      ...parameters.flatMap((one) => listField(fieldsOf(one), 'AllowableValues')),
    ];
    const type = types.find((one) => allowed.length === 0 || allowed.includes(one));
    if (type === undefined)
      throw this.#client.error('unsupported', `it supports none of the reset types ${types.join(', ')}`);

    const target = textField(action, 'target') ?? `${path}/Actions/ComputerSystem.Reset`;
    const reply = await this.#client.post(target, { ResetType: type }, signal);
    if (!isAccepted(reply)) throw this.#client.refusal(type, reply);
  }

  async setBoot({ source, url }: BootChoice, signal: AbortSignal): Promise<void> {
    const system = await this.#system(signal);
    const boot = fieldsOf(system.fields['Boot']);
    const target = bootTargetFor(system.fields, source);
    if (target === undefined)
      throw this.#client.error(
        'unsupported',
        `it cannot boot from ${source}`,
        `The BMC offers ${sanitizeDeviceText(allowedTargets(system.fields).join(', '))}.`,
      );

    const wanted = {
      BootSourceOverrideTarget: target,
      BootSourceOverrideEnabled: 'Once',
      ...(source === 'http' && url !== undefined && { HttpBootUri: url }),
    };

    // Supermicro and AMI forget the boot mode unless it is sent again, but iLO rejects that field.
    const mode = textField(boot, 'BootSourceOverrideMode');
    const forms = mode === undefined ? [wanted] : [{ ...wanted, BootSourceOverrideMode: mode }, wanted];
    await this.#writeBoot(forms, `to boot from ${source}`, signal);
  }

  /** Tries three ways to clear the override: iLO keeps its boot target, and a BMC that cannot disable an override is set to boot from disk. */
  clearBoot(signal: AbortSignal): Promise<void> {
    const forms = [
      { BootSourceOverrideEnabled: 'Disabled', BootSourceOverrideTarget: 'None' },
      { BootSourceOverrideEnabled: 'Disabled' },
      { BootSourceOverrideEnabled: 'Once', BootSourceOverrideTarget: 'Hdd' },
    ];
    return this.#writeBoot(forms, 'to clear the boot override', signal);
  }

  async media(signal: AbortSignal): Promise<VirtualMediaContext> {
    return { client: this.#client, clock: this.#access.clock, system: await this.#system(signal), signal };
  }

  /** Tries each request body until one is accepted. iDRAC 10 and AMI accept it only on the system's pending-settings resource. */
  async #writeBoot(forms: readonly Fields[], what: string, signal: AbortSignal): Promise<void> {
    const system = await this.#system(signal);
    const refusals: HttpReply[] = [];
    const isTaken = async (resource: Resource, Boot: Fields): Promise<boolean> => {
      const reply = await this.#client.patch(resource, { Boot }, signal);
      if (!isAccepted(reply)) refusals.push(reply);
      return isAccepted(reply);
    };
    const settings = linkOf(fieldsOf(system.fields['@Redfish.Settings'])['SettingsObject']);

    for (const form of forms) {
      if (await isTaken(system, form)) return;
      const copy = refusals.at(-1)?.body.includes('FutureStateURI') === true ? `${system.path}/SD` : settings;
      if (copy !== undefined && (await isTaken(await this.#client.get(copy, signal), form))) return;
    }

    throw this.#client.refusal(what, refusals[0] ?? { status: 0, headers: {}, body: '' });
  }

  /** Finds the system resource. Throws if several match, since the first may be another blade. */
  async #system(signal: AbortSignal): Promise<Resource> {
    if (this.#path !== undefined) return this.#client.get(this.#path, signal);

    const { fields: root } = await this.#client.get('/redfish/v1/', signal);
    const systems = await this.#client.members(linkOf(root['Systems']), signal);
    const wanted = this.#device.system?.toLowerCase();
    const namesOf = ({ path, fields }: Resource): readonly (string | undefined)[] =>
      [path, ...['Id', 'UUID', 'SerialNumber', 'SKU'].map((key) => textField(fields, key))].map((name) =>
        name?.toLowerCase(),
      );
    const [system, second] = systems.filter((one) => wanted === undefined || namesOf(one).includes(wanted));
    if (system === undefined || second !== undefined)
      throw this.#client.error(
        'invalid-input',
        system === undefined ? `it has no system${wanted === undefined ? '' : ` ${wanted}`}` : 'it has several systems',
        `Set \`power.redfish.system\` to one of these: ${sanitizeDeviceText(systems.map(({ fields }) => textField(fields, 'Id')).join(', '))}.`,
      );

    this.#path = system.path;
    return system;
  }

  /** Many BMCs report only the onboard NICs, and some report no NICs at all. */
  async #readMacs(system: Fields, signal: AbortSignal): Promise<readonly string[]> {
    const ports = await this.#client.members(linkOf(system['EthernetInterfaces']), signal).catch(() => []);
    return ports.flatMap(({ fields }) => textField(fields, 'MACAddress')?.toLowerCase().replaceAll('-', ':') ?? []);
  }
}

/** The serial number that Talos reads from SMBIOS. On a Dell that is the service tag, which its BMC reports as `SKU`. */
function serialOf(system: Fields): string | undefined {
  const serviceTag = /^dell/i.test(textField(system, 'Manufacturer') ?? '') ? textField(system, 'SKU') : undefined;
  return (serviceTag || textField(system, 'SerialNumber'))?.trim();
}

function allowedTargets(system: Fields): readonly unknown[] {
  return listField(fieldsOf(system['Boot']), 'BootSourceOverrideTarget@Redfish.AllowableValues');
}

function bootTargetFor(system: Fields, source: BootSource): string | undefined {
  const allowed = allowedTargets(system);
  return allowed.length === 0 ? TARGETS[source].at(-1) : TARGETS[source].find((one) => allowed.includes(one));
}

function currentBootOverride(system: Fields): BootSource | undefined {
  const boot = fieldsOf(system['Boot']);
  if (boot['BootSourceOverrideEnabled'] === 'Disabled') return undefined;
  return SOURCES.find((source) => TARGETS[source].includes(textField(boot, 'BootSourceOverrideTarget') ?? ''));
}
