import { expect, test } from 'vitest';
import { evidenceWith, node } from '../../test/support/doctor-evidence.ts';
import { runCausesOf } from './run-causes.ts';

test.each(['kubelet', 'etcd', 'kube-apiserver'])(
  'a refusal of %s is final only while the config has the setting',
  (service) => {
    const crash = { kind: 'crash', service, message: 'unknown flag: --speed', hint: '', refused: { flag: 'speed' } };
    const finalWith = (problem: object) => runCausesOf(evidenceWith(node({ problems: [problem] }, 'cp-1'))).final;

    expect(finalWith({ ...crash, isStillSet: true })).toMatchObject([{ node: 'cp-1', component: service }]);
    expect(finalWith(crash)).toEqual([]);
  },
);
