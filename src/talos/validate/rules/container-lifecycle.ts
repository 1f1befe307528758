/** Rules of a container's health check, restarts and stop (Talos' `config/types/container`, 1.15). */
import { quote } from '../checks.ts';
import { at, integer, isSet, text, type Field } from '../field.ts';
import type { RuleContext } from '../rule.ts';
import { notNegative } from './volumes.ts';

const SECOND = 1_000_000_000;

export function containerLifecycle(document: Field, context: RuleContext): void {
  const lifecycle = at(document, 'lifecycle');
  const timeout = at(lifecycle, 'stopTimeout');
  if (isSet(timeout) && (integer(timeout) <= 0 || integer(timeout) > 240 * SECOND))
    context.error(timeout, 'stopTimeout must be above 0 and at most 4m');

  const check = at(lifecycle, 'healthCheck');
  if (isSet(check)) healthCheck(check, context);

  restartPolicy(at(lifecycle, 'restart'), context);
  restartDelays(at(lifecycle, 'restart'), context);
}

function healthCheck(check: Field, context: RuleContext): void {
  const [probe, ...others] = ['tcp', 'http', 'grpc'].map((kind) => at(check, kind)).filter(isSet);
  if (probe === undefined || others.length > 0)
    context.error(check, 'a health check must be one of tcp, http and grpc');
  else if (integer(at(probe, 'port')) === 0) context.error(at(probe, 'port'), 'a port is required');

  const path = at(check, 'http', 'path');
  if (/^[^/]|[#\p{Cc}]|^[^?]*%(?![\da-f]{2})/iu.test(text(path)))
    context.error(path, 'the path must be that of a URL, begin with a slash, and have no fragment');

  for (const key of ['initialDelay', 'interval', 'timeout']) notNegative(check, key, context);
  if ((integer(at(check, 'timeout')) || SECOND) > (integer(at(check, 'interval')) || 10 * SECOND))
    context.error(at(check, 'timeout'), 'the timeout (1s by default) is longer than the interval (10s by default)');
}

function restartPolicy(restart: Field, context: RuleContext): void {
  const policy = at(restart, 'policy');
  if (!['', 'always', 'on-failure', 'never'].includes(text(policy)))
    context.error(policy, `the policy must be always, on-failure or never, not ${quote(text(policy))}`);

  const retries = at(restart, 'maxRetries');
  if (integer(retries) < 0 || integer(retries) >= 2 ** 32) context.error(retries, 'maxRetries is out of range');
  if (isSet(retries) && text(policy) !== 'on-failure') context.error(retries, 'maxRetries needs the policy on-failure');
}

function restartDelays(restart: Field, context: RuleContext): void {
  const delay = at(restart, 'delay');
  if (isSet(delay) && integer(delay) <= 0) context.error(delay, 'the delay must be above 0');

  const maxDelay = at(restart, 'maxDelay');
  if (isSet(maxDelay) && integer(maxDelay) < (integer(delay) || 5 * SECOND))
    context.error(maxDelay, 'maxDelay is shorter than the delay (5s by default)');
}
