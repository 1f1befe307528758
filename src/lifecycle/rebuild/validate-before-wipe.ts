/** Validates the configs that the blank machines will get. A running node may have the same settings in an older form, which proves nothing. */
import { IchorError } from '../../base/errors.ts';
import { comparableVersion } from '../../catalog/builds.ts';
import { valueOf } from '../../observe/facts/observation.ts';
import { validationModeFor } from '../../render/verify.ts';
import { acceptanceHint } from '../../spec/accept.ts';
import { pathText } from '../../talos/documents/finding.ts';
import { errorsByKnownRules } from '../../talos/validate/validate.ts';
import { dryRunOn, verdictOf } from '../apply/index.ts';
import { applyConfig, configToInstall, validateInstall } from '../bring-up/index.ts';
import type { Run } from '../core/runner/operation.ts';
import { specOf } from '../core/step/change-node.ts';
import type { Step } from '../core/step/step.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

type Install = ReturnType<typeof applyConfig.among>[number];

/** Rejects if a config would be refused. `build` are the steps that follow the wipes. */
export async function validateBeforeWipe(run: Run, build: readonly Step[]): Promise<void> {
  for (const install of applyConfig.among(build)) {
    const problems = await askTalos(run, install);
    if (problems === undefined) checkByTables(run, install);
    else if (problems.length > 0) throw refusal(install.node, problems);
  }
}

/** A running node also compares a config with its partitions, which the wipe removes (`RuntimeValidate` of Talos' VolumeConfig). */
const ENDS_WITH_WIPE = /a dedicated partition is not supported/;
const OF_OWN_HARDWARE = /\bPCI/i;

/** Asks the node itself, or else another one with the Talos that will get the config. Undefined if none can answer. */
async function askTalos(run: Run, install: Install): Promise<readonly string[] | undefined> {
  const { parts, input, signal } = run;
  const { tools } = parts;
  const node = specOf(tools, install.node);
  const talos = comparableVersion(install.args.form ?? node.talos);
  const candidates = input.observation.nodes.filter(({ facts }) => valueOf(facts.talos) === talos);

  // The config of a control plane has keys that no worker may see.
  const mayJudge = (name: string): boolean =>
    input.cluster.nodes.some(
      (other) =>
        other.name === name && other.platform === node.platform && [node.role, 'controlplane'].includes(other.role),
    );
  const peers = candidates.filter(
    (seen) => seen.node !== node.name && seen.reached.kind === 'secure' && mayJudge(seen.node),
  );

  for (const seen of [...candidates.filter((one) => one.node === node.name), ...peers.slice(0, MAX_PEERS)]) {
    const verdict = await verdictOf(signal, () =>
      seen.reached.kind === 'maintenance'
        ? validateInstall(install, tools, signal)
        : dryRunOn(seen, run, async () => configToInstall(install, tools)),
    );
    if (verdict.kind === 'accepted') return [];
    if (verdict.kind === 'refused')
      return problemsIn(verdict.error.message).filter(
        (one) => !ENDS_WITH_WIPE.test(one) && (seen.node === node.name || !OF_OWN_HARDWARE.test(one)),
      );
  }

  return undefined;
}

const MAX_PEERS = 2;

/** Go lists several errors as `2 errors occurred: * one * other`, also within each other. */
function problemsIn(message: string): readonly string[] {
  return message
    .split(/\s\* /)
    .map((part) => part.trim())
    .filter((part) => !/\d+ errors? occurred:$/.test(part));
}

/** A newer Talos may have dropped a rule, but a wipe is no way to find out. */
function checkByTables({ parts: { tools }, plan }: Run, install: Install): void {
  const { name, talos, platform } = specOf(tools, install.node);
  const doubts = plan.findings.filter(({ rule, node }) => rule === 'newer-than-ichor' && node === name);
  if (doubts.length === 0 && plan.accepted?.some(({ rule }) => rule === 'newer-than-ichor') === true) return;

  const options = { talos: install.args.form ?? talos, mode: validationModeFor(platform) };
  const problems = errorsByKnownRules(configToInstall(install, tools), options).map(
    ({ document, path, message }) => `${[document?.kind, pathText(path)].filter(Boolean).join(' ')}: ${message}`,
  );
  if (problems.length > 0)
    throw refusal(
      name,
      problems,
      `No node runs Talos ${options.talos}, so Ichor checked the config against its built-in rules. ${doubts.length > 0 ? acceptanceHint(doubts) : ''}`,
    );
}

function refusal(node: string, problems: readonly string[], remark = ''): IchorError {
  return new IchorError('refused', `${node} would refuse its config after the wipe: ${problems.join('; ')}`, {
    hint: `${NOTHING_CHANGED} Correct the setting. \`ichor render --node ${node}\` shows the config of a new machine. ${remark}`.trim(),
  });
}
