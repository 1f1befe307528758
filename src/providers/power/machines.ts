/** Assembles each node's power methods, the most capable first. No secret is read and no device contacted until the node is used. */
import { IchorError } from '../../base/errors.ts';
import type { Clock } from '../../base/system.ts';
import { bitsOf, parseCidr, type Cidr } from '../../spec/ip.ts';
import type { Cluster, NodeSpec, SecretReference } from '../../spec/model.ts';
import { DEFAULT_POWER, type Device, type DeviceKind } from '../../spec/power.ts';
import type { NodeMachines } from '../proxmox/machines.ts';
import { createAmt } from './amt.ts';
import { createCommands } from './command.ts';
import { PowerControl } from './control.ts';
import { createIpmi } from './ipmi.ts';
import { createNetboot, NextBoot } from './next-boot.ts';
import { createPikvm } from './pikvm.ts';
import { createShelly, createTasmota } from './plugs.ts';
import type { BootServer, PowerMethod, PowerReport } from './port.ts';
import { createProxmoxPower } from './proxmox.ts';
import { createRedfish } from './redfish.ts';
import { createWakeOnLan } from './wake-on-lan.ts';
import type { DeviceAccess, Login, PowerTransport } from './transport.ts';
import { parseCredential } from '../../base/credential.ts';

export interface PowerDependencies {
  readonly cluster: Cluster;
  readonly clock: Clock;
  readonly wire: PowerTransport;
  readonly secret: (reference: SecretReference) => Promise<string>;
  /** Reads the CA certificate file named in a device's `ca` setting. */
  readonly authority: (path: string) => Promise<string>;
  readonly bootServer: (node: string) => BootServer;
  readonly machines?: NodeMachines;
  /** If set, this login is used for every device instead of the credentials in the cluster file. */
  readonly sampleLogin?: Login;
}

export interface MachinePower {
  readonly control: PowerControl;
  readonly nextBoot: NextBoot;
  read(signal: AbortSignal): Promise<PowerReport>;
}

/** Returns a node's power control, cached per node. */
export type PowerLookup = (node: NodeSpec) => MachinePower;

export function createPowerLookup(deps: PowerDependencies): PowerLookup {
  const known = new Map<string, MachinePower>();
  return (node) => {
    const power = known.get(node.name) ?? machinePower(deps, node);
    known.set(node.name, power);
    return power;
  };
}

function machinePower(deps: PowerDependencies, node: NodeSpec): MachinePower {
  const { offMs, bootMs } = node.power ?? DEFAULT_POWER;
  const server = deps.bootServer(node.name);
  const control = new PowerControl(createPowerMethods(deps, node, server), { clock: deps.clock, offMs });

  return {
    control,
    nextBoot: new NextBoot({ control, server, forMs: offMs + bootMs }),
    read: async (signal) => ({ methods: await control.read(signal), wipes: (await server.read()).wipes }),
  };
}

function createPowerMethods(deps: PowerDependencies, node: NodeSpec, server: BootServer): readonly PowerMethod[] {
  const { cluster, machines, secret } = deps;
  const { redfish, ipmi, amt, pikvm, command, wol, shelly, tasmota, netboot, offMs } = node.power ?? DEFAULT_POWER;
  const { macs } = node.identity;
  const access = (kind: DeviceKind, device: Device): DeviceAccess => createDeviceAccess(deps, kind, device);
  const secrets = async (): Promise<Record<string, string>> =>
    Object.fromEntries(
      await Promise.all(Object.entries(command?.env ?? {}).map(async ([name, one]) => [name, await secret(one)])),
    );

  return [
    node.proxmox?.api && machines && createProxmoxPower(node, machines),
    redfish && createRedfish(redfish, access('redfish', redfish)),
    ipmi && createIpmi(ipmi, access('ipmi', ipmi)),
    amt && createAmt(amt, access('amt', amt)),
    pikvm && createPikvm(pikvm, access('pikvm', pikvm)),
    command &&
      createCommands(command, { ...deps, secrets, env: { ICHOR_CLUSTER: cluster.name, ICHOR_NODE: node.name } }),
    wol && macs.length > 0
      ? createWakeOnLan({ macs, broadcast: wol.broadcast ?? broadcastAddressFor(cluster, node) }, deps)
      : undefined,
    shelly && createShelly(shelly, access('shelly', shelly), offMs),
    tasmota && createTasmota(tasmota, access('tasmota', tasmota), offMs),
    netboot ? createNetboot(server) : undefined,
  ].filter((method) => method !== undefined);
}

function createDeviceAccess(
  { wire, clock, secret, authority, sampleLogin }: PowerDependencies,
  kind: DeviceKind,
  device: Device,
): DeviceAccess {
  const { host, login, fingerprint, ca, isInsecure } = device;
  return {
    wire,
    clock,
    trust: async () => ({ fingerprint, isInsecure, caPem: ca === undefined ? undefined : await authority(ca) }),
    async login() {
      // An empty host would mean this computer.
      if (host === '')
        throw new IchorError('invalid-input', `\`power.${kind}.address\` is not a valid address`, {
          hint: 'Use HOST, HOST:PORT or a URL.',
        });

      if (sampleLogin !== undefined || login === undefined) return sampleLogin;

      const text = parseCredential(
        'password',
        await secret(login.secret),
        `the secret of \`power.${kind}.credentials\``,
      );
      if (login.username !== undefined) return { username: login.username, password: text };

      const colon = text.indexOf(':');
      if (colon >= 0) return { username: text.slice(0, colon), password: text.slice(colon + 1) };

      throw new IchorError('secret-unavailable', `the secret of \`power.${kind}.credentials\` is not USER:PASSWORD`, {
        hint: 'Put the user name and a colon before the password, or write `credentials: {username: …, password: …}`.',
      });
    },
  };
}

/** The last address of the node's IPv4 network. */
function broadcastAddressFor({ network }: Cluster, { address }: NodeSpec): string | undefined {
  const subnet = parseCidr(address.kind === 'static' ? `${address.ip}/${address.prefix}` : (network.subnet ?? ''));
  return subnet === undefined || bitsOf(subnet.ip) !== 32 ? undefined : lastAddress(subnet);
}

function lastAddress({ ip, prefix }: Cidr): string {
  return ip
    .toByteArray()
    .map((byte, index) => byte | (0xff >> Math.min(8, Math.max(0, prefix - 8 * index))))
    .join('.');
}
