/** The types of Oxlint's plugin API. Its package exports them only as the parameters of its rule tester. */
import type { RuleTester } from 'oxlint/plugins-dev';

export type Rule = Extract<Parameters<RuleTester['run']>[1], { create: unknown }>;

export type Context = Parameters<Rule['create']>[0];

/** A node of the syntax tree. */
export type Node = Parameters<NonNullable<ReturnType<Rule['create']>[string]>>[0];
