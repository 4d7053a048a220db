// ---- Buttons

/**
 * A change that a button makes. Ready says what it needs to know first, and plan makes a dry run.
 * @typedef {{
 *   title: string, button: string, about?: string, nextView?: string,
 *   field?: { label: string, type: string, value: string },
 *   command: (value: string) => string,
 *   plan?: (value: string) => Promise<Response>,
 *   act: (value: string) => Promise<Response>,
 * }} Change
 */

/** @param {string} method @param {string} path @param {any} [body] @param {Record<string, string>} [headers] */
const send = (method, path, body, headers = {}) => ask(path, {
  method, body: body === undefined ? undefined : JSON.stringify(body),
  headers: { ...(body === undefined ? {} : { 'Content-Type': 'application/json' }), ...headers },
});

/** @param {string} path */
async function get(path) {
  const answer = await ask(path);
  if (!answer.ok) throw new Error(await fault(answer));
  return answer.json();
}

/** @type {Record<string, (of: DOMStringMap) => Change | Promise<Change>>} */
const changes = {
  async scale(of) {
    const path = 'v1/jobs/' + of.job, job = await get(path);
    const label = job.autoscale ? `Minimum number of tasks (autoscales up to ${job.autoscale.max})` : 'Number of tasks';
    return {
      title: 'Scale ' + of.job, button: 'Scale', field: { label, type: 'number', value: String(job.replicas) },
      command: (n) => `orch scale ${of.job}=${n}`,
      plan: (n) => send('PUT', path + '?dry_run=true', { ...job, replicas: Number(n) }),
      act: (n) => send('POST', path + '/scale', { replicas: Number(n) }, { 'If-Match': `"${job.etag}"` }),
    };
  },
  async update(of) {
    const path = 'v1/jobs/' + of.job, job = await get(path);
    const to = (/** @type {string} */ image) => ({ ...job, image, digest: '' });
    return {
      title: 'Update ' + of.job, button: 'Update', field: { label: 'Image', type: 'text', value: job.image },
      command: (image) => `orch update ${of.job} --image ${quote(image)}`,
      plan: (image) => send('PUT', path + '?dry_run=true', to(image)),
      act: (image) => send('PUT', path, to(image), { 'If-Match': `"${job.etag}"` }),
    };
  },
  async promote(of) {
    const path = 'v1/jobs/' + of.job, job = await get(path);
    if (job.template_hash !== of.template || !job.update.canary) throw new Error(`${of.job} has changed. Check it again before you promote it.`);
    const promoted = { ...job, update: { ...job.update, canary: 0, paused: false } };
    const headers = { 'If-Match': `"${job.etag}"`, 'Orch-Digest': 'keep' };
    return {
      title: 'Promote ' + of.job, button: 'Promote', about: 'The remaining tasks are updated to the version of the canary.',
      command: () => `orch promote ${of.job}`, act: () => send('PUT', path, promoted, headers),
    };
  },
  run: (of) => ({
    title: `Run ${of.job} now`, button: 'Run now',
    about: 'All tasks run again. A run in progress is stopped.' + (of.schedule ? ' The schedule continues, even if the job was stopped.' : ''),
    command: () => `orch restart ${of.job}`, act: () => send('POST', `v1/jobs/${of.job}/restart`),
  }),
  restart: (of) => ({
    title: `Restart ${of.job}`, button: 'Restart', about: 'Tasks are replaced a few at a time. A stopped job is started.',
    command: () => `orch restart ${inPlace(of)}${of.job}`, act: () => send('POST', `v1/jobs/${of.job}/restart`),
  }),
  stop: (of) => ({
    title: `Stop ${of.job}`, button: 'Stop', about: `Stops all tasks${of.schedule ? ' and pauses the schedule' : ''}. The job is kept and can be started again.`,
    command: () => `orch stop ${of.job}`, act: () => send('POST', `v1/jobs/${of.job}/stop`),
  }),
  remove: (of) => ({
    title: `Remove ${of.job}`, button: 'Remove', nextView: './',
    about: 'Stops all tasks and removes the job. This cannot be undone. Its volumes and host directories are kept.',
    command: () => `orch rm ${of.job}`, act: () => send('DELETE', 'v1/jobs/' + of.job),
  }),
  'restart-project': (of) => changeProject(of.project || '', 'restart', 'Restart',
    'Tasks are replaced a few at a time. Stopped jobs are started, and batch jobs run now.', inPlace(of)),
  'stop-project': (of) => changeProject(of.project || '', 'stop', 'Stop', 'Stops all tasks. The jobs are kept and can be started again.'),
  dismiss: (of) => ({
    title: 'Dismiss the alert', button: 'Dismiss', about: `${of.message} The alert is dismissed for everyone, on all nodes.`,
    command: () => `orch status --dismiss ${quote(of.alert || '')}`, act: () => send('POST', 'v1/alerts/dismiss', { ids: [of.alert] }),
  }),
  'restart-task': (of) => ({
    title: `Restart ${of.task}`, button: 'Restart', about: 'The task restarts on the same node. A batch task starts again on any node.',
    command: () => `orch restart ${of.task}`, act: () => send('POST', `v1/tasks/${of.task}/restart`),
  }),
  drain: (of) => ({
    title: `Drain ${of.name}`, button: 'Drain', about: 'Tasks start on other nodes before they stop on this node. The node accepts no new tasks until you resume it. If a volume moves to a node with a copy, the snapshots of that copy are deleted.',
    command: () => `orch node drain ${of.name}`, act: () => send('POST', `v1/nodes/${of.node}/drain`),
  }),
  resume: (of) => ({
    title: `Resume ${of.name}`, button: 'Resume', about: 'The node accepts tasks again.',
    command: () => `orch node resume ${of.name}`, act: () => send('POST', `v1/nodes/${of.node}/resume`),
  }),
};

