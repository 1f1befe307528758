/** Changes the network, address or name of running nodes. Other folders import only this entry. */
import type { StepDefinition } from '../core/step/step-kind.ts';
import { changeNetwork } from './steps/change-network.ts';
import { finishMove } from './steps/finish-move.ts';
import { moveNode } from './steps/move-node.ts';
import { cancelMove, prepareMove } from './steps/prepare-move.ts';
import { renameNode } from './steps/rename-node.ts';
import { writeMeta } from './steps/write-meta.ts';

export { withSharedReboots } from './shared-reboot.ts';
export { closedPortStops } from './closed-ports.ts';
export { findCutNodePorts } from './node-ports.ts';
export { renumberingFindings } from './changed-addresses.ts';
export { rangeFindings } from './changed-ranges.ts';
export { checkLinks, mayGetName } from './link-checks.ts';
export { metaLinkFindings } from './meta-link.ts';
export { isPrepared, movesOffline, planOfflineMove, planPreparedNodes } from './offline-move.ts';
export { outdatedSubnetFindings } from './outdated-subnets.ts';
export { planMoveEndings } from './steps/finish-move.ts';
export { planNetworkChanges } from './steps/change-network.ts';
export { planMoves } from './steps/move-node.ts';
export { planRenames } from './steps/rename-node.ts';
export { planMetaWrites } from './steps/write-meta.ts';
export { usedAddressFindings } from './used-address.ts';

export const NETWORK_STEPS: readonly StepDefinition[] = [
  changeNetwork,
  moveNode,
  prepareMove,
  cancelMove,
  finishMove,
  renameNode,
  writeMeta,
];
