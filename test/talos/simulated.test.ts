/** The scenarios of the real cluster on the simulator. A difference between the two is a defect of the simulator. */
import { resolve } from 'node:path';
import { noteSkip } from '../support/real.ts';
import { DEFAULT_TALOS } from './cluster/versions.ts';
import { testScenarios } from './lab/scenario.ts';
import { openScenarioBackend } from './lab/simulated-backend.ts';
import { KNOWN_FAILURES, SCENARIOS } from './scenarios/all.ts';

for (const [name, fault] of Object.entries(KNOWN_FAILURES))
  noteSkip(`the scenario ${name} fails (${fault}): run \`npm run test:talos -- ${name}\``);

testScenarios(
  SCENARIOS.filter(({ name, isRealOnly }) => !(name in KNOWN_FAILURES) && isRealOnly !== true),
  { open: openScenarioBackend, talos: DEFAULT_TALOS, logs: resolve('tmp/scenarios/simulator') },
);
