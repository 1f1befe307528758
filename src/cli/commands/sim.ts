/** `ichor sim`: runs simulated machines until stopped. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { fileFlag, outputFlag, type FileFlags, type OutputFlags } from '../flags.ts';
import { parseSpeed } from './rehearse.ts';

/** Examples for `--control`. They are duplicated here, so that printing help does not load the simulator. */
const CONTROL_EXAMPLES = [
  '{"machine":"cp-1","fault":{"kind":"silent"}}   also dead, heal, restart, wrong-certificate, clock-skew, time-server-silent, disk-missing, install-fails, boot-fails, kernel-log, pressure, mount, smart-fails, boot-entry, address, images, file',
  '{"machine":"cp-1","power":"off"}               or on',
  '{"rule":{"machine":"cp-1","method":"Bootstrap","fault":{"kind":"broken"}}}   adds a rule, written as in a fault script',
  '{"do":"inspect"}                               or release (replies that are held), clear (all rules), install-cni',
  '{"do":"settle"}                                answers when the machines have stopped changing',
];

export interface SimFlags extends FileFlags, OutputFlags {
  readonly speed: number;
  readonly seed: string;
  readonly world: string;
  readonly faults?: string;
  readonly latencies?: string;
  readonly holds?: readonly string[];
  readonly control: boolean;
  readonly realAddresses: boolean;
  readonly kernelArgs?: string;
  readonly netboot: boolean;
  readonly explain: boolean;
}

export const simCommand = buildCommand<SimFlags, [string?], IchorContext>({
  loader: async () => (await import('./sim.run.ts')).runSim,
  parameters: {
    flags: {
      ...fileFlag,
      world: {
        kind: 'parsed',
        parse: String,
        brief: 'The file to write, which other commands take as --world',
        default: 'world.json',
        placeholder: 'FILE',
      },
      speed: {
        kind: 'parsed',
        parse: parseSpeed,
        brief: 'Simulation speed, as a multiple of real time',
        default: '1',
        placeholder: 'N',
      },
      seed: {
        kind: 'parsed',
        parse: String,
        brief: 'Random seed; the same seed generates the same machines',
        default: 'ichor',
        placeholder: 'TEXT',
      },
      faults: {
        kind: 'parsed',
        parse: String,
        brief: 'A JSON file of faults to inject into API calls',
        optional: true,
        placeholder: 'FILE',
      },
      latencies: {
        kind: 'parsed',
        parse: String,
        brief: 'A JSON file of simulated durations, in milliseconds: {"install": 60000}',
        optional: true,
        placeholder: 'FILE',
      },
      holds: {
        kind: 'parsed',
        parse: String,
        brief:
          'Existing data on a disk: NODE=KIND or NODE/DISK=KIND, where KIND is talos, lvm, lvm-active, ceph, zfs, windows, linux or mbr. NODE=boot-stick adds a USB drive with Talos that stays plugged in',
        optional: true,
        variadic: ',',
        placeholder: 'NODE=KIND',
      },
      control: {
        kind: 'boolean',
        brief: 'Read JSON commands from standard input, one per line, and reply on standard output',
        default: false,
      },
      realAddresses: {
        kind: 'boolean',
        brief:
          'Listen on the nodes’ real addresses, so that talosctl and kubectl work (needs a network namespace with those addresses)',
        default: false,
      },
      kernelArgs: {
        kind: 'parsed',
        parse: String,
        brief: 'Kernel arguments for the machines; with talos.config=… they fetch their configs from there',
        optional: true,
        placeholder: "'ARG…'",
      },
      netboot: {
        kind: 'boolean',
        brief: 'Boot the machines by PXE, from a boot server in the same network namespace',
        default: false,
      },
      explain: { kind: 'boolean', brief: 'List the simulated behaviours and their sources, and exit', default: false },
      ...outputFlag,
    },
    aliases: { f: 'file', o: 'output' },
    positional: {
      kind: 'tuple',
      parameters: [{ brief: 'The cluster file', parse: String, optional: true, placeholder: 'cluster.yaml' }],
    },
  },
  docs: docsOf(
    BRIEFS.sim,
    'In another terminal, set ICHOR_WORLD=world.json and run any command as you would on real machines. Ctrl-C stops the simulator and removes the world file and the state next to it.',
    '',
    'A --faults file is a JSON list of rules, such as [{"machine":"cp-1","method":"Bootstrap","nth":1,"fault":{"kind":"reply-held"}}]. Omit machine, method or nth to match any machine, any method or every call.',
    'The faults are slow (ms), silent, reply-held, reply-lost, broken, cut-stream and end-stream (afterMessages), and refused (code, message).',
    'Add "times" to a rule with "nth" to fail that many calls in a row. A method such as "GET /api/v1/nodes" matches a Kubernetes request.',
    '',
    'Commands for --control:',
    ...CONTROL_EXAMPLES.map((example) => `  ${example}`),
  ),
});
