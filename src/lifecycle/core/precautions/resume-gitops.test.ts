import { seen, testJudge, withApi } from '../../../../test/support/step-table.ts';
import { resumeGitOps } from './resume-gitops.ts';

const paused = { ...withApi(seen()), pausedGitOps: [{ object: 'Application argocd/root', by: 'a run' }] };

testJudge(resumeGitOps, {}, [
  ['no API server answers', seen(), 'pending', 'the Kubernetes API'],
  ['one object is still paused', paused, 'pending', 'Application argocd/root to sync again'],
  ['none is paused', withApi(seen()), 'done', 'resumed syncing'],
]);
