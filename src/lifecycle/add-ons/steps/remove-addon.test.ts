import { seen, testJudge } from '../../../../test/support/step-table.ts';
import { read } from '../../../observe/facts/observation.ts';
import { removeAddon } from './remove-addon.ts';

function installed(...names: readonly string[]) {
  const addons = names.map((name) => ({
    name,
    title: name,
    proved: [],
    size: 1,
    missing: [],
    unready: [],
    handedOver: [],
  }));
  return { ...seen(), platform: read({ addons, networkAgents: [], gitOpsTools: [] }, 'test') };
}

testJudge(removeAddon, { addon: 'longhorn', title: 'Longhorn' }, [
  ['the cluster was not read', seen(), 'pending', 'not read'],
  ['it is still there', installed('cni', 'longhorn'), 'pending', 'Longhorn to be removed'],
  ['only others are left', installed('cni'), 'done', 'Longhorn was removed'],
]);
