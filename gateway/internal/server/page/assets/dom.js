// Views return trees of plain objects, and render() changes the document to match. Elements stay
// in place, so focus and selected text survive an update. Text only ever becomes a text node.

const SVG = 'http://www.w3.org/2000/svg';

const NO_ATTRIBUTES = {};
const parsed = new Map(); // the tag and the classes of each name

/** Describes an element. A tag may have classes, as in "td.number". */
export function h(name, attributes, ...children) {
  if (!parsed.has(name)) {
    const [tag, ...classes] = name.split('.');
    parsed.set(name, { tag, classes: classes.join(' ') });
  }
  const { tag, classes } = parsed.get(name);
  const more = attributes?.class;
  return {
    tag, classes: (more && classes ? `${classes} ${more}` : more || classes) || null,
    attributes: attributes ?? NO_ATTRIBUTES, children: flatten(children),
  };
}

function flatten(children, flat = []) {
  for (const c of children) {
    if (Array.isArray(c)) flatten(c, flat);
    else if (c != null && c !== false && c !== '') flat.push(typeof c === 'object' ? c : String(c));
  }
  return flat;
}

/** Makes the trees the children of parent. */
export function render(parent, ...trees) {
  patchChildren(parent, flatten(trees));
}

/** Returns the trimmed text of a form's field, or '' if the form has no such field. */
export const fieldText = (form, name) => String(new FormData(form).get(name) ?? '').trim();

const shown = new WeakMap(); // the tree that each element shows

// A child is known by its key, or else by its tag and its place among those like it.
function namesOf(trees) {
  const seen = new Map();
  return trees.map((tree) => {
    const kind = typeof tree === 'object' ? `${tree.tag} ${tree.attributes.key ?? ''}` : '';
    seen.set(kind, (seen.get(kind) ?? 0) + 1);
    return `${kind} ${seen.get(kind)}`;
  });
}

function patchChildren(parent, trees) {
  const names = namesOf(trees);
  const wanted = new Set(names);
  const nodes = [...parent.childNodes];
  const old = new Map();
  namesOf(nodes.map((n) => (n.nodeType === Node.TEXT_NODE ? '' : shown.get(n) ?? h('static')))).forEach((name, i) => {
    if (wanted.has(name)) old.set(name, nodes[i]);
    else nodes[i].remove();
  });
  let place = parent.firstChild;
  trees.forEach((tree, i) => {
    const node = old.get(names[i]) ?? create(parent, tree);
    if (typeof tree === 'object') patch(node, tree);
    else if (node.data !== tree) node.data = tree;
    if (node === place) place = place.nextSibling;
    else parent.insertBefore(node, place);
  });
}

function create(parent, tree) {
  if (typeof tree !== 'object') return document.createTextNode(tree);
  const drawn = tree.tag === 'svg' || parent.namespaceURI === SVG;
  return drawn ? document.createElementNS(SVG, tree.tag) : document.createElement(tree.tag);
}

const EMPTY = h('empty');

const sameKind = (a, b) => typeof a === typeof b && (typeof a !== 'object' || (a.tag === b.tag && a.attributes.key === b.attributes.key));

function setAttribute(element, name, value) {
  if (name.startsWith('on')) element[name] = value ?? null;
  else if (value == null || value === false) element.removeAttribute(name);
  else element.setAttribute(name, value === true ? '' : value);
}

function patch(element, tree) {
  const before = shown.get(element) ?? EMPTY;
  if (before === tree) return;
  shown.set(element, tree);
  const { attributes, children } = tree;
  if (tree.classes !== before.classes) setAttribute(element, 'class', tree.classes);
  for (const name in before.attributes) {
    if (name !== 'class' && !(name in attributes)) setAttribute(element, name, null);
  }
  for (const name in attributes) {
    if (name !== 'class' && name !== 'key' && attributes[name] !== before.attributes[name]) setAttribute(element, name, attributes[name]);
  }
  if (!patchInPlace(element, before.children, children)) patchChildren(element, children);
}

// Most updates change only texts and attributes, so the children need no names. This returns false
// if the children differ in kind, or if an extension of the browser has exchanged one.
function patchInPlace(element, had, trees) {
  if (had.length !== trees.length || !trees.every((tree, i) => sameKind(tree, had[i]))) return false;
  let node = element.firstChild;
  for (let i = 0; i < trees.length; i++, node = node.nextSibling) {
    if (typeof trees[i] === 'object') {
      if (shown.get(node) !== had[i]) return false;
      patch(node, trees[i]);
    } else if (node?.nodeType !== Node.TEXT_NODE) {
      return false;
    } else if (trees[i] !== had[i]) {
      node.data = trees[i];
    }
  }
  return node === null;
}
