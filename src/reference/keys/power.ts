/** Keys of power management. None of them changes a node. */
import type { KeyEntries, KeyEntry } from './key-entry.ts';

type Entries = Readonly<Record<string, readonly [description: string, byDefault: string, example: string]>>;

const LOGIN: Entries = {
  address: [
    'The host name or IP address of the device, with a port or as a URL where needed.',
    'required',
    '10.0.9.11',
  ],
  credentials: ['A reference to `USER:PASSWORD`, or `username` and `password`.', 'none', '{ env: BMC_LOGIN }'],
};

const TLS: Entries = {
  fingerprint: ['Pins the certificate of the device by its SHA-256 fingerprint.', 'none', 'a1b2c3d4'.repeat(8)],
  ca: ['A file with the CA that signed the certificate of the device.', "the system's authorities", 'bmc-ca.pem'],
  insecure: ['Accepts any certificate.', '`false`', 'true'],
};

const PLUG: Entries = {
  ...LOGIN,
  'credentials.username': ['The user name.', 'required', 'admin'],
  'credentials.password': ['The password.', 'required', '{ env: BMC_PASSWORD }'],
  outlet: ['The outlet of the machine.', 'the first: 0 on Shelly, 1 on Tasmota', '2'],
  id: [
    "The plug's own MAC address. Ichor never switches a plug that has a different one.",
    'none',
    '"a8:03:2a:00:00:01"',
  ],
  acRestore: ['Declares that the firmware starts the machine when the power returns.', '`false`', 'true'],
  minWatts: ['The power draw in watts below which the machine counts as off.', 'none', '8'],
};

function within(parent: string, entries: Entries): Entries {
  return Object.fromEntries(Object.entries(entries).map(([key, entry]) => [`${parent}.${key}`, entry]));
}

const DEVICE = '{ address: 10.0.9.11 }';

const KEYS: Entries = {
  power: [
    'How the machine is powered on and off. You can combine several methods.',
    'Ichor asks you to do it by hand',
    '{ wol: true }',
  ],
  ...within('power', {
    wol: ["Wake-on-LAN, to the machine's `mac`. It can only power on.", '`false`', 'true'],
    'wol.broadcast': ['Where the magic packet goes.', "the broadcast address of the node's subnet", '10.0.4.255'],
    shelly: ['A Shelly plug or relay, of any generation.', 'none', '{ address: 10.0.9.11, acRestore: true }'],
    ...within('shelly', PLUG),
    tasmota: ['A smart plug that runs Tasmota.', 'none', '{ address: 10.0.9.11, acRestore: true }'],
    command: [
      'Your own programs. They run in the directory of the cluster file, with `ICHOR_CLUSTER` and `ICHOR_NODE` set.',
      'none',
      '{ on: [./pdu, "on"], off: [./pdu, "off"] }',
    ],
    'command.status': [
      'Reports the power state. The last line of its output must end with `on` or `off`.',
      'none',
      '[./pdu, status]',
    ],
    'command.on': ['Powers the machine on.', 'none', '[./pdu, "on"]'],
    'command.off': ['Cuts the power.', 'none', '[./pdu, "off"]'],
    'command.boot': [
      'Sets the source of the next boot to `ICHOR_BOOT`, with `ICHOR_BOOT_URL`. `none` clears it.',
      'none',
      '[./next-boot]',
    ],
    'command.env': ['Secrets that the programs get as environment variables.', 'none', '{ TOKEN: { env: PDU_TOKEN } }'],
    manual: [
      'Asks you to act by hand if no other method can do the job. With `false`, Ichor fails instead.',
      '`true`',
      'false',
    ],
    'manual.on': ['Instructions for powering the machine on by hand.', 'none', 'press the left button on shelf 2'],
    'manual.off': ['Instructions for cutting its power by hand.', 'none', 'pull the red plug'],
    'manual.bootMenu': ['The key that opens its boot menu.', 'none', 'F12'],
    netboot: [
      'Declares that the firmware tries the network first, so `ichor serve netboot` chooses what boots.',
      '`false`',
      'true',
    ],
    redfish: ['A BMC that speaks Redfish.', 'none', DEVICE],
    ...within('redfish', { ...LOGIN, ...TLS }),
    'redfish.system': ['The id, UUID or serial number of the system, where the BMC has several.', 'none', '"1"'],
    ipmi: ['A BMC that speaks IPMI 2.0. It needs `ipmitool`.', 'none', DEVICE],
    ...within('ipmi', LOGIN),
    'ipmi.cipherSuite': ['The cipher suite of the session.', '17, then 3', '8'],
    'ipmi.system': [
      "The GUID that the BMC reports, if it differs from the machine's UUID.",
      'none',
      '4c4c4544-0042-3510-8052-b4c04f4a3732',
    ],
    'ipmi.fingerprint': ['Has no effect: IPMI has no certificates.', 'none', 'none'],
    pikvm: ['A PiKVM with its ATX board.', 'none', DEVICE],
    ...within('pikvm', { ...LOGIN, ...TLS }),
    amt: ['Intel AMT. It has never been tested on a real machine.', 'none', DEVICE],
    ...within('amt', { ...LOGIN, ...TLS }),
    offTime: ['How long the machine stays off in a power cycle.', '`10s`', '30s'],
    bootTimeout: ['How long Talos may take to become reachable after a start.', '`20m`', '40m'],
    console: [
      "The address or command of the machine's console.",
      'the console of the BMC or PiKVM',
      'ssh -p 2200 root@10.0.9.11',
    ],
  }),
};

export const POWER_KEYS: KeyEntries = Object.fromEntries(
  Object.entries(KEYS).map(([key, entry]): [string, KeyEntry] => [key, [...entry, 'none']]),
);
