/** The model of a node's `power` key: how its machine is powered on and off. A VM with `proxmox.url` does not need the key. */
import { parseIp } from './ip.ts';
import type { SecretReference } from './model.ts';
import type { PowerInput } from './schema/power.ts';
import { resolveRelativeToFile, parseSecretReference } from './secret-reference.ts';

export interface PowerSpec {
  readonly wol?: { readonly broadcast?: string };
  readonly shelly?: Plug;
  readonly tasmota?: Plug;
  readonly command?: PowerCommands;
  /** False turns off prompts for manual power actions. */
  readonly manual: false | { readonly [Key in 'on' | 'off' | 'bootMenu']?: string | undefined };
  /** True if the firmware tries network boot first. */
  readonly netboot: boolean;
  readonly redfish?: Device;
  readonly ipmi?: Device;
  readonly pikvm?: Device;
  readonly amt?: Device;
  readonly offMs: number;
  readonly bootMs: number;
  readonly console?: string;
  /** The raw input, which lint checks for plaintext secrets. */
  readonly written?: unknown;
}

export const DEVICE_KINDS = ['redfish', 'ipmi', 'amt', 'pikvm', 'shelly', 'tasmota'] as const;
export type DeviceKind = (typeof DEVICE_KINDS)[number];

export interface Device {
  /** The device's host name or IP address. Empty if `address` is invalid, which lint reports. */
  readonly host: string;
  readonly port: number;
  readonly isTls: boolean;
  /** The device's credentials. If `username` is absent, the secret has the form USER:PASSWORD. */
  readonly login?: { readonly username?: string; readonly secret: SecretReference };
  /** The SHA-256 fingerprint of the device's TLS certificate, in lower-case hexadecimal without colons. */
  readonly fingerprint?: string;
  /** The CA file's path, resolved against the cluster file's folder. */
  readonly ca?: string;
  readonly isInsecure?: boolean;
  readonly system?: string;
  /** The IPMI cipher suite id. Other device kinds do not use it. */
  readonly cipherSuite?: number;
}

export interface Plug extends Device {
  readonly outlet: number;
  /** The plug's MAC address, in lower-case hexadecimal without colons. */
  readonly id?: string;
  readonly acRestore: boolean;
  readonly minWatts?: number;
}

export type PowerCommands = { readonly [Verb in 'status' | 'on' | 'off' | 'boot']?: readonly string[] | undefined } & {
  readonly env: Readonly<Record<string, SecretReference>>;
};

/** The settings of a node without a `power` key. */
export const DEFAULT_POWER: PowerSpec = { manual: {}, netboot: false, offMs: 10_000, bootMs: 20 * 60_000 };

const PORTS: Readonly<Record<DeviceKind, { readonly plain: number; readonly tls: number; readonly isTls: boolean }>> = {
  redfish: { plain: 80, tls: 443, isTls: true },
  pikvm: { plain: 80, tls: 443, isTls: true },
  amt: { plain: 16_992, tls: 16_993, isTls: true },
  ipmi: { plain: 623, tls: 623, isTls: false },
  shelly: { plain: 80, tls: 443, isTls: false },
  tasmota: { plain: 80, tls: 443, isTls: false },
};

export function powerOf(written: PowerInput, file: string): PowerSpec {
  const { wol = false, manual = true, shelly, tasmota, command, redfish, ipmi, pikvm, amt } = written;
  const references = Object.entries(command?.env ?? {}).flatMap(([name, value]) => {
    const reference = parseSecretReference(value, file);
    return reference === undefined ? [] : [[name, reference] as const];
  });

  return {
    ...(wol !== false && { wol: wol === true ? {} : wol.broadcast === undefined ? {} : { broadcast: wol.broadcast } }),
    shelly: shelly && plugOf('shelly', shelly, file),
    tasmota: tasmota && plugOf('tasmota', tasmota, file),
    command: command && { ...command, env: Object.fromEntries(references) },
    manual: manual === true ? {} : manual,
    netboot: written.netboot === true,
    redfish: redfish && deviceOf('redfish', redfish, file),
    ipmi: ipmi && deviceOf('ipmi', ipmi, file),
    pikvm: pikvm && deviceOf('pikvm', pikvm, file),
    amt: amt && deviceOf('amt', amt, file),
    offMs: millisecondsOf(written.offTime) ?? DEFAULT_POWER.offMs,
    bootMs: millisecondsOf(written.bootTimeout) ?? DEFAULT_POWER.bootMs,
    console: written.console,
    written,
  };
}

