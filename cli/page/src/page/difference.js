/* The difference between two texts, line by line. */
/* exported difference */

/** For more pairs of lines the table would take seconds. All lines between the first and the last change then count as changed. */
const MOST_PAIRS = 16_000_000

/** @typedef {['same' | 'removed' | 'added', string]} Line */

/** Keeps the longest sequence of lines that both have. @type {(before: string[], after: string[]) => Line[]} */
function difference(before, after) {
  /** @type {(kind: Line[0], lines: string[]) => Line[]} */
  const all = (kind, lines) => lines.map((line) => [kind, line])
  const shorter = Math.min(before.length, after.length)
  let [head, tail] = [0, 0]
  while (head < shorter && before[head] === after[head]) head += 1
  while (head + tail < shorter && before.at(-1 - tail) === after.at(-1 - tail)) tail += 1
  const [old, fresh] = [before, after].map((lines) => lines.slice(head, lines.length - tail))
  const lines = all('same', before.slice(0, head))
  let [row, column] = [0, 0]
  if (old.length * fresh.length <= MOST_PAIRS) {
    const common = commonLines(old, fresh)
    while (row < old.length && column < fresh.length) {
      if (old[row] === fresh[column]) {
        lines.push(['same', old[row++]])
        column += 1
      } else {
        lines.push(common[row + 1][column] >= common[row][column + 1] ? ['removed', old[row++]] : ['added', fresh[column++]])
      }
    }
  }
  return lines.concat(all('removed', old.slice(row)), all('added', fresh.slice(column)), all('same', before.slice(before.length - tail)))
}

/** How many lines the rests from each two places on have in common. @type {(old: string[], fresh: string[]) => Uint16Array[]} */
function commonLines(old, fresh) {
  const common = Array.from({ length: old.length + 1 }, () => new Uint16Array(fresh.length + 1))
  for (let row = old.length - 1; row >= 0; row--) {
    for (let column = fresh.length - 1; column >= 0; column--) {
      common[row][column] = old[row] === fresh[column] ? common[row + 1][column + 1] + 1 : Math.max(common[row + 1][column], common[row][column + 1])
    }
  }
  return common
}
