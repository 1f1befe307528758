/** `ichor doctor …`: finds the cause of a symptom, and suggests a fix. */
import { buildCommand, buildRouteMap } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import {
  fileFlag,
  outputFlag,
  accessFlags,
  worldFlag,
  type FileFlags,
  type OutputFlags,
  type AccessFlags,
  type WorldFlags,
} from '../flags.ts';

export interface DoctorNetbootFlags extends FileFlags, OutputFlags {
  readonly listen?: string;
}

const netboot = buildCommand<DoctorNetbootFlags, string[], IchorContext>({
  loader: async () => (await import('./doctor-netboot.run.ts')).runDoctorNetboot,
  parameters: {
    flags: {
      ...fileFlag,
      listen: {
        kind: 'parsed',
        parse: String,
        brief: 'Address and port of the boot server (default: same as for `ichor serve netboot`)',
        optional: true,
        placeholder: 'IP:PORT',
      },
      ...outputFlag,
    },
    aliases: { f: 'file', o: 'output' },
    positional: {
      kind: 'array',
      parameter: { brief: 'An error on the machine’s screen, such as PXE-E53', parse: String, placeholder: 'WORDS' },
    },
  },
  docs: docsOf(
    'Diagnose network boot problems',
    'If you pass an error from a machine’s screen, Ichor runs no checks. It explains the error and lists causes and fixes, most likely first.',
    '',
    'Without arguments, Ichor checks DHCP servers, other boot servers, ports and the firewall. Run this on the boot server’s computer.',
    'If `ichor serve netboot` is running, Ichor also fetches every boot file as a machine would. It requests DHCP offers but changes nothing.',
    'Exit code 0: no problem found. 3: a problem was found.',
  ),
});

export interface DoctorFlags extends FileFlags, AccessFlags, OutputFlags, WorldFlags {
  readonly report?: string;
  readonly from?: string;
  readonly probe?: boolean;
  readonly verbose?: boolean;
}

const cluster = buildCommand<DoctorFlags, string[], IchorContext>({
  loader: async () => (await import('./doctor.run.ts')).runDoctor,
  parameters: {
    flags: {
      ...fileFlag,
      ...accessFlags,
      probe: {
        kind: 'boolean',
        brief: 'Also test pod traffic, Services and DNS with short-lived pods',
        optional: true,
        withNegated: false,
      },
      verbose: {
        kind: 'boolean',
        brief: 'If a setting is the suspected cause, also list alternative fixes',
        optional: true,
        withNegated: false,
      },
      report: {
        kind: 'parsed',
        parse: String,
        brief: 'Also write the evidence to a file, without secrets',
        optional: true,
        placeholder: 'FILE',
      },
      from: {
        kind: 'parsed',
        parse: String,
        brief: 'Diagnose a file written by --report instead of the live cluster',
        optional: true,
        placeholder: 'FILE',
      },
      ...worldFlag,
      ...outputFlag,
    },
    aliases: { f: 'file', o: 'output' },
    positional: {
      kind: 'array',
      parameter: { brief: 'An error message to explain', parse: String, placeholder: 'TEXT' },
    },
  },
  docs: docsOf(
    'Diagnose the cluster and suggest fixes (the default)',
    'Ichor inspects services, logs, networking, disks, etcd and pods, even while Kubernetes or etcd is down. Nothing is changed unless you pass --probe.',
    'You can also pass an error message to have it explained, without a cluster.',
    'Exit code 0: no problems, or only warnings. 3: a problem was found.',
  ),
});

export const doctorRoutes = buildRouteMap({
  routes: { cluster, netboot },
  defaultCommand: 'cluster',
  docs: docsOf(BRIEFS.doctor),
});
