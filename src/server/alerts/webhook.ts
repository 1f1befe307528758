/** Sends alerts to a webhook. */
import { createHash } from 'node:crypto';
import type { Host } from '../../app/environment/host.ts';
import { IchorError } from '../../base/errors.ts';
import { FORMATS, type Change, type WebhookKind } from './formats.ts';
import { openReceiver, type DeliveryFailure } from './receiver.ts';

export interface Webhook {
  readonly kind: WebhookKind;
  /** The display name, such as `slack`, or `slack-2` for a second Slack webhook. */
  readonly name: string;
  /** An id that is stable across restarts and flag order. */
  readonly id: string;
  /** Resolves with undefined on successful delivery. Never rejects. */
  send(change: Change): Promise<DeliveryFailure | undefined>;
}

const HINT = `Write --webhook KIND=env:NAME or KIND=file:PATH, where the variable or file holds the URL. The kinds are ${Object.keys(FORMATS).join(', ')}.`;

/** Each entry is `[KIND=]env:NAME`, `[KIND=]file:PATH` or `[KIND=]URL`. */
export function openWebhooks(host: Host, words: readonly string[]): readonly Webhook[] {
  const kinds: WebhookKind[] = [];

  return [...new Set(words)].map((word) => {
    const [, kind = 'json', place = ''] = /^(?:([a-z]+)=)?(.*)$/s.exec(word) ?? [];
    if (!isKind(kind)) throw new IchorError('invalid-input', `unknown --webhook kind ${kind}`, { hint: HINT });

    const count = kinds.filter((other) => other === kind).length + 1;
    kinds.push(kind);
    const send = openReceiver(host, {
      place,
      title: `the ${kind} webhook`,
      hint: HINT,
      isSecret: kind === 'slack' || kind === 'ntfy',
      pathOf: kind === 'alertmanager' ? alertsPath : undefined,
    });

    return {
      kind,
      name: count === 1 ? kind : `${kind}-${count}`,
      id: createHash('sha256').update(`${kind}=${place}`).digest('hex').slice(0, 12),
      send: (change) => send({ method: 'POST', ...FORMATS[kind](host.redactor.redactForStorage(change)) }),
    };
  });
}

function isKind(word: string): word is WebhookKind {
  return Object.hasOwn(FORMATS, word);
}

function alertsPath(given: string): string {
  return given.replace(/(\/api\/v2\/alerts)?\/?$/, '/api/v2/alerts');
}
