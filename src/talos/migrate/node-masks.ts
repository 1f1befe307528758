/** Carries the controller manager's `node-cidr-mask-size` arguments into KubeNetworkConfig. */
import { fitsDefaultMask } from '../validate/rules/kubernetes-network.ts';
import { prefixOf } from '../validate/subnet.ts';

/** The fields without which Talos refuses these pod subnets. Elsewhere the argument is enough, since it overrides the field. */
export function neededNodeMasks(
  subnets: readonly string[],
  args: Readonly<Record<string, unknown>>,
): Readonly<Record<string, number>> {
  return Object.fromEntries(
    subnets.flatMap((text) => {
      const subnet = prefixOf(text);
      if (subnet === undefined || fitsDefaultMask(subnet)) return [];
      const mask = Number(args[`node-cidr-mask-size-ipv${subnet.family}`] ?? args['node-cidr-mask-size']);
      return Number.isInteger(mask) ? [[`nodeCIDRMaskSizeIPv${subnet.family}`, mask]] : [];
    }),
  );
}
