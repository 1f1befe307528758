/** Installs, updates, tests and removes add-ons. Other folders import only this entry. */
import type { StepDefinition } from '../core/step/step-kind.ts';
import { installAddon } from './steps/install-addon.ts';
import { removeAddon } from './steps/remove-addon.ts';
import { restartAddon } from './steps/restart-addon.ts';
import { tryAddon } from './steps/try-addon.ts';

export { missingHardwareFindings } from './missing-hardware.ts';
export { addonState, wantedRecipes } from './addon-state.ts';
export { listApplications } from './application-urls.ts';
export { withoutRepeatedFailures } from './chain-findings.ts';
export { ciliumBeforeKernel, ciliumKernelFindings } from './cilium-kernel.ts';
export { awaitApplications, findFirstSyncProblems } from './first-sync.ts';
export { heldBackFindings } from './held-back.ts';
export { pinnedLinks } from './pinned-links.ts';
export { planAddons } from './plan-addons.ts';
export { checkCheckout, findCheckoutBehind, withCheckoutBehind, type CheckoutVerdict } from './outdated-checkout.ts';
export { readChainBeforeWipe, readChainFindings, withChainFindings, type ChainReading } from './read-chain.ts';
export { refetchBeforeChecks } from './refetch.ts';
export { tailscaleFindings } from './tailscale-findings.ts';
export { removalsFirst } from './removals-first.ts';
export { checkRepository } from './repository/check.ts';
export { findRepositoryProblems } from './repository/in-plan.ts';
export { readChainSecrets } from './repository/keys.ts';
export { recordRootSync, withUnsyncedRoot } from './root-sync.ts';
export { installAddon, readCniImages } from './steps/install-addon.ts';
export { planAddonRemovals, undecidedFeatures } from './steps/remove-addon.ts';
export { findUnusableCredentials } from './unusable-credentials.ts';

export const ADD_ONS_STEPS: readonly StepDefinition[] = [installAddon, removeAddon, restartAddon, tryAddon];
