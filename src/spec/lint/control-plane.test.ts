import { expect, test } from 'vitest';
import { checked, document, verdict } from '../../../test/support/checked.ts';

const exempting = (list: string): string => `name: PodSecurity, configuration: { exemptions: { ${list}: [NAME] } }`;

test.each([
  ['v1.13.9', `{ cluster: { apiServer: { admissionControl: [{ ${exempting('usernames')} }] } } }`],
  ['v1.14.1', document('KubeAdmissionControlConfig', exempting('namespaces'))],
  ['v1.14.1', document('KubeAdmissionControlConfig', exempting('runtimeClasses'))],
  ['v1.13.9', '{ cluster: { scheduler: { config: { profiles: [{ schedulerName: NAME }] } } } }'],
  ['v1.13.9', '{ cluster: { apiServer: { extraVolumes: [{ hostPath: /var/a, mountPath: /NAME }] } } }'],
  [
    'v1.13.9',
    '{ cluster: { apiServer: { authorizationConfig: [{ type: Webhook, name: NAME, webhook: { timeout: 3s } }] } } }',
  ],
])('on %s, two patches like %s must name different entries', async (talos, patch) => {
  const file = (...names: readonly string[]): string =>
    `talos: ${talos}, cp: { patches: [${names.map((name) => patch.replace('NAME', name)).join(', ')}] }`;

  expect(await checked(file('one', 'one'))).toContainEqual(
    expect.objectContaining({
      severity: 'error',
      rule: 'list-entry-twice',
      message: expect.stringContaining('one twice'),
    }),
  );
  expect(await verdict(file('one', 'other'))).toEqual([]);
});