/** The machine's console: a URL, or a command that opens the serial console. */
export function consoleOf({ console: own, pikvm, redfish, amt, ipmi }: PowerSpec): string | undefined {
  if (own !== undefined) return own;
  if (pikvm !== undefined) return `${urlOf(pikvm)}/kvm/`;

  const web = redfish ?? amt;
  if (web !== undefined) return `${urlOf(web)}/`;
  if (ipmi === undefined) return undefined;

  const port = ipmi.port === PORTS.ipmi.plain ? '' : ` -p ${ipmi.port}`;
  return `ipmitool -I lanplus -H ${ipmi.host}${port} -U ${ipmi.login?.username ?? 'USER'} -a sol activate`;
}

/** Whether Ichor can power the machine on without a person. */
export function canPowerOnUnattended({ wol, shelly, tasmota, command, redfish, ipmi, pikvm, amt }: PowerSpec): boolean {
  const device = wol ?? command?.on ?? redfish ?? ipmi ?? pikvm ?? amt;
  return device !== undefined || shelly?.acRestore === true || tasmota?.acRestore === true;
}

/** The device's base URL, without a path. */
function urlOf({ host, port, isTls }: Pick<Device, 'host' | 'port' | 'isTls'>): string {
  const name = host.includes(':') ? `[${host}]` : host;
  return `${isTls ? 'https' : 'http'}://${name}${port === (isTls ? 443 : 80) ? '' : `:${port}`}`;
}

function plugOf(kind: 'shelly' | 'tasmota', written: NonNullable<PowerInput['shelly']>, file: string): Plug {
  return {
    ...deviceOf(kind, written, file),
    outlet: written.outlet ?? (kind === 'shelly' ? 0 : 1),
    acRestore: written.acRestore === true,
    id: written.id?.replaceAll(/[:-]/g, '').toLowerCase(),
    minWatts: written.minWatts,
  };
}

function deviceOf(
  kind: DeviceKind,
  written: NonNullable<PowerInput['redfish'] & PowerInput['ipmi']>,
  file: string,
): Device {
  const { address, credentials, fingerprint, ca, insecure, system, cipherSuite } = written;
  const pair = typeof credentials === 'object' && 'username' in credentials ? credentials : undefined;
  const secret = parseSecretReference(pair?.password ?? credentials, file);

  return {
    ...parseDeviceAddress(kind, address),
    login: secret && { username: pair?.username, secret },
    fingerprint: fingerprint?.replaceAll(/^sha256[:=]|:/gi, '').toLowerCase(),
    ca: ca === undefined ? undefined : resolveRelativeToFile(file, ca),
    isInsecure: insecure,
    system,
    cipherSuite,
  };
}

function parseDeviceAddress(kind: DeviceKind, address: string): Pick<Device, 'host' | 'port' | 'isTls'> {
  const [, scheme, rest = ''] = /^(?:([\w+-]+):\/\/)?([^/]*)/.exec(address) ?? [];
  const isTls = kind !== 'ipmi' && (scheme === undefined ? PORTS[kind].isTls : !scheme.endsWith('http'));
  const usual = PORTS[kind][isTls ? 'tls' : 'plain'];
  if (parseIp(rest) !== undefined) return { host: rest, port: usual, isTls };
  const [, bracketed, name, port = usual] = /^(?:\[([\da-f:.]+)\]|(\w[\w.-]*))(?::(\d{1,5}))?$/i.exec(rest) ?? [];
  return { host: Number(port) > 65_535 ? '' : (bracketed ?? name ?? ''), port: Number(port), isTls };
}

function millisecondsOf(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  return Number.parseInt(text, 10) * (text.endsWith('s') ? 1_000 : text.endsWith('m') ? 60_000 : 3_600_000);
}
