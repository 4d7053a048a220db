// ---- The form for a new job

/** Splits a command into words, with the quotes and backslashes of a shell. @param {string} command */
function splitCommand(command) {
  const word = /(?:[^\s'"\\]|\\.|'[^']*'|"(?:[^"\\]|\\.)*")+/g;
  if (command.replace(word, '').trim()) throw new Error('The command has an unclosed quote, or ends with a backslash.');

  const quoted = /\\(.)|'([^']*)'|"((?:[^"\\]|\\.)*)"/g;
  return (command.match(word) || []).map((text) =>
    text.replace(quoted, (_, escaped, single, double) => escaped ?? single ?? double.replace(/\\(["\\$`])/g, '$1')));
}

/** Returns the job that the form describes. Empty fields keep their defaults. @param {HTMLFormElement} form */
function jobOf(form) {
  const data = new FormData(form);
  const text = (/** @type {string} */ name) => String(data.get(name) ?? '').trim() || undefined;
  const number = (/** @type {string} */ name) => text(name) && Number(text(name));
  const rows = (/** @type {string} */ name) => text(name)?.split(/\r?\n/).filter((row) => row.trim());

  /** @type {Record<string, any>} */
  const job = {
    name: text('job'), type: text('type'), driver: text('driver'), image: text('image'), command: splitCommand(text('command') || ''),
    replicas: number('replicas'), resources: { cpus: number('cpus'), memory: text('memory') }, env: {},
    constraints: rows('constraints'), apart: text('apart'), schedule: text('schedule'), max_attempts: number('max_attempts'),
  };
  if (text('project')) job.labels = { 'orch.project': text('project') };
  if (text('max') || text('cpu')) job.autoscale = { max: number('max'), cpu: number('cpu') };

  const ports = text('ingress')?.split(':').map(Number);
  if (ports) job.ports = [{ published: ports[0], target: ports[1], mode: 'ingress' }];

  for (const row of rows('env') || []) {
    const at = row.indexOf('=');
    if (at < 1) throw new Error(`The variable "${row}" must have the form NAME=value.`);
    job.env[row.slice(0, at).trim()] = row.slice(at + 1);
  }

  // Objects such as the labels are merged, so that the project is not lost.
  for (const [field, value] of Object.entries(parseFields(text('json') || '{}'))) {
    job[field] = isObject(value) ? { ...job[field], ...value } : value;
  }
  return job;
}

const isObject = (/** @type {unknown} */ value) => !!value && typeof value === 'object' && !Array.isArray(value);

/** @param {string} json @returns {Record<string, any>} */
function parseFields(json) {
  let fields;
  try {
    fields = JSON.parse(json);
  } catch (e) {
    throw new Error('The other fields are not valid JSON: ' + messageOf(e));
  }
  if (!isObject(fields)) throw new Error('The other fields must be a JSON object.');
  return fields;
}

/** Returns the table of the bids in a dry run. @param {any} plan */
function bidTable({ auction, slots }) {
  /** @type {any[]} */
  const bids = auction.bids || [];
  const terms = [...new Set(bids.flatMap((bid) => bid.terms || []).map((term) => term.name))];
  const table = document.createElement('table');
  table.createTHead().insertRow().append(...['Node', 'Result', 'Score', ...terms].map((head) => element('th', head)));

  const body = table.createTBody();
  for (const bid of [...bids, ...auction.not_asked || []]) {
    const row = body.insertRow();
    const won = slots.filter((/** @type {any} */ slot) => slot.node === bid.node).length;
    const hasOffer = bid.scores?.length > 0;
    const otherwise = hasOffer ? 'bids' : bids.includes(bid) ? 'refuses' : 'not asked';
    row.classList.toggle('won', won > 0);
    row.append(element('th', bid.node_name || bid.node), element('td', won ? 'wins ' + won : otherwise));
    if (!hasOffer) {
      const why = bid.reason === 'failed' ? 'unreachable' : (bid.refusal || bid).reason;
      row.append(Object.assign(element('td', why, 'wide'), { colSpan: terms.length + 1 }));
      continue;
    }

    row.append(element('td', bid.scores[0].toFixed(3)));
    for (const name of terms) {
      const term = bid.terms.find((/** @type {any} */ t) => t.name === name);
      row.append(element('td', term ? term.value.toFixed(2) + (term.weight === 1 ? '' : ' ×' + term.weight) : '–', 'dim'));
    }
  }

  const scroller = element('div', '', 'scroll');
  scroller.append(table);
  return scroller;
}

/** Returns the elements that show the result of a dry run. @param {any} job */
function previewOf(job) {
  const placements = document.createElement('ul');
  const told = job.plan.slots?.length ? tellPlan(job) : ['No task would start now.'];
  placements.append(...told.map((line) => element('li', line)));

  const parts = [element('h2', 'Placement'), placements];
  if (job.plan.unresolved) parts.push(element('p', 'Cannot look up the image: ' + job.plan.unresolved, 'wait note'));
  if (job.plan.auction) {
    const note = 'A score is the weighted mean of the terms, for the node\'s first task. Nothing is reserved, so the real auction may differ.';
    parts.unshift(element('h2', 'Bids'), bidTable(job.plan), element('p', note, 'dim note'));
  }
  return parts;
}

/** Returns the job of the form as JSON. The node converts a pasted one. @param {HTMLFormElement} form */
async function bodyOf(form) {
  if (!form.file.value.trim()) return JSON.stringify(jobOf(form));
  const answer = await ask(location.pathname, { method: 'POST', body: form.file.value, headers: { 'Orch-Part': 'true' } });
  if (!answer.ok) throw new Error(await fault(answer));
  return answer.text();
}

/** Submits a job, and returns the node's version of it. @param {string} body */
async function postJob(body, query = '', more = {}) {
  const headers = { 'Content-Type': 'application/json', 'Orch-Format': '6', ...more };
  const answer = await ask('v1/jobs' + query, { method: 'POST', body, headers });
  if (!answer.ok) throw new Error(await fault(answer));
  return answer.json();
}

/** Reports whether to run the job of a dry run. The user decides if it would not get its newest data. @param {any} job */
async function confirmData(job) {
  const warnings = dataWarnings(job).map((text) => element('p', text));
  if (!warnings.length) return true;

  const { box, form } = openDialog(`Run ${job.name} without its newest data?`, 'Run anyway', ...warnings);
  form.method = 'dialog';
  return new Promise((decide) => {
    form.onsubmit = () => decide(true);
    box.addEventListener('close', () => decide(false), { once: true });
  });
}

let edits = 0; // counts the changes of the form, which outdate a preview

addEventListener('input', (e) => {
  const form = e.target instanceof Element && e.target.closest('#new-job');
  if (!(form instanceof HTMLFormElement)) return;
  edits++;
  $('preview')?.replaceChildren();

  // A pasted job replaces all fields.
  form.querySelector('fieldset')?.toggleAttribute('disabled', !!form.file.value.trim());

  // Some fields apply only to certain types or drivers.
  const data = new FormData(form), chosen = [data.get('type'), data.get('driver')];
  for (const input of form.querySelectorAll('input')) {
    if (input.dataset.for) input.disabled = !input.dataset.for.split(' ').some((kind) => chosen.includes(kind));
  }
});

addEventListener('submit', async (e) => {
  const form = e.target, preview = $('preview'), problem = $('refused');
  if (!(form instanceof HTMLFormElement) || form.id !== 'new-job' || !preview || !problem) return;
  e.preventDefault();
  if (form.hasAttribute('aria-busy')) return;

  const isDry = e.submitter?.getAttribute('value') !== 'run', mine = edits;
  form.setAttribute('aria-busy', 'true');
  problem.textContent = '';
  let isSent = false;
  try {
    // The check before a run needs no registry.
    const body = await bodyOf(form);
    const planned = await postJob(body, '?dry_run=true', isDry ? {} : { 'Orch-Digest': 'keep' });
    if (!isDry && await confirmData(planned)) {
      isSent = true;
      const job = await postJob(body);
      say(job.durability ? `Created ${job.name}, but too few nodes have stored it yet.` : `Created ${job.name}.`);
      go('?job=' + encodeURIComponent(job.name));
    } else if (mine === edits) {
      preview.replaceChildren(...previewOf(planned));
      preview.scrollIntoView({ block: 'nearest' });
    }
  } catch (error) {
    const isUnknown = isSent && error instanceof TypeError;
    problem.textContent = messageOf(error) + (isUnknown ? ' The job may have been created.' : '');
  }
  form.removeAttribute('aria-busy');
});
