import { expect, test } from 'vitest';
import { EMPTY_KUBERNETES } from '../../test/support/empty-kubernetes.ts';
import { IchorError } from '../base/errors.ts';
import { isRecord } from '../base/record.ts';
import { pauseGitOps, pausedGitOps, resumeGitOps } from './pause-gitops.ts';
import type { LiveObject, ObjectServer } from './port.ts';

const object = (kind: string, name: string, spec: object, by?: string): LiveObject => ({
  apiVersion: 'argoproj.io/v1alpha1',
  kind,
  metadata: {
    name,
    namespace: 'argocd',
    uid: name,
    resourceVersion: '1',
    managedFields: [{ manager: 'argocd-controller' }],
    ...(by === undefined ? {} : { annotations: { 'argocd.argoproj.io/tracking-id': `${by}:x/y:a/b` } }),
  },
  spec,
});

function merged(target: unknown, part: unknown): unknown {
  if (!isRecord(part)) return part;

  const entries = new Map(Object.entries(isRecord(target) ? target : {}));
  for (const [key, value] of Object.entries(part)) {
    if (value === null) entries.delete(key);
    else entries.set(key, merged(entries.get(key), value));
  }

  return Object.fromEntries(entries);
}

/** A fake API server on which every first write attempt conflicts with the object's controller. */
function serverOf(all: readonly LiveObject[]): ObjectServer & { readonly present: Map<string, LiveObject> } {
  const present = new Map(all.map((one) => [one.metadata.name, one]));
  const refused = new Set<string>();

  return {
    ...EMPTY_KUBERNETES.objects,
    present,
    get: async ({ name }) => present.get(name),
    list: async ({ plural }) => [...present.values()].filter(({ kind }) => `${kind.toLowerCase()}s` === plural),
    async merge({ name }, part) {
      const before = present.get(name);
      if (before === undefined) throw new Error(`there is no ${name}`);
      if (!refused.has(name)) {
        refused.add(name);
        throw new IchorError('world-moved', 'the object has been modified');
      }

      const after = { ...before, ...(merged(before, part) as Partial<LiveObject>) };
      present.set(name, after);
      return after;
    },
  };
}

test('managers are paused from the top down and later restored, keeping any edit made in between', async () => {
  const automated = { prune: true };
  const root = object('Application', 'root', { syncPolicy: { automated, syncOptions: ['A=b'] } }, 'root');
  const child = object('Application', 'child', { syncPolicy: { automated } }, 'root');
  const manual = object('Application', 'manual', { project: 'x' }, 'root');
  const server = serverOf([root, child, manual]);

  const paused = await pauseGitOps(server, object('X', 'budget', {}, 'child'), 'run r', {});
  const again = await pauseGitOps(server, object('X', 'other', {}, 'manual'), 'run r', {});
  const during = await pausedGitOps(server, {});
  const specs = [...server.present.values()].map(({ spec }) => spec);
  const edited = { ...server.present.get('child'), spec: { syncPolicy: { automated: {} } } };
  server.present.set('child', edited as LiveObject);
  await resumeGitOps(server, {});

  expect(paused).toEqual(['Application argocd/root', 'Application argocd/child']);
  expect(again).toEqual([]);
  expect(during.map(({ by }) => by)).toEqual(['run r', 'run r']);
  expect(specs).toEqual([{ syncPolicy: { syncOptions: ['A=b'] } }, { syncPolicy: {} }, { project: 'x' }]);
  expect(server.present.get('root')).toEqual(root);
  expect(server.present.get('child')?.['spec']).toEqual({ syncPolicy: { automated: {} } });
  expect(await pausedGitOps(server, {})).toEqual([]);
});

const LABEL = { labels: { 'app.kubernetes.io/instance': 'app' } };

test.each([
  ['the label of Argo CD 2', 'argocd-controller', LABEL, ['Application argocd/app']],
  ['the same label from a chart', 'helm', LABEL, []],
  [
    'a tracking id that kubectl has written',
    'kubectl',
    { annotations: { 'argocd.argoproj.io/tracking-id': 'app:x/y:a/b' } },
    ['Application argocd/app'],
  ],
])('the managers to pause are determined for a budget with %s', async (_, manager, marks, paused) => {
  const server = serverOf([object('Application', 'app', { syncPolicy: { automated: {} } })]);
  const budget = object('X', 'budget', {});
  const metadata = { ...budget.metadata, ...marks, managedFields: [{ manager }] };

  expect(await pauseGitOps(server, { ...budget, metadata }, 'run r', {})).toEqual(paused);
});
