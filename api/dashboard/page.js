'use strict';
// The server makes the page. This script asks for it again when something has happened, and puts what
// differs into the document.

const $ = (/** @type {string} */ id) => document.getElementById(id);
const refreshAtMost = 1000; // ms between two requests for the same view
const refreshUrgently = 200; // the same during a repair
const repairTime = 5000; // ms after the event of a node in which its repair is expected
const refreshAtLeast = 5000; // ms; alerts and the use of resources change without an event
const patience = 12000; // ms that a view may take; the node itself gives up after 10 s
const maxSilence = 4; // seconds without any response, after which the node counts as lost
const switchShownFor = 60000; // ms; longer than the other nodes take to notice a failure
const maxLoads = 2; // concurrent refreshes; more could use up the browser's six connections, and block the health check

/**
 * The session, which all tabs share. It is no cookie, since browsers send those to all ports of a machine.
 * @type {{ now: { token: string, expires_at: string } | null }}
 */
const session = {
  get now() { return JSON.parse(localStorage.getItem('orch-session') || 'null'); },
  set now(s) { if (s) localStorage.setItem('orch-session', JSON.stringify(s)); else localStorage.removeItem('orch-session'); },
};

/** Ends when the code in the address has become a session. */
let signedIn = Promise.resolve();

/** Seconds since the last response. They are counted, because a clock also runs while the browser is busy or asleep. */
let silence = 0;

/**
 * Sends a request to the API.
 * @param {string} path without a leading slash, since a proxy may put one in front
 * @param {RequestInit} [options]
 */
async function ask(path, options = {}) {
  const headers = new Headers(options.headers);
  if (path !== 'v1/session') await signedIn;
  if (session.now && !headers.has('Authorization')) headers.set('Authorization', 'Bearer ' + session.now.token);
  const answer = await fetch(path, { cache: 'no-store', ...options, headers });

  // A proxy that cannot reach the node counts as a failed connection, for which fetch throws a TypeError.
  const isGatewayError = answer.status === 502 || answer.status === 504;
  const isFromNode = answer.headers.has('Orch-View') || answer.headers.get('Content-Type')?.includes('problem+json');
  if (isGatewayError && !isFromNode) throw new TypeError(answer.statusText);
  silence = 0;
  return answer;
}

/** Returns what a refused request says, for people. @param {Response} answer */
async function fault(answer) {
  const text = await answer.text();
  try {
    const p = JSON.parse(text);
    const more = (p.errors || []).map((/** @type {{pointer: string, detail: string}} */ e) => decodeURIComponent(e.pointer.replace('#/', '')) + ' ' + e.detail);
    return [p.detail, ...more].join('; ').replace(/[^.?]$/, '$&.') + (p.hint ? ' (' + p.hint + ')' : '');
  } catch {
    return answer.status + ' ' + answer.statusText;
  }
}

/** Returns what has gone wrong, for people. @param {unknown} e */
const messageOf = (e) => e instanceof TypeError ? 'The node is unreachable.' : e instanceof Error ? e.message : String(e);

// ---- The document

/** @param {string} name @param {string} text @param {string} [className] */
function element(name, text, className) {
  const e = document.createElement(name);
  e.textContent = text;
  if (className) e.className = className;
  return e;
}

/** Makes have like want, and keeps the elements that both have. @param {Element} have @param {Element} want */
function merge(have, want) {
  if (['live', 'state', 'newer', 'switched'].includes(have.id)) return; // the script fills them in
  if (have.hasAttribute('data-keep')) return have.setAttribute('data-of', want.getAttribute('data-of') || '');
  for (const a of [...have.attributes]) if (!want.hasAttribute(a.name)) have.removeAttribute(a.name);
  for (const a of want.attributes) if (have.getAttribute(a.name) !== a.value) have.setAttribute(a.name, a.value);
  if (have.tagName === 'TIME') return;
  let at = have.firstChild;
  for (const next of [...want.childNodes]) {
    const id = next instanceof Element && next.id;
    let same = id ? $(id) : at;
    while (!id && same instanceof Element && same.id) same = same.nextSibling;
    if (same && same.nodeName === next.nodeName && !same.contains(have)) {
      if (same === at) at = at.nextSibling; else have.insertBefore(same, at);
      if (same instanceof Element) merge(same, /** @type {Element} */ (next));
      else if (same.nodeValue !== next.nodeValue) same.nodeValue = next.nodeValue;
    } else {
      have.insertBefore(document.adoptNode(next), at);
    }
  }
  while (at) {
    const next = at.nextSibling;
    at.remove();
    at = next;
  }
}

