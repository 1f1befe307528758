/** The core's entry for modules outside `lifecycle/`: plans, consents, the runner and the engine. */
import { saveVolumes } from './precautions/save-volumes.ts';
import { startStopped } from './precautions/start-workloads.ts';
import type { StepDefinition } from './step/step-kind.ts';
import { cleanAnnotation } from './corrections/clean-aftereffects.ts';
import { checkGates } from './precautions/check-gates.ts';
import { passGates } from './precautions/pass-gates.ts';
import { probePods } from './precautions/probe-pods.ts';
import { resumeBudget } from './precautions/resume-budget.ts';
import { resumeGitOps } from './precautions/resume-gitops.ts';
import { saveEtcd } from './precautions/save-etcd.ts';
import { saveKept } from './precautions/save-kept.ts';
import { uncordon } from './precautions/uncordon.ts';
import { verifyBackup } from './precautions/verify-backup.ts';

export {
  SKIP_WINDOW,
  SYNC_MANIFESTS,
  skippedGates,
  confirmText,
  consentToken,
  consentTokens,
  lossSentences,
  withoutCover,
  type Consent,
  type PlannedConsent,
} from './consent/consent.ts';
export { GivenConsents } from './consent/given-consents.ts';
export { isFirstInstall } from './consent/install-disks.ts';
export type { Assessment } from './engine/assess.ts';
export type { EventBody, EventSink, NodeDrill, RunEvent, RunExit } from './engine/event.ts';
export { bundleRefusal, outdatedBundle, unfinishedRotation } from './plan/bundle.ts';
export { isDisruption, countsTowardDisruptionLimit, onlyControlPlaneLoss } from './plan/invariants.ts';
export { skippedStepReasons, nodesWithVerb, settingsText } from './plan/pending-text.ts';
export { withConsequences } from './plan/consequences.ts';
export { consentsToCopy, lacksSeveralConsents, MissingConsents, openConsentTokens } from './plan/open-consents.ts';
export { barringFindings, isEmpty, isStopped, pendingDifferences, type Plan } from './plan/plan.ts';
export { pulledImages } from './plan/pulled-images.ts';
export { UNATTENDED_COMMAND, unattendedSubplan } from './plan/unattended.ts';
export { planForNodes } from './plan/waiting-nodes.ts';
export { checkGates } from './precautions/check-gates.ts';
export { withPrecautions } from './precautions/precautions.ts';
export { saveBestDatabase } from './precautions/save-database.ts';
export { dataOnEphemeral } from './runner/lost-claims.ts';
export type { Operation, Reading, RunRequest, RunResult } from './runner/operation.ts';
export { withConsents, withoutRefusedWork } from './runner/reading.ts';
export { makesChange } from './runner/changes-made.ts';
export { undoneText, undoWarning } from './runner/undone-changes.ts';
export type { NodeDifference } from './step/draft.ts';
export { awaitedNodes, ESTIMATES_MS } from './step/estimates.ts';
export { withoutNodeName, type Outcome } from './step/outcome.ts';
export type { Rotation } from './step/rotation-tools.ts';
export { refuseDuringTry } from './step/send-config.ts';
export type { AskGates, GateCommands } from './step/step-context.ts';
export { kindOf, outcomeOf, shownActions, sends, settlesDifference, traitsOf } from './step/step-kind.ts';
export type { Impact, Step } from './step/step.ts';

export const CORE_STEPS: readonly StepDefinition[] = [
  checkGates,
  cleanAnnotation,
  passGates,
  probePods,
  resumeBudget,
  resumeGitOps,
  saveVolumes,
  startStopped,
  saveEtcd,
  saveKept,
  uncordon,
  verifyBackup,
];
export type { BootServers } from './step/step-context.ts';
export { PlanRefused, refusalOf } from './plan/refusal.ts';
export { claimsErasedBy, erasedClaimsOf, type ErasedBackup } from './step/save-claims.ts';
export { volumeAt } from './step/volume-paths.ts';
export { isEditPending, upgradeTargetOf, type HeldEdit } from './plan/held-edits.ts';
export { emptyEtcdToken } from './consent/consent.ts';
export { mayHaveHadVariables, provesNoRecord } from './engine/variables-without-api.ts';
export { withKeptPlainVar } from './corrections/plain-var.ts';
export { offerText } from './consent/offer.ts';
export { ERASED_VOLUMES } from './plan/revert-findings.ts';
export { revertsOnFailure, revertMethodOf } from './step/revert-method.ts';