/**
 * Returns the change that restarts or stops all jobs of a project. If some fail, it goes on with the others, and a second try is
 * only for those that failed.
 * @param {string} project @param {string} verb @param {string} button @param {string} effect @param {string} flags @returns {Promise<Change>}
 */
async function changeProject(project, verb, button, effect, flags = '') {
  /** @type {string[]} */
  let left = (await get('v1/jobs')).filter((/** @type {any} */ j) => j.labels?.['orch.project'] === project).map((/** @type {any} */ j) => j.name);
  if (!left.length) throw new Error(`Project ${project} no longer has any jobs.`);
  return {
    title: `${button} the project ${project}`, button, about: `Jobs: ${left.join(', ')}. ${effect}`,
    command: () => `orch ${verb} ${flags}-p ${project}`,
    async act() {
      const faults = [];
      for (const job of [...left]) {
        const answer = await send('POST', `v1/jobs/${job}/${verb}`);
        if (answer.ok) left = left.filter((other) => other !== job);
        else faults.push(`${job}: ${await fault(answer)}`);
      }
      if (faults.length) throw new Error(faults.join(' '));
      return new Response();
    },
  };
}

/** Returns the flag with which the command, like the request, starts stopped tasks in their old containers. @param {DOMStringMap} of */
const inPlace = (of) => of.idle ? '--in-place ' : '';

/** Writes a word for a shell. @param {string} word */
const quote = (word) => /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;

/** Returns the warnings of a dry run. @param {any} job @returns {string[]} */
const warningsOf = (job) => (job.warnings || []).map((/** @type {any} */ w) => (w.detail || w.code) + (w.hint ? ': ' + w.hint : ''));

/** The refusals that a user can override in a dialog. A dry run accepts them, and so returns them as warnings. */
const overridable = ['other_data', 'project_changed', 'other_origin'];

/** Returns the query for a write whose dry run the user has confirmed. @param {any} planned */
function confirmedQuery(planned) {
  const codes = overridable.filter((code) => planned.warnings.some((/** @type {any} */ w) => w.code === code));
  return codes.length ? '?accept=' + codes : '';
}

