/** Sends an HTTP request as Talos does, trusting the standard CAs plus those in the machine's config. */
import { request as requestPlain } from 'node:http';
import { request as requestSecure } from 'node:https';
import { rootCertificates } from 'node:tls';

export interface TalosHttpRequest {
  readonly url: string;
  /** Form data to POST. If absent, the request is a GET. */
  readonly form?: URLSearchParams;
  readonly authorization?: string;
  /** Additional trusted CAs, as PEM. */
  readonly trusted: readonly string[];
  readonly signal: AbortSignal;
}

export interface Reply {
  readonly status: number;
  readonly body: string;
}

export function sendTalosHttpRequest({ url, form, authorization, trusted, signal }: TalosHttpRequest): Promise<Reply> {
  const options = {
    method: form === undefined ? 'GET' : 'POST',
    agent: false,
    signal,
    headers: {
      ...(authorization !== undefined && { authorization }),
      ...(form !== undefined && { 'content-type': 'application/x-www-form-urlencoded' }),
    },
  };
  return new Promise((resolve, reject) => {
    const request = url.startsWith('https:')
      ? requestSecure(url, { ...options, ca: [...rootCertificates, ...trusted] })
      : requestPlain(url, options);
    request.once('error', reject);
    request.once('response', (response) => {
      const chunks: Buffer[] = [];
      response.on('data', (chunk: Buffer) => chunks.push(chunk));
      response.once('error', reject);
      response.once('end', () =>
        resolve({ status: response.statusCode ?? 0, body: Buffer.concat(chunks).toString('utf8') }),
      );
    });
    request.end(form?.toString());
  });
}
