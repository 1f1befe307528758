/** Provides what a step needs to start the pods of a probe. */
import { podImages } from '../../../addons/index.ts';
import { messageOf } from '../../../base/errors.ts';
import type { Probe } from '../../../health/pod-probe/probe.ts';
import { valueOf, type KubernetesNodeObservation, type Observation } from '../../../observe/facts/observation.ts';
import { nameServersOf } from '../../../render/configured.ts';
import type { StepContext } from './step-context.ts';

/** Returns undefined while no API server answers. */
export function probeSetting(context: StepContext): Omit<Probe, 'nodes'> | undefined {
  const { cluster, clock, signal, report } = context;
  const server = context.kubernetes?.()?.objects;
  const name = `ichor-probe-${Math.round(clock.now()).toString(36)}`;
  const onLeftover = (reason: unknown): void =>
    report(`the test pods could not be removed (${messageOf(reason)}). They expire in five minutes`);

  return (
    server && {
      name,
      image: podImages(cluster).test,
      nameServers: nameServersOf(cluster),
      server,
      podLog: context.kubernetes?.()?.podLog,
      clock,
      signal,
      onLeftover,
    }
  );
}

/** Returns the Nodes that can run a pod. `machine` is the name in the cluster file. */
export function readyNodes({
  nodes,
}: Observation): readonly (KubernetesNodeObservation & { readonly machine: string })[] {
  return nodes.flatMap(({ node: machine, reached, facts }) => {
    const node = valueOf(facts.kubernetesNode);
    // The Node of a dead machine stays Ready for a while, and a restore brings back old states.
    return reached.kind === 'secure' && node?.ready === true ? { ...node, machine } : [];
  });
}
