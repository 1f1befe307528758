/** `ichor init`: a first cluster file, from the machines or as a template. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { outputFlag, recipientFlag, worldFlag, type OutputFlags, type WorldFlags } from '../flags.ts';
import type { CniName } from '../../spec/template.ts';

export interface InitFlags extends OutputFlags, WorldFlags {
  readonly discover: boolean;
  readonly yes: boolean;
  readonly machines?: number;
  readonly usedDisks: boolean;
  readonly firstAddress?: string;
  readonly cni?: CniName;
  readonly age?: readonly string[];
  readonly schema: boolean;
  readonly name: string;
  readonly controlPlanes: number;
  readonly workers: number;
  readonly subnet?: string;
  readonly gateway?: string;
  readonly vip?: string;
  readonly talos?: string;
  readonly kubernetes?: string;
  readonly print: boolean;
  readonly repo?: string;
  readonly tokenFile?: string;
  readonly public: boolean;
  readonly knownHosts?: string;
  readonly loadBalancerRange?: string;
}

function parseCount(text: string): number {
  const count = Number(text);
  if (!Number.isInteger(count) || count < 0 || count > 1000) throw new Error(`expected a whole number, got "${text}"`);
  return count;
}

const optionalText = (brief: string, placeholder: string) =>
  ({ kind: 'parsed', parse: String, brief, optional: true, placeholder }) as const;

export const initCommand = buildCommand<InitFlags, [string?], IchorContext>({
  loader: async () => (await import('./init.run.ts')).runInit,
  parameters: {
    flags: {
      discover: {
        kind: 'boolean',
        brief: 'Scan --subnet for machines in maintenance mode, and write a cluster file and secrets for them',
        default: false,
      },
      yes: { kind: 'boolean', brief: 'With --discover or --repo: accept the proposals without asking', default: false },
      machines: {
        kind: 'parsed',
        parse: parseCount,
        brief: 'With --discover: fail unless exactly this many machines are found',
        optional: true,
        placeholder: 'N',
      },
      usedDisks: {
        kind: 'boolean',
        brief: 'With --discover: allow an install disk that contains data. `ichor apply` still asks before erasing it',
        default: false,
      },
      firstAddress: optionalText('With --discover: assign consecutive static addresses, starting with this one', 'IP'),
      name: { kind: 'parsed', parse: String, brief: 'Name of the cluster', default: 'homelab', placeholder: 'NAME' },
      controlPlanes: {
        kind: 'parsed',
        parse: parseCount,
        brief: 'Number of control planes',
        default: '3',
        placeholder: 'N',
      },
      workers: { kind: 'parsed', parse: parseCount, brief: 'Number of workers', default: '0', placeholder: 'N' },
      subnet: optionalText('The subnet of the machines', 'CIDR'),
      gateway: optionalText('The subnet’s gateway (default: the first address)', 'IP'),
      vip: optionalText('An unused address in the subnet for the VIP of the Kubernetes API', 'IP'),
      cni: {
        kind: 'enum',
        values: ['flannel', 'cilium', 'calico', 'none'],
        brief: 'The pod network (default: flannel)',
        optional: true,
      },
      talos: optionalText('Talos version (default: the newest that this release of Ichor knows)', 'vX.Y.Z'),
      kubernetes: optionalText('Kubernetes version (default: the newest that Talos and the CNI support)', 'vX.Y.Z'),
      repo: optionalText('Also create a starter Flux repository, which you then push to this URL', 'URL'),
      tokenFile: optionalText(
        'With an HTTPS --repo: a file that contains a token for Flux, or - for standard input',
        'FILE',
      ),
      public: {
        kind: 'boolean',
        brief: 'With an HTTPS --repo: the repository is public, so Flux needs no token',
        default: false,
      },
      knownHosts: optionalText('With an SSH --repo: the server’s host keys (default: ask the server)', 'FILE'),
      loadBalancerRange: optionalText(
        'With --repo and --cni cilium: unused addresses for LoadBalancer Services',
        'FIRST-LAST',
      ),
      print: { kind: 'boolean', brief: 'Print the cluster file instead of writing it', default: false },
      age: recipientFlag,
      schema: {
        kind: 'boolean',
        brief: 'Only regenerate cluster.schema.json, for example after updating Ichor',
        default: false,
      },
      ...worldFlag,
      ...outputFlag,
    },
    aliases: { o: 'output', y: 'yes' },
    positional: {
      kind: 'tuple',
      parameters: [{ brief: 'The file to write', parse: String, optional: true, placeholder: 'cluster.yaml' }],
    },
  },
  docs: docsOf(
    BRIEFS.init,
    'With --discover, Ichor proposes roles, names, addresses, install disks, hardware and the CNI for you to confirm, and offers to set up backups to a bucket. It creates an age key if needed. Then run `ichor apply`.',
    '--yes requires --machines, and also --used-disks if a machine has data on an internal disk. With --yes, a VIP is set only if you pass --vip.',
    'Without --discover, Ichor writes a template. Fill in the MAC addresses and disks, then run `ichor secrets generate --own-key` and `ichor apply`.',
    'With --repo, Ichor also creates a Flux repository with one application, but does not push it. If the cluster file already exists, only the `gitops` key is added.',
    'Ichor never overwrites a cluster file, secrets or a key. It also writes cluster.schema.json, which editors use for validation and completion.',
  ),
});
