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

/** Returns the elements that show the result of a dry run. @param {any} job @param {boolean} isNew */
function previewOf(job, isNew) {
  const placements = document.createElement('ul');
  const told = tellPlan(job, [job.plan.slots?.length ? 'No task is replaced.' : 'No task would start now.']);
  const warned = warningsOf(job).length; // the warnings come first
  placements.append(...told.map((line, i) => element('li', line, i < warned ? 'wait' : '')));

  const parts = [element('h2', 'Placement'), placements];
  if (job.plan.unresolved) parts.push(element('p', 'Cannot look up the image: ' + job.plan.unresolved, 'wait note'));
  if (job.plan.auction) {
    const note = 'A score is the weighted mean of the terms, for the node\'s first task. Nothing is reserved, so the real auction may differ.';
    parts.splice(isNew ? 0 : parts.length, 0, element('h2', 'Bids'), bidTable(job.plan), element('p', note, 'dim note'));
  }
  return parts;
}

/** Has the node read a job in YAML or JSON. @param {string} text */
async function convert(text, query = '') {
  const answer = await ask(location.pathname + query, { method: 'POST', body: text, headers: { 'Orch-Part': 'true' } });
  if (!answer.ok) throw new Error(await fault(answer));
  return answer;
}

/** Returns the warnings in the headers of a response. @param {Response} answer @returns {any[]} */
const warningsIn = (answer) => JSON.parse(`[${answer.headers.get('Orch-Request-Warning') || ''}]`);

/** Returns the job in the response to a write. @param {Response} answer */
const jobIn = async (answer) => ({ warnings: [], ...await answer.json() });

const jobHeaders = { 'Content-Type': 'application/json' };

/** Submits a job, and returns the node's version of it. If the name is taken, it is the error's cause. @param {string} body */
async function postJob(body, query = '', more = {}) {
  const answer = await ask('v1/jobs' + query, { method: 'POST', body, headers: { ...jobHeaders, ...more } });
  if (answer.ok) return jobIn(answer);

  const problem = await answer.clone().json().catch(() => ({}));
  if (problem.code !== 'job_exists') throw new Error(await fault(answer));
  const { name } = JSON.parse(body);
  throw new Error(`A job named ${name} already exists. Choose another name, or `, { cause: name });
}

/** Reports whether to continue with a write. The user decides if it has risks. @param {string} title @param {string} button @param {string[]} risks */
async function confirmRisks(title, button, risks) {
  if (!risks.length) return true;

  const { box, form } = openDialog(title, button, ...risks.map((text) => element('p', text)));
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
  const pasted = form.file.value.trim() && form.file.value;
  let isSent = false;
  try {
    const converted = pasted && await convert(pasted);
    const body = converted ? await converted.text() : JSON.stringify(jobOf(form));

    // The check before a run needs no registry.
    const planned = await postJob(body, '?dry_run=true&accept=' + overridable, isDry ? {} : { 'Orch-Digest': 'keep' });
    if (converted) planned.warnings.unshift(...warningsIn(converted));

    if (!isDry && await confirmRisks(`Run ${planned.name}?`, 'Run anyway', warningsOf(planned))) {
      isSent = true;
      const job = await postJob(body, confirmedQuery(planned));
      say(job.durability ? `Created ${job.name}, but too few nodes have stored it yet.` : `Created ${job.name}.`);
      go('?job=' + encodeURIComponent(job.name));
    } else if (mine === edits) {
      preview.replaceChildren(...previewOf(planned, true));
      preview.scrollIntoView({ block: 'nearest' });
    }
  } catch (error) {
    const isUnknown = isSent && error instanceof TypeError;
    problem.textContent = messageOf(error) + (isUnknown ? ' The job may have been created.' : '');

    const taken = error instanceof Error && error.cause;
    if (typeof taken === 'string') {
      problem.append(Object.assign(element('a', 'edit ' + taken), { href: '?edit=' + taken }), '.');
      if (pasted && mine === edits) {
        drafts.set(taken, { text: pasted });
        go('?edit=' + taken);
      }
    }
  }
  form.removeAttribute('aria-busy');
});
