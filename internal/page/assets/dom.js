// Views return trees of plain objects, and render() changes the document to match. Elements stay
// in place, so focus and selected text survive an update. Text only ever becomes a text node.

const SVG = 'http://www.w3.org/2000/svg';

/** Describes an element. A tag may have classes, as in "td.number". */
export function h(name, attributes, ...children) {
  const [tag, ...classes] = name.split('.');
  const all = { ...attributes };
  if (all.class) classes.push(all.class);
  if (classes.length) all.class = classes.join(' ');
  return { tag, attributes: all, children: flatten(children) };
}

function flatten(children) {
  return children.flat(Infinity).filter((c) => c != null && c !== false && c !== '')
    .map((c) => (typeof c === 'object' ? c : String(c)));
}

/** Makes the trees the children of parent. */
export function render(parent, ...trees) {
  patchChildren(parent, flatten(trees));
}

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

function patch(element, tree) {
  const before = shown.get(element);
  if (before === tree) return;
  const had = before?.attributes ?? {};
  for (const name of Object.keys({ ...had, ...tree.attributes })) {
    const value = tree.attributes[name];
    if (name === 'key' || value === had[name]) continue;
    if (name.startsWith('on')) element[name] = value ?? null;
    else if (value == null || value === false) element.removeAttribute(name);
    else element.setAttribute(name, value === true ? '' : value);
  }
  shown.set(element, tree);
  patchChildren(element, tree.children);
}
