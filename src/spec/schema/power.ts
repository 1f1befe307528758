/** The `power` key: how to power a machine on and off, and how to set its boot device. */
import * as z from 'zod';
import { ip, referenceOrText, secretReference } from './scalars.ts';

const flag = z.boolean('expected true or false');
const duration = z
  .string('expected a time such as 30s or 20m')
  .regex(/^\d{1,4}[smh]$/, 'expected a time such as 30s or 20m');

const login = {
  address: z.string(),
  credentials: z
    .union([
      secretReference,
      z.strictObject({
        username: z.string(),
        password: referenceOrText,
      }),
      z.string(),
    ])
    .optional(),
};

const tls = {
  fingerprint: z.string().optional(),
  ca: z.string().optional(),
  insecure: flag.optional(),
};

const redfish = z.strictObject({
  ...login,
  ...tls,
  system: z.string().optional(),
});

const ipmi = z.strictObject({
  ...login,
  system: z.string().optional(),
  cipherSuite: z.int('expected a whole number').min(1, 'expected 1 to 17').max(17, 'expected 1 to 17').optional(),
  fingerprint: z.string().optional(),
});

const plug = z.strictObject({
  address: z.string(),
  outlet: z.int('expected a whole number').min(0).optional(),
  credentials: login.credentials,
  id: z.string().optional(),
  acRestore: flag.optional(),
  minWatts: z.number('expected a number').positive().optional(),
});

const program = z.array(z.string()).min(1).optional();

const command = z.strictObject({
  status: program,
  on: program,
  off: program,
  boot: program,
  env: z.record(z.string(), secretReference).optional(),
});

const manual = z.strictObject({
  on: z.string().optional(),
  off: z.string().optional(),
  bootMenu: z.string().optional(),
});

export const power = z
  .strictObject({
    wol: z
      .union([
        z.boolean(),
        z.strictObject({
          broadcast: ip.optional(),
        }),
      ])
      .optional(),
    shelly: plug.optional(),
    tasmota: plug.optional(),
    command: command.optional(),
    manual: z.union([z.boolean(), manual]).optional(),
    netboot: flag.optional(),
    redfish: redfish.optional(),
    ipmi: ipmi.optional(),
    pikvm: z.strictObject({ ...login, ...tls }).optional(),
    amt: z.strictObject({ ...login, ...tls }).optional(),
    offTime: duration.optional(),
    bootTimeout: duration.optional(),
    console: z.string().optional(),
  })
  .meta({ id: 'power' });

export type PowerInput = z.output<typeof power>;