/** Puts new HTML into the page. Tasks that have another node move there. @param {string} html */
function show(html) {
  const want = new DOMParser().parseFromString(html, 'text/html').getElementById('page');
  const have = $('page');
  if (!want || !have) return;
  const calm = matchMedia('(prefers-reduced-motion: reduce)').matches;
  const before = new Map();
  for (const e of calm ? [] : have.querySelectorAll('[data-moves]')) before.set(e.id, [e.parentElement, e.getBoundingClientRect()]);
  const kept = have.querySelector('[data-keep]'), keep = want.querySelector('[data-keep]');
  if (!keep && isEditing()) return; // an error, or the removal of the job, must not take the text away
  if (kept && kept.getAttribute('data-keep') !== keep?.getAttribute('data-keep')) kept.remove();
  aimPorts(want);
  merge(have, want);
  document.body.classList.remove('unsigned');
  document.title = have.dataset.title || 'orch';
  for (const [id, [parent, from]] of before) {
    const e = $(id), to = e && e.parentElement !== parent && e.getBoundingClientRect();
    if (to) e.animate([{ transform: `translate(${from.x - to.x}px, ${from.y - to.y}px)` }, { transform: 'none' }], { duration: 600, easing: 'ease-in-out' });
  }
  for (const e of have.querySelectorAll('input[data-live]')) if (e !== document.activeElement) /** @type {HTMLInputElement} */ (e).value = e.getAttribute('value') || '';
  const box = $('lines');
  if (box && box.dataset.of !== log.of && box === log.box) follow(); // there is a new job
  restoreDraft();
  tellTimes();
}

const isLoopback = () => /^(127\.[\d.]+|\[::1\]|(.*\.)?localhost)$/.test(location.hostname);

/** Points the ports of the node that answers at the host by which the browser reaches it. Loopback may be a tunnel. @param {Element} page */
function aimPorts(page) {
  if (isLoopback()) return;
  for (const a of page.querySelectorAll('a[data-here]')) /** @type {HTMLAnchorElement} */ (a).hostname = location.hostname;
}

const clock = new Intl.DateTimeFormat(undefined, { hour: '2-digit', minute: '2-digit', second: '2-digit', hourCycle: 'h23' });
const day = new Intl.DateTimeFormat(undefined, { day: 'numeric', month: 'short' });

let clockOffset = 0; // ms by which the node's clock is ahead of the browser's

/** Returns the current time by the clock of the node, which has stamped the times in the view. */
const nodeNow = () => Date.now() + clockOffset;

/** Returns the text of a countdown. @param {Date} time */
function timeUntil(time) {
  const s = Math.ceil((time.getTime() - nodeNow()) / 1000), m = Math.floor(s / 60);
  if (s <= 0) return 'now';
  if (m >= 60) return `in ${Math.floor(m / 60)}h ${m % 60}m`;
  return m ? `in ${m}m ${s % 60}s` : `in ${s}s`;
}

/** Shows times in the time zone of the reader. */
function tellTimes(selector = 'time') {
  for (const e of /** @type {NodeListOf<HTMLTimeElement>} */ (document.querySelectorAll(selector))) {
    const t = new Date(e.dateTime), s = Math.max(0, (nodeNow() - t.getTime()) / 1000);
    const today = t.toDateString() === new Date().toDateString();
    const full = (today ? '' : day.format(t) + ', ') + clock.format(t);
    const [n, unit] = s < 60 ? [s, 's'] : s < 3600 ? [s / 60, 'm'] : s < 86400 ? [s / 3600, 'h'] : [s / 86400, 'd'];
    let text = e.hasAttribute('data-ago') ? Math.floor(n) + unit + ' ago' : full;
    if (e.hasAttribute('data-countdown')) text = timeUntil(t);
    if (e.textContent !== text) e.textContent = text;
    e.title = e.hasAttribute('data-ago') ? full : e.dateTime;
  }
}

// ---- News

