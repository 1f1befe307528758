/** Removes the etcd member and the Node that a machine leaves behind. Other folders import only this entry. */
import type { StepDefinition } from '../core/step/step-kind.ts';
import { deleteNode, removeMember } from './steps/leave-cluster.ts';

export {
  addMemberRemoval,
  addNodeRemoval,
  blockedJoinFindings,
  planFormerRoles,
  planTakeover,
  takeoverFindings,
} from './left-behind.ts';
export { stalePeerFindings } from './stale-peer.ts';
export { strangeEtcdFindings } from './strange-etcd.ts';

export const MEMBERSHIP_STEPS: readonly StepDefinition[] = [removeMember, deleteNode];
