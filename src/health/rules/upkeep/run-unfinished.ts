import { defineRule } from '../../rule.ts';
import { combineFinders, controlPlaneEvidence, isUp, onCluster } from '../../search.ts';
import { cure } from '../../remedy.ts';

export const runUnfinished = defineRule({
  id: 'run-unfinished',
  component: 'upkeep',
  reads: ['observation'],
  uses: ['stoppedWorkloads', 'leftovers'],
  title: 'An Ichor run has not finished',
  why: 'The run was stopped or failed before it could revert its temporary changes.',
  remedy: ['Run ', cure('ichor apply'), '.'],
  severity: 'warning',
  fails: 'status',
  find: combineFinders(
    onCluster(({ stoppedWorkloads, leftovers }) => ({
      evidence: [...stoppedWorkloads.map((title) => `${title} is stopped for a restore`), ...leftovers],
      normalDuring: ['run'],
      ...(stoppedWorkloads.length > 0 && { severity: 'error' }),
    })),
    onCluster((evidence) => {
      const { findings, nodes } = evidence;
      const restore = findings.find(({ rule }) => rule === 'restore-unfinished');

      // While the control planes wait for a bootstrap, the rule for that names the restore.
      const isNamed =
        nodes.every(({ facts }) => (facts.etcd?.kind ?? 'none') === 'none') &&
        controlPlaneEvidence(evidence).some(isUp);

      const hasData = nodes.some(({ facts }) => facts.etcd?.kind === 'member');

      return (
        restore !== undefined &&
        !isNamed && {
          subject: 'restore',
          evidence: [restore.message],
          summary: () => 'A restore has not finished',
          remedy: `${restore.hint}${hasData ? ' To keep the data that etcd has now, run `ichor apply`.' : ''}`,
          normalDuring: ['run'],
        }
      );
    }),
    onCluster(
      ({ bundle }) =>
        bundle?.rotation !== undefined && {
          subject: 'rotation',
          evidence: [`${bundle.file} holds old and new secrets`],
          summary: () => `A rotation (${bundle.rotation}) has not finished`,
          remedy: ['Run ', cure(`ichor rotate ${bundle.rotation}`), '.'],
        },
    ),
  ),
});
