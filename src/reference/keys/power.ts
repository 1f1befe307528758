/** Keys of power management. */
import type { KeyEntries } from './key-entry.ts';

export const POWER_KEYS: KeyEntries = {
  power: ['How the machine is powered on and off.', 'none', '{ wol: true }', 'none'],
  'power.redfish': ['A BMC that speaks Redfish.', 'none', '{ address: 10.0.9.11 }', 'none'],
  'power.redfish.address': ['The address of the BMC.', 'required', '10.0.9.11', 'none'],
  'power.redfish.credentials': [
    'The login of the BMC.',
    'none',
    '{ username: admin, password: { env: BMC_PASSWORD } }',
    'none',
  ],
  'power.redfish.credentials.username': ['The user name.', 'required', 'admin', 'none'],
  'power.redfish.credentials.password': ['The password.', 'required', '{ env: BMC_PASSWORD }', 'none'],
  'power.redfish.system': ['The id of the system, where the BMC manages several.', 'none', '"1"', 'none'],
  'power.redfish.fingerprint': [
    'Pins the certificate of the BMC by its SHA-256 fingerprint.',
    'none',
    'a1b2c3d4a1b2c3d4a1b2c3d4a1b2c3d4a1b2c3d4a1b2c3d4a1b2c3d4a1b2c3d4',
    'none',
  ],
  'power.ipmi': ['A BMC that speaks IPMI.', 'none', '{ address: 10.0.9.11 }', 'none'],
  'power.wol': ['Wake-on-LAN.', 'none', 'true', 'none'],
  'power.wol.broadcast': ['The broadcast address for the magic packet.', 'none', '10.0.4.255', 'none'],
};
