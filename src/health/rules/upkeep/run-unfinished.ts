import type { Rule } from '../../rule.ts';
import { combineFinders, onCluster } from '../../search.ts';
import { cure } from '../../remedy.ts';

export const runUnfinished: Rule = {
  id: 'run-unfinished',
  component: 'upkeep',
  reads: ['observation'],
  title: 'An Ichor run has not finished',
  why: 'The run was stopped or failed before it could revert its temporary changes.',
  remedy: ['Run ', cure('ichor apply'), '.'],
  severity: 'warning',
  find: combineFinders(
    onCluster(({ leftovers = [] }) => ({ evidence: leftovers, normalDuring: ['run'] })),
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
};
