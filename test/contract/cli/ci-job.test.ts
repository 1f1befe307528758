/** The workflow that Ichor exports applies nothing, and evaluates no text of the user. */
import { expect, test } from 'vitest';
import { pullRequestWorkflow } from '../../../src/app/outdated/renovate.ts';

test('the exported workflow only checks and plans', () => {
  const commands = JSON.stringify(pullRequestWorkflow(['cluster.yaml'])).match(/\bichor \w+/g);

  expect(commands).toEqual(['ichor check', 'ichor plan']);
});

test("GitHub evaluates no part of a file's name", () => {
  const workflow = JSON.stringify(pullRequestWorkflow(['${{ github.actor }}.yaml']));

  expect(workflow).not.toContain('${{ github.actor');
  expect(workflow).toContain("ichor check --file '${{ '${{' }} github.actor }}.yaml'");
});
