import { isEssentialController } from '../../../catalog/essential-parts.ts';
import { onCluster } from '../../search.ts';
import { defineRule } from '../../rule.ts';
import { thenApply } from '../../remedy.ts';

export const controllerDisabled = defineRule({
  id: 'controller-disabled',
  component: 'controllers',
  reads: ['objects'],
  needs: ['disabledControllers'],
  title: 'An essential controller is switched off',
  why: 'The API server accepts the objects that this controller manages, but nothing acts on them.',
  settings: ['cluster.controllerManager.extraArgs.controllers', 'KubeControllerManagerConfig.extraArgs.controllers'],
  remedy: ["Correct `controllers` in the controller manager's `extraArgs`", thenApply(), '.'],
  find: onCluster(({ disabledControllers }) => ({
    evidence: disabledControllers.flatMap((name) =>
      isEssentialController(name) ? `kube-controller-manager has -${name} in --controllers` : [],
    ),
  })),
});
