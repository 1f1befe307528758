/** Faults whose advice is a command. Each ends by that command alone. */
import { expect } from 'vitest';
import { DEAD_API_SERVICE, DEAD_WEBHOOK } from '../../support/broken-objects.ts';
import { ADVICE, askDoctor, followAdvice, type DoctorFault } from '../lab/advice.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { expectSameCause } from '../lab/without-file.ts';
import { createRejectedWorkload, patchArguments } from './doctor.ts';
import type { Cause } from '../../../src/health/diagnose.ts';

export const OBJECT_FAULTS = {
  'node-cordoned': ({ witness, nodes }: Lab): Promise<unknown> =>
    Promise.all(nodes.map((node) => witness.kubectl('cordon', node))),
  'coredns-down': ({ witness }: Lab): Promise<unknown> =>
    witness.kubectl('-n', 'kube-system', 'scale', 'deployment/coredns', '--replicas=0'),
  'manifest-object-missing': ({ witness }: Lab): Promise<unknown> =>
    witness.kubectl('-n', 'kube-system', 'delete', 'daemonset/kube-proxy'),
  'api-service-down': ({ witness }: Lab): Promise<unknown> =>
    witness.put('/apis/apiregistration.k8s.io/v1/apiservices/v1beta1.metrics.k8s.io', DEAD_API_SERVICE),
  'webhook-down': ({ witness }: Lab): Promise<unknown> =>
    witness.put('/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations/policy', DEAD_WEBHOOK),
};

export const doctorCures: Scenario = {
  name: 'doctor-cures',
  makesFaults: true,
  title: 'the commands that the doctor prints end the fault, and what it leaves behind raises no alarm',
  on: { controlPlanes: 1, workers: 1 },
  async run(lab) {
    for (const name of [
      'node-cordoned',
      'coredns-down',
      'manifest-object-missing',
      'api-service-down',
      'webhook-down',
    ] as const) {
      await OBJECT_FAULTS[name](lab);
      await expectCure(lab, name);
    }

    // The simulator has no admission, and its kubelets request no certificates.
    if (!lab.isReal) return;

    await patchArguments(lab, 'w-1', 'kubelet', { 'rotate-server-certificates': 'true' });
    await expectCure(lab, 'serving-certificate-pending');

    await createRejectedWorkload(lab);
    await lab.eventually(async () => expect((await askDoctor(lab))[0]?.rule).toBe('pod-security'));
    await lab.witness.kubectl('delete', 'deployment/agent', '--cascade=foreground');
    expect(await askDoctor(lab)).toEqual([]);

    const remove = await createRejectedWorkload(lab);
    await expectCure(lab, 'pod-security');
    await remove();
  },
};

async function expectCure(lab: Lab, fault: DoctorFault): Promise<void> {
  let cause: Cause | undefined;
  await lab.eventually(async () => {
    [cause] = await askDoctor(lab);
    expect(cause?.rule).toBe(fault);
  }, PATIENCE_MS);
  await expectSameCause(lab, cause, fault);
  await followAdvice(lab, cause, ADVICE[fault]);
  await lab.eventually(async () => expect(await askDoctor(lab), `after ${fault}`).toEqual([]), PATIENCE_MS);
}

/** Counts only the pauses between the doctor's runs, which take several seconds each. */
const PATIENCE_MS = 40_000;
