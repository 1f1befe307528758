/** Sends a node its running config with exactly the changes that a step lists. */
import { wantedForm } from '../../observe/facts/config.ts';
import { readLinks } from '../../observe/facts/identity.ts';
import { readTalosVersion } from '../../observe/facts/machine.ts';
import type { ObservedLink } from '../../observe/facts/observation.ts';
import { fullVariant } from '../../observe/machine-config/closest-variant.ts';
import { settingDifferences, withSettings } from '../../observe/machine-config/diff.ts';
import type { Digest } from '../../observe/machine-config/digest.ts';
import { withKubeletMoved } from '../../observe/machine-config/kubelet-form.ts';
import { inWantedFormat } from '../../observe/machine-config/mixed-format.ts';
import { withRoutesWithdrawn } from '../../observe/machine-config/tailscale-state.ts';
import type { WantedConfig } from '../../observe/machine-config/wanted-config.ts';
import type { OpenNode } from '../core/step/change-node.ts';
import { readRunningConfig, sendConfig } from '../core/step/send-config.ts';
import type { StepContext } from '../core/step/step-context.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';
import { refuseIfStaged } from '../core/step/stored-config.ts';
import { recordAftereffects } from './aftereffects.ts';
import { endRelease, moveVipAway } from '../core/step/move-vip.ts';
import { recordIgnoredEdits } from './ignored-edits.ts';
import { refuseSilentTimeServers, timeServersIn } from './time-servers.ts';

interface Sending {
  readonly wanted: WantedConfig;
  readonly restarts: readonly string[];
  /** A further change, to values that the file does not have. */
  readonly edit?: (config: string, talos: string) => string;
}

/** Runs the preflight checks, then sends the running config with the step's changes. */
export async function sendPlannedChanges(
  step: Step,
  context: StepContext,
  node: OpenNode,
  { wanted, restarts, edit = (same) => same }: Sending,
): Promise<void> {
  const restartsApi = restarts.includes('kube-apiserver');
  if (restartsApi) await endRelease(node, context);
  const running = await readRunningConfig(node);
  const talos = await readTalosVersion(node.session, node.options);
  await refuseIfStaged(node, { running, wanted, talos });
  const links = await readLinks(node.session, node.options);
  const config = edit(withPlannedChanges(running, step, { wanted, talos, digest: context.digest, links }), talos);
  if (config === running) return;

  await refuseSilentTimeServers(node, running, timeServersIn(config));
  await sendConfig(node, config, 'no-reboot', async () => {
    await recordAftereffects(step, context);
    if (restartsApi) await moveVipAway(node, context);
  });
  await recordIgnoredEdits(node.name, { running, config }, context);
}

interface PlannedChangesInput {
  readonly wanted: WantedConfig;
  readonly talos: string;
  readonly digest: Digest;
  /** The machine's links. Without them, the same setting would get different config paths. */
  readonly links: readonly ObservedLink[];
}

/** Returns `config` with exactly the changes that the step lists in `places`. */
export function withPlannedChanges(
  config: string,
  step: Step,
  { wanted, talos, digest, links }: PlannedChangesInput,
): string {
  const places = new Set(traitsOf(step).sends);
  if (places.size === 0) return config;

  const running = inWantedFormat(wanted, config);
  const whole = fullVariant(wanted);
  const named = (form: WantedConfig): number =>
    settingDifferences(running, form.config, form.ephemeral).filter(({ place }) => places.has(digest(place))).length;

  // Use the complete config if it has more of the step's settings, since `wanted` omits those that a feature holds back.
  const form = whole !== undefined && named(whole) > named(wanted) ? whole : wanted;
  const target = wantedForm(running, form, links);
  const changed = withSettings(running, target, {
    talos,
    ephemeral: wanted.ephemeral ?? [],
    takes: ({ place }) => places.has(digest(place)),
  });

  return withRoutesWithdrawn(withKubeletMoved(changed, { running, wanted: target, talos }), running, talos);
}
