/** Every operation of the registry, made with the same arguments, and what none of them may do to simulated machines. */
import type { Consent, ConsentAction } from '../../src/lifecycle/core/consent/consent.ts';
import { operations } from '../../src/lifecycle/subjects.ts';
import type { Operation, RunResult } from '../../src/lifecycle/core/runner/operation.ts';
import { traitsOf } from '../../src/lifecycle/core/step/step-kind.ts';
import { hasQuorum } from '../../src/sim/cluster/etcd.ts';
import type { Simulation } from '../../src/sim/simulation.ts';
import type { OperatorWorld } from './example-world.ts';
import { createMemoryDatabaseFile } from './memory-store.ts';
import type { SecretName } from '../../src/talos/secrets-bundle.ts';

/** A restore of volumes needs backups, and touches no machine. `test/contract/lifecycle/volume-backup/` has its guards. */
export const OPERATION_NAMES = Object.keys(operations).filter((name) => name !== 'restoreVolumes') as Exclude<
  keyof typeof operations,
  'restoreVolumes'
>[];

/** An operation takes what it needs. One that needs another argument does not compile until it is here. */
export function anyOperation(
  name: keyof typeof operations,
  node: string,
  snapshot: Buffer,
  secret: SecretName = 'talos-ca',
): Operation {
  const args = {
    node,
    nodes: undefined,
    force: false,
    volume: 'EPHEMERAL',
    volumes: ['all'],
    secret,
    snapshot: createMemoryDatabaseFile('saved.db', snapshot),
  };
  return operations[name](args);
}

/** By a user who says yes to every question, but those about `refused`. */
export function runConsenting(
  world: OperatorWorld,
  operation: Operation,
  signal: AbortSignal,
  refused?: ConsentAction,
): Promise<RunResult> {
  const askConsent = async (consents: readonly Consent[]) => consents.every(({ action }) => action !== refused);
  return world.using((opened) => opened.run(operation, { askConsent }, signal));
}

/** The rules of etcd that were broken at any moment from now on. */
export function watchEtcd(simulation: Simulation): ReadonlySet<string> {
  const etcds = () => Object.values(simulation.world().clusters).map(({ etcd }) => etcd);
  const births = (): number => etcds().reduce((sum, { generation }) => sum + generation, 0);
  const broken = new Set<string>();
  const before = births();
  simulation.onChange(() => {
    if (births() > before) broken.add(SECOND_ETCD);
    if (!etcds().every(hasQuorum)) broken.add(QUORUM_LOST);
  });

  return broken;
}

const SECOND_ETCD = 'a second etcd started';
export const QUORUM_LOST = 'etcd lost its majority';

/** Switching the whole cluster off is the one plan that gives the majority up without a consent about etcd. */
export function givesUpQuorum({ plan }: RunResult): boolean {
  return (
    plan?.steps.some(({ args }) => args['endsCluster'] === true) === true ||
    plan?.consents?.some(({ loss }) =>
      /is the only control plane(: |, so etcd and )|last copy|all control planes reboot at once/.test(loss),
    ) === true
  );
}

/** The run has begun to wipe the whole cluster, or its etcd for a restore. The engine has demanded the consent for that. */
export function endsCluster({ outcomes }: RunResult): boolean {
  const isRestore = outcomes.some(({ step }) => traitsOf(step).emptiesEtcd === true);
  return isRestore || outcomes.some(({ step }) => traitsOf(step).givesUpQuorum === true);
}
