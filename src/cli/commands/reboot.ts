/** `ichor reboot`, `ichor rollback` and `ichor shutdown`: take a node down if the cluster can spare it. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { operationFlags, rebootingFlags, runs, type OperationFlags, type RebootingFlags } from './operation.ts';
import { nodeParameter } from '../node-argument.ts';
import { IchorError } from '../../base/errors.ts';
import { DOWNTIME_CHECKS, RUN_EXIT_CODES } from '../shared-help.ts';

const aliases = { f: 'file', y: 'yes', o: 'output' } as const;
const positional = { kind: 'tuple', parameters: [nodeParameter] } as const;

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
      all: { kind: 'boolean', brief: 'Reboot all nodes in turn, in the same order as an upgrade', default: false },
    },
    aliases,
    positional: { kind: 'tuple', parameters: [{ ...nodeParameter, optional: true }] },
  },
  docs: docsOf(
    BRIEFS.reboot,
    DOWNTIME_CHECKS,
    'Ichor cordons and drains the node first, and uncordons it after it has rejoined etcd and Kubernetes.',
    RUN_EXIT_CODES,
  ),
});

export const rollbackCommand = buildCommand<OperationFlags, [string], IchorContext>({
  loader: runs(({ rollback }, _, node) => rollback({ node })),
  parameters: { flags: operationFlags, aliases, positional },
  docs: docsOf(
    BRIEFS.rollback,
    'Use this after a failed upgrade. A second rollback returns to the newer version. The machine config is not rolled back, so it must be valid for the older Talos.',
    DOWNTIME_CHECKS,
    RUN_EXIT_CODES,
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
    DOWNTIME_CHECKS,
    'Ichor drains the node first. With --all there is no drain, and pods get 30 seconds to release their network volumes. The command ends when the node is no longer reachable.',
    RUN_EXIT_CODES,
  ),
});

function requireNodeOrAll(node: string | undefined, all: boolean): void {
  if (all === (node === undefined)) return;
  throw new IchorError('invalid-input', all ? `${node} and --all cannot be used together` : 'no node was specified', {
    hint: 'Specify one node, or --all for the whole cluster.',
  });
}
