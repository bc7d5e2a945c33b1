// Recurrence rules (RFC 5545), evaluated in wall time.

import { RRuleTemporal } from 'rrule-temporal';
import { toText } from 'rrule-temporal/totext';
import { capitalize } from '../model/format.js';
import { compact } from './time.ts';

/** Stops a rule such as "every second" before it blocks the page. */
const CANDIDATES_MAX = 20_000;

export const WEEKDAYS = ['SU', 'MO', 'TU', 'WE', 'TH', 'FR', 'SA'];

export const rulePart = (rule: string, name: string) =>
  new RegExp(`(?:^|;)${name}=([^;]*)`).exec(rule)?.[1];

/** Sets a part of a rule, or removes it. */
export function withPart(rule: string, name: string, value?: string) {
  const others = rule.split(';').filter((part) => part && !part.startsWith(`${name}=`));
  return [...others, ...(value ? [`${name}=${value}`] : [])].join(';');
}

/** `UNTIL` is in UTC, so the callers convert and apply it. */
const parse = (rule: string, start: number) =>
  new RRuleTemporal({
    rruleString: `DTSTART:${compact(start)}Z\nRRULE:${withPart(rule, 'UNTIL')}`,
    maxCandidateEvaluations: CANDIDATES_MAX,
  });

/** The rule's times from `from` to `to`, inclusive. Throws if it is invalid or too costly. */
export function expand(rule: string, start: number, from: number, to: number): number[] {
  if (to < Math.max(from, start)) return [];
  const times = parse(rule, start).between(new Date(from), new Date(to), true);
  return times.map((time) => time.epochMilliseconds);
}

export function ruleText(rule: string, start: number) {
  try {
    return capitalize(toText(parse(rule, start), 'en', { excludeTzAbbreviation: true }));
  } catch {
    return `Unsupported rule: ${rule}`;
  }
}