let etag = '', shown = '', asked = 0, due = 0, timer = 0, loads = 0, lastLoaded = 0, pendingLoads = 0, urgentUntil = 0;

/** Asks for the view of the address again, but not sooner than some time after the last request. */
function refresh(after = refreshAtMost) {
  const at = Math.max(Date.now() + 100, asked + after); // by then, more may have happened
  if (due && due <= at || document.hidden) return;
  clearTimeout(timer);
  due = at;
  timer = setTimeout(() => {
    due = 0;
    if (pendingLoads < maxLoads) load(); else refresh(after);
  }, at - Date.now());
}

async function load() {
  clearTimeout(timer);
  due = 0;
  asked = Date.now();
  const url = location.pathname + location.search, same = shown === url, mine = ++loads;
  /** @type {Record<string, string>} */
  const headers = { Accept: 'text/html', 'Orch-Part': 'true' };
  if (same && etag) headers['If-None-Match'] = etag;
  pendingLoads++;
  try {
    const answer = await ask(url, { headers, signal: AbortSignal.timeout(patience) });
    if (answer.status === 401) return signedOut();

    // The header has only whole seconds, so a small difference means nothing.
    const offset = Date.parse(answer.headers.get('Date') || '') - Date.now();
    clockOffset = Math.abs(offset) > 3000 ? offset : 0;

    const type = answer.headers.get('Content-Type') || '';
    if (answer.status !== 304 && !type.startsWith('text/html')) throw new Error(await fault(answer));
    const html = await answer.text();
    const isOutdated = mine < lastLoaded || url !== location.pathname + location.search;
    if (isOutdated) return refresh(refreshAtLeast); // a later request shows something else
    lastLoaded = mine;
    works();
    if (answer.status !== 304) {
      etag = answer.headers.get('ETag') || '';
      const isNew = shown !== url;
      shown = url;
      const server = $('server')?.textContent;
      show(html);
      const current = $('server')?.textContent;
      if (server && current && server !== current) {
        say(`Lost the connection to ${server}. Switched to ${current} at ${clock.format(Date.now())}.`, $('switched'), switchShownFor);
      }
      if (isNew) arrived();
      else if (server !== current) follow(); // a proxy has switched nodes, so reopen the stream
    }
    sampleGraphs();
  } catch (e) {
    if (mine === loads) broken(e);
  } finally {
    pendingLoads--;
  }
  refresh(document.querySelector('[data-growing]') ? refreshAtMost : refreshAtLeast);
}

/** Goes to another view. @param {string} url */
function go(url) {
  if (new URL(url, location.href).href !== location.href) history.pushState(null, '', url);
  load();
}

/** Begins what a new view needs, and tells readers of the screen where they are. */
function arrived() {
  scrollTo(0, 0);
  for (const list of document.querySelectorAll('form[method=get] select')) list.value = list.querySelector('[selected]')?.getAttribute('value') || ''; // as after Back
  if (!document.activeElement?.closest('form')) $('page')?.querySelector('h1')?.focus({ preventScroll: true });
  follow();
}

/** @type {AbortController | undefined} */
let stream;

/**
 * Calls each with the JSON lines of a stream until it ends. With a body, the request is a POST.
 * @param {string} path @param {AbortSignal} signal @param {(line: any) => Promise<void> | void} each @param {object} [body]
 */
async function lines(path, signal, each, body) {
  const accept = { Accept: 'application/x-ndjson' };
  const answer = await ask(path, body
    ? { signal, method: 'POST', body: JSON.stringify(body), headers: { ...accept, 'Content-Type': 'application/json' } }
    : { signal, headers: accept });
  if (answer.status === 401) signedOut();
  if (!answer.ok || !answer.body) throw new Error(await fault(answer), { cause: answer.status });
  works();
  const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ''; ;) {
    const { value, done } = await reader.read();
    if (done) return;
    const parts = (rest + value).split('\n');
    rest = parts.pop() || '';
    for (const part of parts) if (part) await each(JSON.parse(part));
  }
}

/** Tells the other tabs that something has happened. */
const news = new BroadcastChannel('orch-news');
news.onmessage = (message) => noteEvent(message.data);

