/** Translates the failures of an object store into Ichor's errors, each with its remedy. */
import { S3ServiceError } from 's3mini';
import { IchorError, messageOf } from '../../base/errors.ts';
import { RetainedError } from './port.ts';

interface Store {
  readonly endpoint: string;
  readonly bucket: string;
  readonly signal: AbortSignal;
}

/** AWS answers `503 SlowDown`, and other stores 429. */
export function isThrottled(status: number): boolean {
  return status === 429 || status === 503;
}

/** The first pattern that matches Node's message gives the hint. */
const CONNECTION_HINTS: readonly (readonly [RegExp, string])[] = [
  [/altnames|cert's (CN|list)/, "Set `backup.s3.endpoint` to a name in the S3 server's certificate."],
  [/has expired|not yet valid/, "Renew the S3 server's certificate, or correct this computer's clock."],
  [/certificate/, 'If the S3 server has its own CA, specify its PEM file in `backup.s3.ca` or AWS_CA_BUNDLE.'],
  [
    /wrong version number|packet length too long/,
    'That port does not speak TLS. Check the scheme and port of the endpoint.',
  ],
];

/** The first pattern that matches the status and the error code gives the hint. */
const ANSWER_HINTS: readonly (readonly [RegExp, string])[] = [
  [/^(429|503)/, 'The S3 server is still throttling requests or unavailable after several retries. Try again later.'],
  [/RequestTimeTooSkewed/, 'The clocks of this computer and the S3 server differ. Correct the wrong one.'],
  [/^507|Quota|StorageFull/, 'The bucket is full. Raise its quota, or run `ichor backup prune`.'],
  [/InvalidObjectState/, 'The object is in an archive storage class. Restore it to the standard class first.'],
  [
    /^30[17]|AuthorizationHeaderMalformed|InvalidRegion/,
    "Set the bucket's region in `backup.s3.region`, and check the endpoint.",
  ],
  [/BadDigest/, 'The data was damaged on its way to the bucket. Run the command again.'],
  [/^5/, "Check the S3 server's health and its log."],
];

/** Converts an S3 failure to an Ichor error. The response body is omitted, since it may quote the access key and the signed request. */
export function translateS3Error(reason: unknown, location: string, store: Store): unknown {
  if (store.signal.aborted || reason instanceof IchorError) return reason;
  if (reason instanceof S3ServiceError) return errorFromResponse(reason, location, store);

  const why = messageOf(reason instanceof Error && reason.cause instanceof Error ? reason.cause : reason);
  return new IchorError('unreachable', `${location}: the connection to ${store.endpoint} failed: ${why}`, {
    hint:
      CONNECTION_HINTS.find(([pattern]) => pattern.test(why))?.[1] ??
      'Check `backup.s3.endpoint` or AWS_ENDPOINT_URL, and the network.',
  });
}

function errorFromResponse(
  { status, serviceCode = '', body = '' }: S3ServiceError,
  location: string,
  { endpoint, bucket }: Store,
): IchorError {
  const answer = `${status} ${serviceCode}`.trim();
  if (serviceCode === 'NoSuchBucket')
    return new IchorError('not-found', `${location}: ${endpoint} has no bucket ${bucket}`, {
      hint: 'Create the bucket, or correct its name.',
    });

  // Stores use different error codes for a locked object.
  if (/<(Code|Message)>[^<]*(object ?lock|WORM|retention|legal hold)/i.test(body))
    return new RetainedError('refused', `${location}: the bucket's Object Lock refuses the change (${answer})`, {
      hint: 'An object cannot be deleted or replaced before its retention period ends.',
    });

  const hint = ANSWER_HINTS.find(([pattern]) => pattern.test(answer))?.[1];
  if (hint === undefined && (status === 401 || status === 403))
    return new IchorError('permission-denied', `${location}: ${endpoint} refuses the credentials (${answer})`, {
      hint: 'Check the access key and the region. The key must be allowed to list, read, write and delete under this prefix.',
    });

  return new IchorError('failed', `${location}: ${endpoint} answers ${answer}`, {
    hint: hint ?? "Check the region, and that the endpoint is the server's S3 API, without the bucket's name.",
  });
}
