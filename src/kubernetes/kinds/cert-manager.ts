/** The Certificates of cert-manager. */
import { fields, metadata } from './fields.ts';
import { defineKind } from './kind.ts';
import { reportedStatus } from './reported.ts';

export const CERTIFICATES = defineKind('cert-manager.io/v1', 'certificates', () => ({
  metadata: metadata(),
  status: fields(reportedStatus()),
}));