/** Refreshes the view after an event, and sooner if a node has just failed. @param {string} type */
function noteEvent(type) {
  if (type === 'node.silent' || type === 'node.failed') urgentUntil = Date.now() + repairTime;
  refresh(Date.now() < urgentUntil ? refreshUrgently : refreshAtMost);
}

/** Reads events in one of the visible tabs, since browsers allow six connections to a host. @param {AbortSignal} signal */
function readEvents(signal) {
  const read = () => lines('v1/events', signal, (e) => {
    if (e.type === 'mark') return;
    noteEvent(e.type);
    news.postMessage(e.type);
  }).finally(() => news.postMessage(''));
  return navigator.locks ? navigator.locks.request('orch-events', { signal }, read) : read(); // without HTTPS, only loopback has locks
}

/** Keeps a stream open while the tab is visible: logs, or else events. */
async function follow() {
  stream?.abort();
  if (document.hidden || $('page')?.hasAttribute('data-signin')) return;
  const mine = stream = new AbortController();
  while (!mine.signal.aborted) {
    try {
      if ($('lines')) await readLogs(mine.signal);
      else await readEvents(mine.signal);
    } catch (e) {
      if (e instanceof Error && e.cause === 403 && $('lines')) return refuseLogs(e.message);
      if (!mine.signal.aborted) broken(e);
    }
    if (mine.signal.aborted) return;
    await new Promise((done) => setTimeout(done, 2000));
    if (!mine.signal.aborted) refresh();
  }
}

let heard = Date.now(); // when the node last answered

/**
 * Returns the likely URL of another node's dashboard, or '' if this page comes through a tunnel or a proxy.
 * Nodes publish only their gossip addresses. By default, the API has the port before.
 * @param {string} address
 */
function dashboardAt(address) {
  const [own, other] = [$('server')?.dataset.address, address].map((text) => /^(.+):(\d+)$/.exec(text || ''));
  if (!own || !other || location.pathname !== '/') return '';

  const hasOwnHost = location.hostname === own[1], hasDefaultPort = Number(location.port) === Number(own[2]) - 1;
  const isDirect = isLoopback() ? hasOwnHost && hasDefaultPort : hasOwnHost || hasDefaultPort;
  if (!isDirect) return '';
  return `${location.protocol}//${other[1]}:${hasDefaultPort ? Number(other[2]) - 1 : location.port}/${location.search}`;
}

/** Returns the advice to continue on another node. The links carry no session, since their ports are a guess. */
function suggestOthers() {
  const others = [...$('others')?.querySelectorAll('option') || []];
  if (!others.length) return [];

  const names = others.flatMap(({ text, value }, i) => {
    const href = dashboardAt(value);
    return [i ? ', ' : '', href ? Object.assign(element('a', text), { href }) : text];
  });
  return [dashboardAt(others[0].value) ? ' Try another node, or run orch ui on it: ' : ' To continue, run orch ui on another node: ', ...names, '.'];
}

/** Says that the node does not answer, and since when. @param {unknown} e */
function broken(e) {
  const where = $('broken');
  if (!where) return;
  const server = $('server')?.textContent || 'The node';
  const why = e instanceof TypeError || e instanceof DOMException ? server + ' is unreachable' : String(e instanceof Error ? e.message : e);
  const text = `${why}. Showing the state as of ${clock.format(heard)}, and retrying every few seconds.`;
  if (where.firstChild?.textContent !== text) where.replaceChildren(text, ...suggestOthers()); // a link keeps its focus
  where.hidden = false;
  $('live')?.setAttribute('class', 'dot off');
  const headline = $('headline');
  if (headline) Object.assign(headline, { textContent: 'Alerts are unavailable.', className: 'wait' });
  etag = ''; // so that the next answer brings the headline back
}

function works() {
  heard = Date.now();
  const where = $('broken');
  if (where) where.hidden = true;
  $('live')?.setAttribute('class', 'dot on');
}

let isChecking = false, isLost = false;

/** Notices a node that has lost power, and so closes no connection. Unlike a view, a health check never waits for other nodes. */
async function checkNode() {
  if (document.hidden || !$('broken')) return;
  silence++;
  if (silence >= maxSilence) {
    isLost = true;
    broken(new TypeError('no response'));
  }
  if (isChecking) return;

  isChecking = true;
  const responds = await ask('healthz', { method: 'HEAD', signal: AbortSignal.timeout(maxSilence * 1000) }).catch(() => false);
  isChecking = false;

  // The requests from before the outage may never end.
  if (responds && isLost) {
    isLost = false;
    load();
    follow();
  }
}

