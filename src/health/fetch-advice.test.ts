import { expect, test } from 'vitest';
import { loadSound, SOUND } from '../../test/support/cluster-file.ts';
import { parseGitOpsObject } from '../kubernetes/kinds/gitops.ts';
import type { LiveObject } from '../kubernetes/port.ts';
import { fetchAdvice, fetchRemedy } from './fetch-advice.ts';
import { remedyText } from './remedy.ts';

const HTTPS = 'https://github.com/me/ops';
const SSH = 'ssh://git@github.com/me/ops';
const TOKEN = `repo: "${HTTPS}", credentials: { username: git, password: { sops: "flux.sops.yaml#token" } }`;
const KEY = `repo: "${SSH}", credentials: { sshKey: { sops: "flux.sops.yaml#sshKey" }, knownHosts: a }`;
const REFUSED = 'failed to list refs: authentication required';
const metadata = { name: 'a', namespace: 'flux-system', uid: '1', resourceVersion: '1' };

const source = (url: string, message: string, secret: object = { name: 'flux-system' }): LiveObject => ({
  apiVersion: 'source.toolkit.fluxcd.io/v1',
  kind: 'GitRepository',
  metadata,
  spec: { url, secretRef: secret },
  status: { conditions: [{ type: 'Ready', status: 'False', message }] },
});
const application = (message: string): LiveObject => ({
  apiVersion: 'argoproj.io/v1alpha1',
  kind: 'Application',
  metadata,
  spec: { sources: [{ repoURL: 'https://me:hunter2@git.lan/other' }, { repoURL: `${HTTPS}.git` }] },
  status: { conditions: [{ type: 'ComparisonError', message }] },
});

test.each<[RegExp, string, LiveObject]>([
  [/Contents: read.*`ichor secrets set flux.sops.yaml token`/, TOKEN, source(HTTPS, REFUSED)],
  [/flux-deploy-key.pub.*me\/ops\/settings\/keys/, KEY, source(SSH, 'ssh: unable to authenticate')],
  [/ssh-keyscan github.com.*gitops.flux.credentials/, KEY, source(SSH, 'knownhosts: key mismatch')],
  [/^Push the branch/, TOKEN, source(HTTPS, 'git repository is empty')],
  [/into the Secret flux-system\/own\./, TOKEN, source(HTTPS, REFUSED, { name: 'own' })],
  [/into `gitops.flux.credentials`\./, `repo: "${HTTPS}"`, source(HTTPS, REFUSED, {})],
  [/gitops.argocd.credentials/, TOKEN, application(`for source 2 of 2: ${REFUSED}`)],
  [/https:\/\/git.lan\/other .*repository settings/, TOKEN, application(`for source 1 of 2: ${REFUSED}`)],
  [/^none$/, TOKEN, application('helm pull failed: authentication required')],
  [/^none$/, TOKEN, source(HTTPS, 'lookup github.com: no such host')],
])('the advice matches %s (case %#)', async (said, keys, live) => {
  const cluster = await loadSound(
    `${SOUND}gitops: { ${live.kind === 'Application' ? 'argocd' : 'flux'}: { ${keys} } }\n`,
  );

  const advice = fetchAdvice(cluster, parseGitOpsObject(live));

  expect(advice === undefined ? 'none' : remedyText(fetchRemedy(advice))).toMatch(said);
});
