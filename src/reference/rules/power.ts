/** Rules about power control. */
import type { RuleEntries } from './rule-entry.ts';

export const POWER_RULES = {
  'power-address': [
    'warning',
    'The address of a BMC or plug is not valid.',
    'Write HOST, HOST:PORT or a URL.',
    'advice',
  ],
  'power-fingerprint': [
    'warning',
    'A pinned fingerprint is not a SHA-256 digest.',
    'Copy it from `ichor power status`.',
    'advice',
  ],
  'power-insecure': [
    'warning',
    "Ichor would send a password to a BMC or plug without verifying the device's identity.",
    'Use https, and pin the certificate.',
    'advice',
  ],
  'power-shared': ['error or warning', 'Two nodes have the same outlet or BMC.', 'Give each node its own.', 'advice'],
  'power-stays-off': [
    'warning',
    'A plug can cut the power, but nothing starts the machine again.',
    'Write `acRestore: true`, or add `wol`.',
    'advice',
  ],
  'power-wol-without-mac': ['warning', 'A node has Wake-on-LAN, but no MAC address.', 'Write `mac`.', 'advice'],
} satisfies RuleEntries;
