/** Plans and runs `ichor apply`, using the planner passes of the sibling folders. Other folders import only this entry. */
export { converge, convergeUnattended } from './converge-operation.ts';
export { INSTALL_ONLY, NODE_HAS_ERROR, VOLUME_NOT_READY, TAINTS_IN_EFFECT } from './differences.ts';
export { planCluster } from './planner.ts';
export { dryRunOn, verdictOf } from './node-validation.ts';
export { noteUndoing, withUndoneCommits } from './applied-commits.ts';
export { warningsSince } from './new-warnings.ts';
