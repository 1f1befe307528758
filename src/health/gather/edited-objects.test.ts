import { expect, test } from 'vitest';
import { editorsOf } from './edited-objects.ts';

const spec = (fields: object) => ({ 'f:spec': fields });
const template = (fields: object) => spec({ 'f:template': fields });

test.each<[string, string, object, boolean]>([
  ['a Corefile', 'kubectl-edit', { 'f:data': { 'f:Corefile': {} } }, true],
  ['a node selector', 'kubectl-patch', template({ 'f:spec': { 'f:nodeSelector': {} } }), true],
  [
    'a restart',
    'kubectl-rollout',
    template({ 'f:metadata': { 'f:annotations': { '.': {}, 'f:restartedAt': {} } } }),
    false,
  ],
  ['a number of replicas', 'kubectl', spec({ 'f:replicas': {} }), false],
  ['a label', 'kubectl-label', { 'f:metadata': { 'f:labels': { 'f:a': {} } } }, false],
  ['an update by talosctl', 'talosctl', template({ 'f:spec': {} }), false],
])('whether %s is an edit', (...[, manager, fieldsV1, isEdit]) => {
  const managedFields = [{ manager: 'talos' }, { manager, fieldsV1 }];
  const metadata = { name: 'coredns', uid: '1', resourceVersion: '1', managedFields };

  expect(editorsOf({ apiVersion: 'v1', kind: 'Any', metadata })).toEqual(isEdit ? [manager] : []);
});