// ---- Sessions

/** Changes the code behind # into a session, and takes it out of the address. */
async function signIn() {
  const code = location.hash.slice(1), fresh = code.startsWith('orch-code-');
  if (fresh) history.replaceState(null, '', location.pathname + location.search);
  if (session.now && Date.parse(session.now.expires_at) < Date.now()) session.now = null;
  if (!fresh) return;
  const answer = await ask('v1/session', { method: 'POST', headers: { Authorization: 'Bearer ' + code } });
  if (answer.ok) session.now = await answer.json();
  else say('This sign-in link has expired or was already used. Run orch ui again.');
}

function signedOut() {
  session.now = null;
  if ($('page')?.hasAttribute('data-signin')) return;
  if (isEditing()) return say('The session has expired. Run orch ui again, and then save your edit in this tab.');
  sessionStorage.setItem('orch-signed-out', 'true');
  location.reload();
}

/** Shows a short message for some seconds. @param {string} text */
function say(text, where = $('said'), ms = 8000) {
  if (!where) return;
  where.textContent = text;
  setTimeout(() => { if (where.textContent === text) where.textContent = ''; }, ms);
}

// ---- What people do

addEventListener('click', (e) => {
  const link = e.target instanceof Element && e.target.closest('a');
  if (!link || e.defaultPrevented || e.ctrlKey || e.metaKey || e.shiftKey || e.button) return;
  if (link.hasAttribute('download') && session.now) {
    e.preventDefault();
    download(link);
  } else if (!link.hasAttribute('download') && link.origin === location.origin && link.pathname === location.pathname && !link.hash) {
    e.preventDefault();
    go(link.href);
  }
});

/** Downloads with the token, which a link would not send. @param {HTMLAnchorElement} link */
async function download(link) {
  const answer = await ask(link.href, { headers: { Accept: 'text/html, text/plain' } });
  if (!answer.ok) return say(await fault(answer));
  const a = document.createElement('a');
  a.href = URL.createObjectURL(await answer.blob());
  a.download = link.download || 'orch.html';
  a.click();
  setTimeout(() => URL.revokeObjectURL(a.href), 60000);
}

// Forms choose a view. The slider of the timeline and the search do so while they are being used.
for (const kind of ['input', 'change', 'submit']) {
  addEventListener(kind, (e) => {
    const form = e.target instanceof Element && e.target.closest('form[method=get]');
    const isLive = e.target instanceof HTMLInputElement && e.target.hasAttribute('data-live');
    if (!(form instanceof HTMLFormElement) || isLive !== (kind === 'input')) return;
    e.preventDefault();
    const q = new URLSearchParams(/** @type {any} */ (new FormData(form)));
    if (!isLive) return go('?' + q);
    if (e.target.value === e.target.max) q.delete(e.target.name); // the slider is at its end, or the search is empty
    history.replaceState(null, '', '?' + q);
    shown = location.pathname + location.search; // it is the same view, so the input keeps the focus
    etag = '';
    refresh(150);
  });
}

addEventListener('popstate', load);
document.addEventListener('visibilitychange', () => {
  follow();
  if (!document.hidden) refresh(0);
});
setInterval(checkNode, 1000);
setInterval(tellTimes, 10000);
setInterval(tellTimes, 1000, 'time[data-countdown]');

(async () => {
  tellTimes();
  aimPorts(document.body);
  if (sessionStorage.getItem('orch-signed-out')) say('The session has expired, or its token was removed.');
  sessionStorage.removeItem('orch-signed-out');
  document.body.classList.toggle('unsigned', !!session.now || location.hash.startsWith('#orch-code-')); // the view was made without the session
  await (signedIn = signIn().catch(broken));
  if ($('page')?.hasAttribute('data-signin')) {
    if (session.now) load();
    return;
  }
  shown = location.pathname + location.search;
  asked = Date.now();
  sampleGraphs();
  follow();
  if (!session.now) document.body.classList.remove('unsigned');
  refresh(session.now ? 0 : refreshAtLeast); // the browser has asked without the session, whose rights may differ
})();
