import { away, RUNNING, secure, seen, stage, testAdmit, testJudge } from '../../../../test/support/step-table.ts';
import { read, type ConfigObservation } from '../../../observe/facts/observation.ts';
import { unstageConfig } from './unstage-config.ts';

const ENV = [{ document: 'v1alpha1', path: 'machine.env', change: 'added', place: 'p1' }] as const;

function stored(parts: Partial<ConfigObservation>) {
  return seen(
    secure('cp-1', RUNNING, { config: read({ digest: 'a', wantedDigest: 'a', differences: [], ...parts }, 'test') }),
  );
}

testJudge(unstageConfig, { changes: ['machine.env'] }, [
  ['it is away', seen(away('cp-1')), 'pending', 'to answer'],
  ['its config was not read', seen(secure('cp-1')), 'pending', 'the config of cp-1'],
  ['the change is still stored', stored({ unwantedStored: ENV }), 'pending', 'to discard its staged config'],
  [
    'another change is stored by now',
    stored({ unwantedStored: [{ ...ENV[0], path: 'machine.time' }] }),
    'replan',
    'another',
  ],
  ['nothing is stored', stored({}), 'done', 'no unwanted change is staged'],
]);

testJudge(unstageConfig, { isWanted: true }, [
  ['a wanted change is still in the way', stored({ wantedStored: ENV }), 'pending', 'to discard its staged config'],
  ['only what its image needs is stored', stored({ wantedStored: ENV, lacks: ENV }), 'done', 'its next boot'],
]);

testAdmit(unstageConfig, {}, [
  ['it runs', stored({}), 'go'],
  ['its boot is stuck', seen(secure('cp-1', stage('booting'))), 'go'],
  ['an upgrade writes', seen(secure('cp-1', stage('upgrading'))), 'to be running'],
]);
