/** The scenarios that `npm run test:talos` was asked for. No other command runs this file. */
import { resolve } from 'node:path';
import { CILIUM_DIRECTORY } from './cluster/given-cilium.ts';
import { DEFAULT_TALOS, parseTalosVersion } from './cluster/versions.ts';
import { attachRealBackend, openRealBackend } from './lab/real-backend.ts';
import { testScenarios } from './lab/scenario.ts';
import { openScenarioBackend } from './lab/simulated-backend.ts';
import { KNOWN_FAILURES, scenariosNamed } from './scenarios/all.ts';

const request: { names: string[]; talos?: string; simulator?: boolean; attach?: boolean } = JSON.parse(
  process.env['ICHOR_SCENARIOS'] ?? '',
);

if (request.names.includes('ci'))
  for (const [name, fault] of Object.entries(KNOWN_FAILURES))
    process.stdout.write(`KNOWN TO FAIL, not run: ${name} (${fault})\n`);

const leavesOutCilium = request.names.length === 0 && !request.simulator && CILIUM_DIRECTORY === undefined;
if (leavesOutCilium) process.stdout.write('Not run: the scenarios of `cilium`, which need ICHOR_LAB_CILIUM.\n');

const scenarios = scenariosNamed(request.names)
  .filter(({ name, isRealOnly }) => !(request.simulator && isRealOnly) || request.names.includes(name))
  .filter(({ on }) => !(leavesOutCilium && on.cilium));

const { talos = DEFAULT_TALOS } = request;

testScenarios(scenarios, {
  open:
    request.simulator === true ? openScenarioBackend : request.attach === true ? attachRealBackend : openRealBackend,
  reusesClusters: request.simulator !== true,
  // The simulator needs no programs, so it runs any release.
  talos: request.simulator === true ? talos.replace(/^v/, '') : parseTalosVersion(talos),
  logs: resolve('tmp/scenarios', request.simulator === true ? 'simulator' : 'real'),
});
