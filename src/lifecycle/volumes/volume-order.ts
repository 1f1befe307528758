/** Orders other steps around volumes. A node is not rebooted while Talos creates one, and its deadline does not run during a reboot. */
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { installedFeatures } from '../../spec/node-features.ts';
import type { Draft } from '../core/step/draft.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';
import { volumeReady } from './steps/volume-ready.ts';
import { withOrder } from '../core/plan/disruption-order.ts';

/** Orders volume steps around a node's reboot: new volumes before it, and stuck volumes after it, since the reboot may fix them. */
export function volumesAroundReboots({ steps, input }: Draft): readonly Step[] {
  const reboots = steps.filter(({ impact }) => impact === 'reboot' || impact === 'upgrade');
  let ordered: readonly Step[] = steps;

  for (const ready of volumeReady.among(steps)) {
    const facts = nodeIn(input.observation, ready.node)?.facts;
    const phase = (facts && valueOf(facts.volumes))?.find(({ id }) => id === ready.args.volume)?.phase ?? '';
    const isStuck = ['failed', 'missing', 'waiting', 'ready'].includes(phase);
    for (const reboot of reboots.filter(({ node }) => node === ready.node))
      ordered = isStuck ? withOrder(ordered, reboot.id, ready.id) : withOrder(ordered, ready.id, reboot.id);
  }

  return ordered;
}

/** A feature's add-on is installed once its volumes are mounted: until then, the kubelet cannot write to their paths. */
export function volumesBeforeAddons({ steps, input }: Draft): readonly Step[] {
  const waits = volumeReady.among(steps);
  if (waits.length === 0) return steps;

  const features = installedFeatures(input.cluster);
  return steps.map((step) => {
    const { addon } = traitsOf(step);
    const feature = addon?.isUpdate === false ? features.find(({ name }) => name === addon.name) : undefined;
    if (feature === undefined) return step;

    const needed = feature.uses.flatMap((use) => {
      const ids = (feature.definition.checks?.(use) ?? []).flatMap((probe) =>
        probe.kind === 'volume' ? probe.id : [],
      );
      return waits.filter(({ node, args }) => node === use.node.name && ids.includes(args.volume));
    });

    return { ...step, waitsFor: [...step.waitsFor, ...needed.map(({ id }) => id)] };
  });
}
