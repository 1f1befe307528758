/** Finds the network details and secrets that a schematic reveals. Anyone who knows the id can read a schematic at a public factory. Pure. */
import { isIP } from 'node:net';
import { isRemoval } from '../../catalog/kernel-args/kernel-args.ts';
import type { Schematic } from '../../talos/schematic/schematic.ts';
import { mentionsSecret } from '../../base/secret-guesses.ts';

/** Describes each private item without its value, such as `the kernel argument ip (an address)`. Empty if the schematic reveals nothing. */
export function revealedBy({ customization = {} }: Schematic): readonly string[] {
  const { extraKernelArgs = [], meta = [], embeddedMachineConfiguration } = customization;
  return [
    ...extraKernelArgs.flatMap((argument) => {
      const key = argument.split('=')[0] ?? '';
      const what = isRemoval(argument) ? undefined : (ARGUMENTS[key] ?? describeSensitive(argument));
      return what === undefined ? [] : [`the kernel argument ${key} (${what})`];
    }),
    ...meta.flatMap(({ key, value }) => {
      const what = META[key] ?? describeSensitive(value);
      return what === undefined ? [] : [`the META value 0x${key.toString(16).padStart(2, '0')} (${what})`];
    }),
    ...(embeddedMachineConfiguration === undefined ? [] : ['a machine config, with the keys of the cluster']),
  ];
}

const CONFIG = 'a machine config';

const ARGUMENTS: Readonly<Record<string, string>> = {
  ip: 'an address',
  'talos.config.inline': CONFIG,
  'talos.config.early': CONFIG,
};

const META: Readonly<Record<number, string>> = {
  9: 'the disk encryption key',
  10: 'the addresses of a machine',
  11: 'a download code',
  16: 'the token of a machine',
};

function describeSensitive(text: string): string | undefined {
  if (mentionsSecret(text)) return 'it looks like a secret';
  if (hasAddress(text)) return 'an address';
  return /:\/\//.test(text) ? 'the address of a server' : undefined;
}

function hasAddress(text: string): boolean {
  const candidates = text.match(/[\da-fA-F:]*:[\da-fA-F:]+|\d+(?:\.\d+){3}/g) ?? [];
  return candidates.some((candidate) => isIP(candidate) !== 0 && !/^(?:0\.0\.0\.0|127\.|::1?$)/.test(candidate));
}
