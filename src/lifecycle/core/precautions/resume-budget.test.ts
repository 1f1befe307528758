import { seen, testJudge, withApi } from '../../../../test/support/step-table.ts';
import { resumeBudget } from './resume-budget.ts';

function out(namespace: string) {
  return { ...withApi(seen()), suspendedBudgets: [{ namespace, name: 'db', by: 'a run' }] };
}

testJudge(resumeBudget, { namespace: 'shop', name: 'db' }, [
  ['no API server answers', seen(), 'pending', 'the Kubernetes API'],
  ['it is still out', out('shop'), 'pending', 'shop/db to be restored'],
  ['one of another namespace is out', out('blog'), 'done', 'is restored'],
  ['none is out', withApi(seen()), 'done', 'is restored'],
]);
