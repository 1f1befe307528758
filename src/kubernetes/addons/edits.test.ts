import { expect, test } from 'vitest';
import { editedFields } from './edits.ts';

const item = (tree: object) => ({ 'f:spec': { 'f:containers': { 'k:{"name":"a"}': tree } } });
const containers = (...all: readonly object[]) => ({ spec: { containers: all } });
const A = { name: 'a', image: 'a:1' };
const IMAGE = item({ 'f:image': {} });

test.each([
  [
    'a changed image',
    containers(A),
    containers({ ...A, image: 'a:2' }),
    'kubectl',
    IMAGE,
    ['.spec.containers[name="a"].image'],
  ],
  ['the same value from another writer', containers(A), containers(A), 'kubectl', IMAGE, []],
  ['a removed container', containers(A, { name: 'b' }), containers(A), 'helm', IMAGE, ['.spec.containers[name="b"]']],
  ['an added container', containers(A), containers({ name: 'b' }, A), 'kubectl', IMAGE, []],
  ['a removed setting', { data: { a: '1' } }, {}, 'helm', {}, ['.data.a']],
  ['a filled setting', { data: { a: '' } }, { data: { a: '1' } }, 'kubectl', { 'f:data': { 'f:a': {} } }, ['.data.a']],
  ['a longer atomic list', { args: ['a'] }, { args: ['a', 'b'] }, 'kubectl', { 'f:args': {} }, ['.args']],
  ['a normalized quantity', { cpu: 0.5 }, { cpu: '500m' }, 'helm', { 'f:cpu': {} }, []],
  ['a field that the server drops', { unknown: true }, {}, 'helm', {}, []],
  ['an injected CA', { caBundle: '' }, { caBundle: 'x' }, 'cainjector', { 'f:caBundle': {} }, []],
  ['autoscaling', { replicas: 1 }, { replicas: 3 }, 'kube-controller-manager', { 'f:replicas': {} }, []],
])('%s gives the expected edits', (...row) => {
  const [, wanted, live, manager, fieldsV1, expected] = row;
  const head = { apiVersion: 'v1', kind: 'Thing', metadata: { name: 'x' } };
  const metadata = { name: 'x', uid: '1', resourceVersion: '1', managedFields: [{ manager, fieldsV1 }] };

  expect(editedFields({ ...head, ...wanted }, { ...head, ...live, metadata }).map(({ field }) => field)).toEqual(
    expected,
  );
});
