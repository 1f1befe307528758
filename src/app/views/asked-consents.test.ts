import { expect, test } from 'vitest';
import { confirmFlag, consentHint } from '../../lifecycle/core/consent/offer.ts';
import type { Plan } from '../../lifecycle/core/index.ts';
import { withoutAskedFlags } from './asked-consents.ts';

const ASKED = confirmFlag(['reboot:cp-1'], 'ichor apply');
const OVERRIDE = confirmFlag(['skip:gates']);
const PLAN: Plan = {
  v: 1,
  cluster: 'home',
  specDigest: '',
  limitsDigest: '',
  createdAt: 0,
  estimateMs: 0,
  steps: [],
  differences: [],
  findings: [],
  consents: [
    { action: 'reboot', subject: 'cp-1', loss: '', need: 'optional' },
    { action: 'skip', subject: 'gates', loss: '', need: 'override' },
  ],
};

test.each([
  [consentHint`${ASKED} reboots ${'cp-1'}.`, 'Your consent reboots cp-1.'],
  [consentHint`Wait. ${ASKED} does it.`, 'Wait. Your consent does it.'],
  [consentHint`It needs ${ASKED}.`, 'It needs your consent.'],
  [consentHint`It reboots: ${ASKED}`, 'It reboots'],
  [consentHint`Add ${OVERRIDE}.`, 'Add `--confirm skip:gates`.'],
  [{ ...consentHint`Add ${ASKED}.`, hint: 'Another hint.' }, 'Another hint.'],
])('a hint before a question: %#', (advice, hint) => {
  const finding = { severity: 'notice', rule: 'addon-edited', message: '', ...advice } as const;

  expect(withoutAskedFlags({ ...PLAN, findings: [finding] }).findings[0]?.hint).toBe(hint);
});
