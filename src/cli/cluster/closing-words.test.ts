import { expect, test } from 'vitest';
import { Said } from '../terminal/said.ts';
import { withClosingWords } from './closing-words.ts';

test.each([
  ['during its revert', [], 'Correct the edit.'],
  ['that reverts nothing', undefined, 'On the cluster: Read the log with kubectl.\nCorrect the edit.'],
])("a run that is stopped %s repeats a failure's hint only if that still holds", (_, heldEdits, hint) => {
  const outcomes = [{ kind: 'failed', step: {}, error: { hint: 'Read the log with kubectl.' } }];
  const result = { exit: 130, message: 'stopped', hint: 'Correct the edit.', outcomes, heldEdits };

  const closed = withClosingWords(result as never, { shown: undefined, said: new Said(), lacksApproval: false });

  expect(closed.hint).toBe(hint);
});
