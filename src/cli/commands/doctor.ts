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
      parameter: { brief: 'What the machine shows, such as PXE-E53', parse: String, placeholder: 'WORDS' },
    },
  },
  docs: docsOf(
    'Find out why machines do not boot from the network',
    'Given an error from a machine’s screen, it explains the error and lists causes and fixes, most likely first. It runs no checks.',
    '',
    'Without arguments, run it on the boot server’s computer. It checks DHCP servers, other boot servers, ports and the firewall.',
    'If `ichor serve netboot` is running, it also fetches every boot file as a machine would. It asks for DHCP offers and changes nothing.',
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
        brief: 'Also list the other ways to try where a setting is suspected',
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
        brief: 'Diagnose a file from --report instead of the cluster',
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
    'Find out what is wrong with the cluster, why, and what fixes it (the default)',
    'Reads services, logs, network, disks, etcd and pods, even while Kubernetes or etcd is down. Without --probe it changes nothing.',
    'With --talosconfig it needs no cluster file and no key.',
    'Pass an error message to get an explanation; this needs no cluster.',
    'Exit code 0: no problem, or only warnings. 3: a problem.',
  ),
});

export const doctorRoutes = buildRouteMap({
  routes: { cluster, netboot },
  defaultCommand: 'cluster',
  docs: docsOf(BRIEFS.doctor),
});
