// route.js -- the state of a view is in the fragment of the URL, such as #/topics/orders?page=2, so it can be shared.

let route = parseRoute();

function parseRoute() {
  const [, path, query] = location.hash.match(/^#?\/?([^?]*)\??(.*)$/s);
  const decode = part => {
    try {
      return decodeURIComponent(part);
    } catch {
      return part;
    }
  };
  return { path: path.split("/").map(decode), query: Object.fromEntries(new URLSearchParams(query)) };
}

function href(path, query = {}) {
  const text = new URLSearchParams(Object.entries(query).filter(([, value]) => value != null && value !== "")).toString();
  return `#/${path.map(encodeURIComponent).join("/")}${text && `?${text}`}`;
}

// Changes parameters of the current view, without an entry in the history. null removes one.
function setQuery(changes) {
  history.replaceState(null, "", href(route.path, { ...route.query, ...changes }));
  route = parseRoute();
  redraw();
}

// null unless the text is a number from 0 on.
function naturalNumber(text) {
  return /^\d{1,15}$/.test(text ?? "") ? Number(text) : null;
}
