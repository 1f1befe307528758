/** In a new clone Vitest knows no durations, and begins with the largest files. A slow file that begins last keeps all other processors waiting. */
import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** `npm test` prints the slowest files at its end. */
const SLOW = [
  'talos/simulated',
  'real/netboot-config',
  'e2e/guides',
  'real/helm',
  'real/config-patch-validate',
  'e2e/package',
  'e2e/day-two',
  'e2e/main-paths',
  'real/talosctl-simulator',
  'real/netboot-firmware',
  'real/netboot-routers',
  'real/netboot-sockets',
  'real/netboot-relay',
  'real/talos-api-refnode',
  'real/kubernetes',
  'real/netboot-power-on',
  'real/netboot-persistent',
  'real/netboot-two-servers',
  'real/netboot-guide',
  'contract/secrets/canaries',
  'contract/lifecycle/core/mistaken-worker',
  'contract/lifecycle/core/mistaken-control-plane',
  'contract/lifecycle/rotation/rotation',
  'contract/lifecycle/teardown/teardown',
  'conformance/render',
  'conformance/validate',
  'conformance/values',
  'contract/lifecycle/apply/versions',
];

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number => {
      const index = SLOW.findIndex((name) => moduleId.endsWith(`/test/${name}.test.ts`));
      return index === -1 ? SLOW.length : index;
    };
    return (await super.sort(files)).toSorted((one, other) => rank(one) - rank(other));
  }
}
