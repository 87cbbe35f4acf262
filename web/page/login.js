// login.js -- the login with the credentials of a Kafka client. The page keeps neither a password nor a token.

const login = { isBusy: false, failure: null, firstField: null };

function needsLogin() {
  return session.login !== "none" && !session.user;
}

async function submitLogin(event) {
  event.preventDefault();
  if (login.isBusy) return;
  const form = event.target, credentials = Object.fromEntries(new FormData(form));
  if (credentials.token) credentials.token = credentials.token.trim();
  Object.assign(login, { isBusy: true, failure: null });
  redraw();
  try {
    await http("api/login", credentials, { timeoutMs: 15000 });
    form.reset();
    await loadSession();
    if (needsLogin()) login.failure = "the browser did not keep the cookie of the session";
    else document.getElementById("main").focus();
  } catch (failure) {
    login.failure = failure.message;
  }
  login.isBusy = false;
  redraw();
}

async function logOut() {
  // If the request fails, the header still shows the user.
  await http("api/logout", {}).catch(() => null);
  link.isPaused = false;
  await loadSession();
}

function loginForm(key, action, ...fields) {
  return h("form", { key, method: "post", onsubmit: submitLogin },
    fields.map(([label, attributes]) => h("label", h("span", label), h("input", { required: true, ...attributes }))),
    h("button.primary", { "aria-disabled": login.isBusy && "true" }, action));
}

// Browsers obey the autofocus attribute only once for a document, so not after a logout.
function focusNewLogin() {
  const field = document.querySelector(".login input");
  if (field !== login.firstField) field?.focus();
  login.firstField = field;
}

function loginView() {
  if (session.login === "unavailable") {
    return h("section.card.login", h("h1", "No login is possible here"),
      notice("warn", sentence(session.login_problem ?? "the cluster needs a login")));
  }
  const mechanisms = session.mechanisms ?? [];
  const hasTokens = mechanisms.includes("OAUTHBEARER"), hasPasswords = !hasTokens || mechanisms.length > 1;
  return h("section.card.login",
    h("h1", "Log in"),
    h("p.muted", "Use the credentials of a Kafka client of this cluster. The page shows what that user may see."),
    h("div", { role: "alert" }, login.failure && notice("bad", sentence(login.failure))),
    hasPasswords && loginForm("password", "Log in",
      ["User", { name: "user", autocomplete: "username", autocapitalize: "none", spellcheck: "false" }],
      ["Password", { name: "password", type: "password", autocomplete: "current-password" }]),
    hasTokens && loginForm("token", "Log in with a token", ["OAuth token", { name: "token", type: "password", autocomplete: "off" }]));
}
