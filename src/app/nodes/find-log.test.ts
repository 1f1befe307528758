import { describe, expect, it } from 'vitest';
import { findLog } from './find-log.ts';

const container = (pod: string, name: string, hash: string, isRunning = true) => ({
  id: `${pod}:${name}:${hash}`,
  name,
  pod,
  isRunning,
});
const logs = {
  node: 'cp-1',
  ids: ['etcd', 'kubelet', 'machined'],
  containers: [
    container('kube-system/kube-apiserver-cp-1', 'kube-apiserver', 'aa', false),
    container('kube-system/kube-apiserver-cp-1', 'kube-apiserver', 'bb'),
    container('web/shop-1', 'app', 'cc'),
    container('web/shop-2', 'app', 'dd'),
    container('jobs/once', 'job', 'ee', false),
  ],
};

describe('the log lookup', () => {
  it.each([
    ['etcd', { id: 'etcd' }],
    ['kube-apiserver', { id: 'kube-system/kube-apiserver-cp-1:kube-apiserver:bb', namespace: 'k8s.io' }],
    [
      'kube-system/kube-apiserver-cp-1:kube-apiserver:aa',
      { id: 'kube-system/kube-apiserver-cp-1:kube-apiserver:aa', namespace: 'k8s.io' },
    ],
    ['shop-2', { id: 'web/shop-2:app:dd', namespace: 'k8s.io' }],
    ['web/shop-1:app', { id: 'web/shop-1:app:cc', namespace: 'k8s.io' }],
    ['once', { id: 'jobs/once:job:ee', namespace: 'k8s.io' }],
  ])('resolves %s', (wanted, found) => {
    expect(findLog(logs, wanted)).toEqual(found);
  });

  it('refuses an ambiguous name, and lists the matches', () => {
    expect(() => findLog(logs, 'app')).toThrowError(
      expect.objectContaining({
        code: 'invalid-input',
        hint: 'Specify one of them: web/shop-1:app:cc, web/shop-2:app:dd.',
      }),
    );
  });

  it('fails with `not-found` for an unknown name', () => {
    expect(() => findLog(logs, 'nope')).toThrowError(expect.objectContaining({ code: 'not-found' }));
  });
});
