import type { FailingController, NodeEvidence } from '../../evidence.ts';
import { failureText, lastingFailures, waitsForOthers } from '../../failing-controllers.ts';
import { conditional, inspect, thenApply } from '../../remedy.ts';
import { COMPONENTS, type Detection, type Rule } from '../../rule.ts';
import { isUp, OWN_FAULT } from '../../search.ts';
import { FIREWALL } from '../settings.ts';
import { THE_FILE } from '../../file-terms.ts';

/** The controllers that put these settings into effect, so that their failure leaves the config unmet. */
const SETTINGS: Readonly<Record<string, readonly string[]>> = {
  'files.EtcFileController': ['EtcFileConfig', 'machine.files'],
  'network.EthernetSpecController': ['EthernetConfig'],
  'network.NfTablesChainController': FIREWALL,
  'runtime.WatchdogTimerController': ['WatchdogTimerConfig'],
};

export const talosControllerFails: Rule = {
  id: 'talos-controller-fails',
  component: 'upkeep',
  follows: COMPONENTS.slice(COMPONENTS.indexOf('machine'), COMPONENTS.indexOf('pod-traffic')),
  reads: ['node-state'],
  quotesLogs: true,
  severity: 'warning',
  title: 'A Talos controller keeps failing',
  why: 'Talos keeps restarting the controller. Until it succeeds, its resources may not match the config.',
  settings: [],
  remedy: [
    `If the error mentions a setting, correct it in ${THE_FILE}`,
    thenApply(),
    '. If that setting is correct or already removed, run ',
    conditional('ichor reboot NODE'),
    '. ',
    inspect('ichor logs NODE controller-runtime'),
    ' shows the log.',
  ],
  find: (evidence) =>
    evidence.nodes.filter(isUp).flatMap((node) =>
      lastingFailures(node, evidence)
        .filter((one) => !hasOwnRule(one, node))
        .map((one) => detectionOf(one, node)),
    ),
};

function detectionOf(controller: FailingController, { name: node }: NodeEvidence): Detection {
  const { name, error } = controller;
  const settings = SETTINGS[name];

  return {
    node,
    subject: name,
    message: `Talos's ${name} keeps failing`,
    evidence: [failureText(controller)],
    // The count would make the line differ at every look.
    summary: (nodes) => `${nodes}: Talos's ${name} keeps failing: ${error}`,
    normalDuring: waitsForOthers(controller) ? ['boot', 'run', 'restart'] : ['boot'],
    ...(settings !== undefined && { ...OWN_FAULT, severity: 'error', settings }),
  };
}

/** `module-not-loaded`, `setting-not-in-effect` and `talos-controller-panics` say more. */
function hasOwnRule({ name, error }: FailingController, { facts, logs }: NodeEvidence): boolean {
  if (name === 'runtime.KernelParamSpecController')
    return facts.notInEffect?.some(({ paths }) => paths !== undefined) === true;
  return error.includes('error loading module') || (error.includes('panicked') && logs !== undefined);
}
