/** Plans and runs `ichor apply` from the other subjects' passes. Other folders import only this entry. */
export { converge, convergeUnattended } from './converge-operation.ts';
export { INSTALL_ONLY } from './differences.ts';
export { planCluster } from './planner.ts';
