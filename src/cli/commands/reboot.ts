/** `ichor reboot`, `ichor rollback` and `ichor shutdown`: take a node down if the cluster can spare it. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { operationFlags, rebootingFlags, runs, type OperationFlags, type RebootingFlags } from './operation.ts';
import { nodeParameter } from '../node-argument.ts';
import { IchorError } from '../../base/errors.ts';

const aliases = { f: 'file', y: 'yes', o: 'output' } as const;
const positional = { kind: 'tuple', parameters: [nodeParameter] } as const;

const GATES =
  'It waits while another control plane is down or another run disrupts nodes, and refuses if etcd would lose quorum. If the node is the only control plane, it needs `--confirm reboot:NODE`, or `stop:NODE` for a shutdown.';
const CODES =
  'Exit code 0: done. 1: invalid input. 2: --dry-run found work. 3: failed on the node. 4: refused. 5: unreachable or timed out. 130: interrupted.';

interface RebootFlags extends RebootingFlags {
  readonly all: boolean;
}

export const rebootCommand = buildCommand<RebootFlags, [string?], IchorContext>({
  loader: runs(({ reboot, rebootAll }, { all }: RebootFlags, node) => {
    requireNodeOrAll(node, all);
    return node === undefined ? rebootAll() : reboot({ node });
  }),
  parameters: {
    flags: {
      ...rebootingFlags,
      all: { kind: 'boolean', brief: 'Reboot all nodes in turn, in the order of an upgrade', default: false },
    },
    aliases,
    positional: { kind: 'tuple', parameters: [{ ...nodeParameter, optional: true }] },
  },
  docs: docsOf(
    BRIEFS.reboot,
    GATES,
    'The node is cordoned and drained first. It is uncordoned when it has rejoined etcd and Kubernetes.',
    CODES,
  ),
});

export const rollbackCommand = buildCommand<OperationFlags, [string], IchorContext>({
  loader: runs(({ rollback }, _, node) => rollback({ node })),
  parameters: { flags: operationFlags, aliases, positional },
  docs: docsOf(
    BRIEFS.rollback,
    'Use it after a failed upgrade. A second rollback returns to the newer version. The machine config stays, so the older Talos must understand it.',
    GATES,
    CODES,
  ),
});

export interface ShutdownFlags extends OperationFlags {
  readonly all: boolean;
  readonly force: boolean;
}

export const shutdownCommand = buildCommand<ShutdownFlags, [string?], IchorContext>({
  loader: runs(({ shutdown, shutdownAll }, { all, force }: ShutdownFlags, node) => {
    requireNodeOrAll(node, all);
    return node === undefined ? shutdownAll({ force }) : shutdown({ node, force });
  }),
  parameters: {
    flags: {
      ...operationFlags,
      all: {
        kind: 'boolean',
        brief: 'Shut down the whole cluster: workers first, then control planes',
        default: false,
      },
      force: { kind: 'boolean', brief: 'Skip the drain, which needs the Kubernetes API', default: false },
    },
    aliases,
    positional: { kind: 'tuple', parameters: [{ ...nodeParameter, optional: true }] },
  },
  docs: docsOf(
    BRIEFS.shutdown,
    GATES,
    'The node is drained first; --all only gives pods 30 seconds to release their network volumes. The command ends when the node is no longer reachable.',
    CODES,
  ),
});

function requireNodeOrAll(node: string | undefined, all: boolean): void {
  if (all === (node === undefined)) return;
  throw new IchorError('invalid-input', all ? `${node} and --all cannot be used together` : 'no node was specified', {
    hint: 'Specify one node, or --all for the whole cluster.',
  });
}
