// Finds phone numbers however they are written.

/** With fewer digits, a number that lacks its country code could be any number's ending. */
const LOCAL_DIGITS_MIN = 7;

/** The digits of a query that can only be a number, such as `(905) 555-1234`. */
export const queryDigits = (query: string) =>
  /^[\d\s()+./\p{Pd}]+$/u.test(query) ? query.replace(/\D/g, '') : '';

/** Either side may have the country code, where the other has a leading zero or nothing. */
export function hasDigits(phone: string, digits: string) {
  const own = phone.replace('(0)', '').replace(/\D/g, '');
  const [stored, typed] = [own, digits].map((it) => it.replace(/^0+/, ''));
  return (
    (digits !== '' && own.includes(digits)) ||
    (typed.length >= LOCAL_DIGITS_MIN && stored.includes(typed)) ||
    (stored.length >= LOCAL_DIGITS_MIN && typed.endsWith(stored))
  );
}
