/** Proves that the webhooks reach somebody. */
import { IchorError } from '../../base/errors.ts';
import type { Log } from '../log.ts';
import type { Alert } from './alert.ts';
import type { Webhook } from './webhook.ts';

/** Tries each webhook once, and rejects if one has failed. Nothing is stored, so a running service is not affected. */
export async function sendTestAlert(webhooks: readonly Webhook[], log: Log, now: number): Promise<void> {
  if (webhooks.length === 0)
    throw new IchorError('invalid-input', '--test-alert has no effect without --webhook', {
      hint: 'Add the --webhook flags of the service.',
    });

  const alert: Alert = {
    name: 'Test',
    severity: 'warning',
    summary: 'This is a test alert from `ichor watch --test-alert`. Nothing is wrong.',
    since: now,
  };
  const change = { cluster: 'test', started: [alert], firing: [alert], resolved: [], now };
  const attempts = webhooks.map(async ({ name: webhook, send }) => {
    const failure = await send(change);
    if (failure === undefined)
      log.info({ event: 'test-alert', webhook }, `The ${webhook} webhook accepted the test alert.`);
    else log.error({ event: 'webhook-failed', webhook }, `The ${webhook} webhook failed: ${failure.why}.`);

    return failure === undefined ? [] : `${webhook} (${failure.why})`;
  });

  const failed = (await Promise.all(attempts)).flat();
  if (failed.length > 0)
    throw new IchorError('unreachable', `the test alert was not delivered to ${failed.join(', ')}`, {
      hint: 'Check the URL, and that this computer can reach it.',
    });
}
