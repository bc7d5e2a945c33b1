// An app may hold this package twice: bundlers put a copy into a library that they prepare for it, or into each
// route of a server. What one copy made is handed to the other, which must know it.

const ordinary = Function.prototype[Symbol.hasInstance];

/** From now on `instanceof` a class holds for what other copies made, too. They know the class by its name. */
export function shared(Class, name) {
  const mark = Symbol.for(`@rhizome/sdk ${name}`);
  Object.defineProperty(Class.prototype, mark, { value: true });
  Object.defineProperty(Class, Symbol.hasInstance, {
    value(one) {
      // A class that an app derives from it has its own instances.
      return this === Class ? one?.[mark] === true : ordinary.call(this, one);
    },
  });
}
