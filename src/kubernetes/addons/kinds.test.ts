import { expect, test } from 'vitest';
import { EMPTY_KUBERNETES } from '../../../test/support/empty-kubernetes.ts';
import { IchorError } from '../../base/errors.ts';
import type { ObjectServer } from '../port.ts';
import { servedApis } from './kinds.ts';

test('the API versions and kinds for a chart are listed even if an aggregated API has no backend', async () => {
  const server: ObjectServer = {
    ...EMPTY_KUBERNETES.objects,
    apiVersions: async () => ['gateway.networking.k8s.io/v1', 'metrics.k8s.io/v1beta1'],
    async kinds(version) {
      if (version.startsWith('metrics')) throw new IchorError('unreachable', '503');
      return [{ kind: 'GatewayClass', plural: 'gatewayclasses', isNamespaced: false }];
    },
  };

  expect(await servedApis(server)).toEqual([
    'gateway.networking.k8s.io/v1',
    'gateway.networking.k8s.io/v1/GatewayClass',
    'metrics.k8s.io/v1beta1',
  ]);
});
