// Indents JSON by changing only the whitespace between its tokens. A round trip through JSON.parse
// and JSON.stringify would round large integers, turn 1.10 into 1.1, reorder or merge keys, and
// rewrite escapes.

const TOKEN = /"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s"{}[\],:]+/gs;

// The size of the indentation grows with the square of the depth, and records are untrusted.
const MAX_DEPTH = 32;

const opens = (token) => token === '{' || token === '[';
const closes = (token) => token === '}' || token === ']';

function isContainer(text) {
  try {
    return JSON.parse(text) instanceof Object;
  } catch {
    return false;
  }
}

/** Returns the indented text, or null if it is not a valid JSON object or array, or is nested too deeply. */
export function indentJSON(text) {
  if (!isContainer(text)) return null;
  let [indented, depth, previous] = ['', 0, ''];
  for (const token of text.match(TOKEN)) {
    if (closes(token)) depth--;
    // An empty object or array stays on one line.
    const startsLine = previous === ',' || opens(previous) !== closes(token);
    if (startsLine) indented += `\n${'  '.repeat(depth)}`;
    indented += token === ':' ? ': ' : token;
    if (opens(token)) depth++;
    if (depth > MAX_DEPTH) return null;
    previous = token;
  }
  return indented;
}