/** Says what a dry run has found. @param {any} job @returns {string[]} */
function tellPlan(job, otherwise = ['Nothing changes.']) {
  const slots = job.plan?.slots || [], kept = slots.filter((/** @type {any} */ s) => s.action === 'keep').length;
  const told = slots.filter((/** @type {any} */ s) => s.action !== 'keep').map((/** @type {any} */ s) => {
    const to = s.node ? s.node_name || s.node : '', why = s.reason ? ': ' + s.reason : '';
    if (s.action === 'stop') return `${s.task} stops${s.from_name ? ' on ' + s.from_name : ''}`;
    if (!to) return `${s.task} cannot be placed${why}`;
    if (s.action === 'create') return `${s.task} starts on ${to}`;
    return (s.from === s.node ? `${s.task} is replaced on ${to}` : `${s.task} moves from ${s.from_name} to ${to}`) + why;
  });
  if (kept && told.length) told.push(`${kept} of ${slots.length} unchanged`);
  return [...warningsOf(job).map((text) => 'Warning: ' + text), ...told.length ? told : otherwise];
}

/**
 * Shows a dialog with a button that acts, and returns its parts.
 * @param {string} title @param {string} button @param {...HTMLElement} content
 */
function openDialog(title, button, ...content) {
  const box = /** @type {HTMLDialogElement} */ ($('ask')), form = document.createElement('form');
  const act = /** @type {HTMLButtonElement} */ (element('button', button, 'main')), cancel = /** @type {HTMLButtonElement} */ (element('button', 'Cancel'));
  const problem = element('p', '', 'bad'), row = element('p', '', 'actions');
  problem.setAttribute('role', 'alert');
  cancel.type = 'button';
  cancel.onclick = () => box.close();
  row.append(cancel, act);
  form.append(element('h2', title), ...content, problem, row);
  box.replaceChildren(form);
  box.showModal();
  return { box, form, act, cancel, problem };
}

/** Asks before a change. @param {Change} c */
function confirmChange(c) {
  const input = document.createElement('input'), plan = document.createElement('ul'), command = element('pre', '', 'command');
  const content = c.about ? [element('p', c.about)] : [];
  if (c.field) {
    const label = element('label', c.field.label);
    Object.assign(input, { type: c.field.type, value: c.field.value, required: true, min: '0', autocomplete: 'off', spellcheck: false });
    label.append(input);
    content.push(label);
  }
  const { box, form, act, problem } = openDialog(c.title, c.button, ...content, plan, element('p', 'Equivalent command:'), command);
  let turn = 0, timer = 0;
  const look = async () => {
    const value = input.value, mine = ++turn;
    command.textContent = c.command(value);
    problem.textContent = '';
    if (!c.plan) return;
    plan.replaceChildren(element('li', 'Previewing changes …'));
    const answer = await c.plan(value).catch((e) => new Response(String(e.message), { status: 599, statusText: 'the node is unreachable' }));
    const told = answer.ok ? tellPlan(await answer.json()) : [];
    const bad = answer.ok ? '' : await fault(answer);
    if (mine !== turn) return;
    plan.replaceChildren(...told.map((line) => element('li', line)));
    problem.textContent = bad;
  };
  input.oninput = () => { clearTimeout(timer); timer = setTimeout(look, 250); };
  form.onsubmit = async (e) => {
    e.preventDefault();
    act.disabled = true;
    try {
      const answer = await c.act(input.value);
      if (!answer.ok) throw new Error(await fault(answer));
      box.close();
      say('Done. The dashboard shows the progress.');
      if (c.nextView) go(c.nextView); else refresh(0);
    } catch (e) {
      problem.textContent = messageOf(e);
    }
    act.disabled = false;
  };
  look();
  input.select();
}

/** What buttons do that need more than a Change, by their data-do. @type {Record<string, (of: DOMStringMap) => Promise<void> | void>} */
const actions = {};

addEventListener('click', async (e) => {
  const button = e.target instanceof Element && e.target.closest('[data-do]');
  if (!(button instanceof HTMLElement)) return;
  const of = { ...button.parentElement?.dataset, ...button.dataset }, name = of.do || '';
  try {
    if (actions[name]) await actions[name](of);
    else confirmChange(await changes[name](of));
  } catch (e) {
    say(messageOf(e));
  }
});
