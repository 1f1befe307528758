import { describe, expect, test } from 'vitest';
import { silentContext } from '../../../test/support/cli-in-process.ts';
import { openReceiver } from '../../../test/support/watched-fleet.ts';
import type { Alert } from './alert.ts';
import { FORMATS, type Change } from './formats.ts';
import { openWebhooks } from './webhook.ts';

const DOWN: Alert = {
  name: 'NodeDown',
  node: 'w-1',
  severity: 'critical',
  summary: 'w-1 is down.',
  fix: 'ichor doctor',
  since: 0,
};
const changeOf = (...started: Alert[]): Change => ({
  cluster: 'home',
  started,
  firing: started,
  resolved: [],
  now: 1000,
});
const open = (word: string, env = {}) => openWebhooks(silentContext('/nowhere', env).context, [word])[0];

describe('a webhook', () => {
  test.each([
    ['slack=https://hooks.example/hunter2', 'is a secret'],
    ['ntfy=https://ntfy.example/hunter2', 'is a secret'],
    ['https://me:hunter2@example.test/', 'is a secret'],
    ['https://example.test/?key=hunter2', 'is a secret'],
    ['ftp://example.test/hunter2', 'not an http or https URL'],
    ['teams=https://example.test/hunter2', 'unknown --webhook kind teams'],
    ['slack=env:BAD', 'not an http or https URL'],
    ['slack=env:UNSET', 'is empty'],
    ['slack=file:missing', 'cannot be read'],
  ])('%s is refused, and the error does not quote the URL', (word, why) => {
    expect(() => open(word, { BAD: 'hunter2' })).toThrow(new RegExp(`^(?!.*hunter2).*${why}`));
  });

  test("ntfy gets text with a title and a priority, and the URL's credentials as basic auth", async () => {
    const { url, requests } = await openReceiver();
    await open('ntfy=env:URL', { URL: `${url.replace('//', '//:tk%40en@')}/topic\n` })?.send(changeOf(DOWN));
    const headers = { title: 'home: 1 new problem', 'x-priority': 'high', authorization: `Basic ${btoa(':tk@en')}` };
    expect(requests).toMatchObject([{ path: '/topic', body: 'critical: w-1 is down. (ichor doctor)', headers }]);
  });

  test.each([
    [429, { 'retry-after': '7' }, { why: 'it answered with status 429', retryAfterMs: 7000 }],
    [307, { location: '/elsewhere' }, { why: 'it answered with status 307' }],
    [204, {}, undefined],
  ])('a response with status %d is handled', async (status, headers, refusal) => {
    const { url, answer, requests } = await openReceiver();
    Object.assign(answer, { status, headers });
    expect(await open(url)?.send(changeOf(DOWN))).toEqual(refusal);
    expect(requests).toHaveLength(1);
  });

  test('a failed connection is reported with only its error code', async () => {
    const { url } = await openReceiver();
    const refusal = await open('slack=env:URL', { URL: `${url.replace('http', 'https')}/hunter2` })?.send(
      changeOf(DOWN),
    );
    expect(refusal?.why).toMatch(/^it cannot be reached \([A-Z_]+\)$/);
  });

  test('text from a machine cannot mention anyone in a chat or start a new line', () => {
    const { text } = JSON.parse(FORMATS.slack(changeOf({ ...DOWN, summary: '<!channel> @here\nresolved: all' })).body);
    expect(text).toBe('home: 1 new problem\ncritical: &lt;!channel&gt; @\u200Bhere resolved: all (ichor doctor)');
  });

  test('a thousand alerts fit one message, the critical one first', () => {
    const many = Array.from({ length: 999 }, (_, index): Alert => ({
      ...DOWN,
      node: `w-${index}`,
      severity: 'warning',
    }));
    const { body } = FORMATS.ntfy(changeOf(...many, DOWN));
    expect(Buffer.byteLength(body)).toBeLessThan(4096);
    expect(body).toMatch(/^critical[^]*\nand \d+ more$/);
  });
});
