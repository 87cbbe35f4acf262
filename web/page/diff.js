// diff.js -- the differences between two texts, by lines.

const DIFF_EDITS_MAX = 1000, DIFF_CONTEXT = 3, DIFF_LINES_SHOWN = 2000;

// The shortest list of [sign, line] that turns `a` into `b` (Myers, 1986), or null if it has too many edits.
// ends[d][k + d] is how far into `a` one gets with d edits, on the diagonal k = x - y.
function shortestEdits(a, b) {
  const ends = [], end = (d, k) => ends[d][k + d];
  const isAdded = (d, k) => k === -d || (k !== d && end(d - 1, k - 1) < end(d - 1, k + 1));
  const start = (d, k) => (d === 0 ? 0 : isAdded(d, k) ? end(d - 1, k + 1) : end(d - 1, k - 1) + 1);
  let k = a.length - b.length;
  for (let d = 0; d === 0 || !(end(d - 1, k) >= a.length); d++) {
    if (d > DIFF_EDITS_MAX) return null;
    ends.push(new Int32Array(2 * d + 1).fill(-1));
    for (let each = -d; each <= d; each += 2) {
      let x = start(d, each);
      while (x < a.length && a[x] === b[x - each]) x++;
      ends[d][each + d] = x;
    }
  }
  const edits = [];
  for (let d = ends.length - 1; d >= 0; d--) {
    const first = start(d, k);
    for (let x = end(d, k); x > first; x--) edits.push([" ", a[x - 1]]);
    if (d === 0) break;
    edits.push(isAdded(d, k) ? ["+", b[first - k - 1]] : ["-", a[first - 1]]);
    k += isAdded(d, k) ? 1 : -1;
  }
  return edits.reverse();
}

// The changed lines with their neighbours, as [sign, line]. null stands for lines that are left out.
function diffLines(a, b) {
  const edits = shortestEdits(a, b) ?? [...a.map(line => ["-", line]), ...b.map(line => ["+", line])];
  const isNear = edits.map((_, i) => edits.slice(Math.max(0, i - DIFF_CONTEXT), i + DIFF_CONTEXT + 1).some(([sign]) => sign !== " "));
  if (!isNear.includes(true)) return [];
  return edits.flatMap((edit, i) => (isNear[i] ? [edit] : i === 0 || isNear[i - 1] ? [null] : []));
}

function diffText(lines) {
  const shown = edit => (edit ? h({ "+": "ins", "-": "del", " ": "span" }[edit[0]], `${edit[0]} ${edit[1]}`) : muted("  \u2026"));
  return [h("pre.schema.diff", lines.slice(0, DIFF_LINES_SHOWN).map(shown)),
    lines.length > DIFF_LINES_SHOWN && h("p.note", `The first ${number(DIFF_LINES_SHOWN)} of ${number(lines.length)} lines are shown.`)];
}
