import { isControlPlaneSettled, OVERDUE_MS, formatSeconds } from '../../object-facts.ts';
import { namesOf, controlPlaneEvidence } from '../../search.ts';
import { defineRule } from '../../rule.ts';
import { inspect } from '../../remedy.ts';
import { CONTROLLER_MANAGER, SCHEDULER, staticPodSettings } from '../settings.ts';

export const controllerIdle = defineRule({
  id: 'controller-idle',
  component: 'controllers',
  follows: ['machine', 'peers', 'etcd', 'control-plane', 'api', 'permissions', 'controllers'],
  reads: ['objects'],
  needs: ['leases', 'backlog', 'settledMs'],
  normalDuring: ['boot', 'run', 'restart'],
  title: 'The scheduler or the controller manager is inactive',
  why: 'Only the instance that holds the Lease is active. Without a holder, existing pods keep running, but nothing new is created, scheduled or cleaned up.',
  settings: [...CONTROLLER_MANAGER, ...SCHEDULER],
  remedy: [
    "Read the component's log on each control plane with ",
    inspect('ichor logs CONTROL_PLANE COMPONENT'),
    '. If the holder is not a control plane, delete the Lease in kube-system. Otherwise reboot the holder.',
  ],
  find: (evidence) =>
    ['kube-controller-manager', 'kube-scheduler'].flatMap((subject) => {
      const { leases, backlog } = evidence;
      const lines = [
        ...leases
          .filter(({ name, ageMs }) => name === `kube-system/${subject}` && ageMs > OVERDUE_MS)
          .map(
            ({ holder, ageMs }) =>
              `its Lease, held by ${holder || 'nobody'}, was last renewed ${formatSeconds(ageMs)} ago`,
          ),
        ...backlog
          .filter(({ component, ageMs }) => component === subject && ageMs > OVERDUE_MS)
          .map(({ object, ageMs }) => `${object} has waited ${formatSeconds(ageMs)} for it`),
      ];

      return lines.length > 0 && isControlPlaneSettled(evidence)
        ? {
            subject,
            settings: staticPodSettings([subject]),
            message: `${subject} is inactive`,
            involves: namesOf(controlPlaneEvidence(evidence)),
            evidence: lines,
          }
        : [];
    }),
});
