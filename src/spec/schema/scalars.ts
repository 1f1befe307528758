/** The schemas of the cluster file's scalar values, with their error messages. */
import * as z from 'zod';
import { parseCidr, parseIp } from '../ip.ts';
import { isRelativeSize, parseSize } from '../size.ts';

export const ip = z
  .string('expected an IP address such as 10.0.4.101')
  .refine((value) => parseIp(value) !== undefined, 'expected an IP address such as 10.0.4.101')
  .meta({ title: 'IP address' });

export const cidr = z
  .string('expected a network such as 10.0.4.0/24')
  .refine((value) => parseCidr(value) !== undefined, 'expected a network with its prefix, such as 10.0.4.0/24')
  .meta({ title: 'CIDR' });

export const ipOrCidr = z
  .string('expected an address such as 10.0.4.101')
  .refine(
    (value) => (parseIp(value) ?? parseCidr(value)) !== undefined,
    'expected an address such as 10.0.4.101 or 10.0.4.101/24',
  )
  .meta({ title: 'IP address with optional prefix' });

export const mac = z
  .string('expected a MAC address in quotes, such as "00:23:24:00:00:01"')
  .regex(/^[0-9a-fA-F]{2}([:-][0-9a-fA-F]{2}){5}$/, 'expected a MAC address such as "00:23:24:00:00:01"')
  .meta({ title: 'MAC address' });

export const version = z
  .string('expected a version such as v1.13.9 (three numbers)')
  .regex(/^v?\d+\.\d+\.\d+(-[0-9A-Za-z.-]+)?$/, 'expected a full version such as v1.13.9 (three numbers)')
  .meta({ title: 'version' });

/** RFC 1123 label: what Kubernetes accepts as the first label of a node name. */
export const dnsLabel = z
  .string('expected a name of lower-case letters, digits and -')
  .regex(
    /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/,
    'expected a name of lower-case letters, digits and -, at most 63 characters long, not beginning or ending with -',
  );

/** A node's name becomes its hostname: labels separated by dots. */
export const hostname = z
  .string('expected a host name')
  .max(253, 'a host name has at most 253 characters')
  .regex(
    /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$/,
    'expected a host name of lower-case letters, digits, - and dots',
  );

export const size = z
  .union([z.string(), z.int().nonnegative()], 'expected a size such as 500GB or 8GiB')
  .refine((value) => parseSize(String(value)) !== undefined, 'expected a size such as 500GB (decimal) or 8GiB (binary)')
  // Reject small sizes without a unit: `100` almost certainly means 100 GB, not bytes.
  .refine(
    (value) => !/^\s*[1-9]\d{0,5}\s*$/.test(String(value)),
    'expected a size with its unit, such as 500GB or 8GiB',
  )
  .meta({ title: 'size' });

/** Also accepts Talos' relative sizes: a share of the free space (`60%`), or the free space minus an amount (`-100GiB`, `-25%`). */
export const maxSize = z
  .union(
    [size, z.string().refine(isRelativeSize)],
    'expected a size such as 500GB, a share such as 60%, or the space to leave free, such as -100GiB',
  )
  .meta({ title: 'size or percentage' });

export const names = z.array(z.string('expected text'), 'expected a list');

/** Labels and annotations are strings in Kubernetes; `true` or `1` without quotes would be refused there. */
export const stringMap = z.record(
  z.string(),
  z.string('expected text: put the value in quotes'),
  'expected a map of name: "value"',
);

const ephemeral = z.boolean('expected true or false').optional().meta({
  description:
    'The value changes each time, like a single-use key. It is fetched when a config is sent, and does not count as a difference on a running node.',
});

const REFERENCE_EXPECTED =
  'expected a reference to a secret: {env: NAME}, {file: PATH}, {sops: "FILE#KEY"} or {exec: [PROGRAM, …]}';

export const secretReference = z
  .union(
    [
      z.strictObject({ env: z.string().meta({ description: 'Name of an environment variable.' }), ephemeral }),
      z.strictObject({ file: z.string().meta({ description: 'Path of a file, relative to this one.' }), ephemeral }),
      z.strictObject({
        sops: z.string().meta({ description: 'FILE#KEY: a value in a SOPS-encrypted file.' }),
        ephemeral,
      }),
      z.strictObject({
        exec: z
          .array(z.string())
          .min(1)
          .meta({ description: 'A program and its arguments; its first line of output is the value.' }),
        ephemeral,
      }),
    ],
    REFERENCE_EXPECTED,
  )
  .meta({ id: 'secretReference', description: 'Where to find a secret; never the secret itself.' });

/** Text is accepted here so that the lint can explain the mistake: a secret must never be in the file. */
export const referenceOrText = z.union([secretReference, z.string()], REFERENCE_EXPECTED);

/** Any map, passed through to Talos unchanged. */
export const freeMap = z.record(z.string(), z.unknown(), 'expected a map');

/** Chart values, given inline or as file paths. `values-files.ts` reads the files. */
export const chartValues = z.union(
  [freeMap, z.string(), z.array(z.union([freeMap, z.string()]))],
  'expected a map, the path of a values file, or a list of both',
);

export function oneOrMore<T extends z.ZodType>(item: T, expected: string): z.ZodUnion<readonly [T, z.ZodArray<T>]> {
  return z.union([item, z.array(item)], expected);
}
