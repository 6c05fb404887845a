export type SortKey = string | number | boolean | null | undefined;

/** Keeps the rows whose text contains every word, in any case. */
export function filtered<T>(rows: readonly T[], textOf: (row: T) => string, wanted: string): readonly T[] {
  const words = wanted.toLowerCase().split(" ").filter(Boolean);
  if (words.length === 0) return rows;
  return rows.filter((row) => {
    const text = textOf(row).toLowerCase();
    return words.every((word) => text.includes(word));
  });
}

/** Sorts "orders-2" before "orders-10". Unknown values come last in both directions. */
export function sorted<T>(rows: readonly T[], keyOf: (row: T) => SortKey, descending: boolean): T[] {
  const { compare } = new Intl.Collator("en", { numeric: true });
  return rows
    .map((row) => ({ row, key: keyOf(row) }))
    .sort(({ key: a }, { key: b }) => {
      if (a == null || b == null) return Number(a == null) - Number(b == null);
      const order = typeof a === "string" ? compare(a, String(b)) : Number(a) - Number(b);
      return descending ? -order : order;
    })
    .map(({ row }) => row);
}
