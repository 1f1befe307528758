/** Redacts what the library hands to its caller, who may log or save it: results, errors and the arguments of callbacks. */
import type { Redactor } from '../../secrets/redact.ts';
import type { OperateRequest } from './operate.ts';

export async function redactedResult<T>(redactor: Redactor, result: Promise<T>): Promise<T> {
  try {
    return redactor.redactJson(await result);
  } catch (reason) {
    redactError(redactor, reason);
    throw reason;
  }
}

/** Changes the error and its causes in place, so that they keep their classes. */
export function redactError(redactor: Redactor, error: unknown): void {
  if (!(error instanceof Error)) return;
  for (const key of ['message', 'stack', ...Object.keys(error)]) {
    const value: unknown = Reflect.get(error, key);
    if (typeof value === 'string') Reflect.set(error, key, redactor.redactJson(value));
  }
  redactError(redactor, error.cause);
}

export function redactingCallbacks({ redactJson }: Redactor, request: OperateRequest): OperateRequest {
  const { onPlan, approve, askConsent, askToWait, ask } = request;
  const redacting =
    <Args extends unknown[], Result>(callback: (...args: Args) => Result) =>
    (...args: Args): Result =>
      callback(...redactJson(args));

  return {
    ...request,
    ...(onPlan && { onPlan: redacting(onPlan) }),
    ...(approve && { approve: redacting(approve) }),
    ...(askConsent && { askConsent: redacting(askConsent) }),
    ...(askToWait && { askToWait: redacting(askToWait) }),
    ...(ask && { ask: redacting(ask) }),
  };
}
