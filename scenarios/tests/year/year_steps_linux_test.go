package year

import (
	"bytes"
	"cmp"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/commands"
)

// play does the steps in the lines of a script.
func (y *year) play(script string) {
	for line := range strings.Lines(script) {
		if step := strings.TrimSpace(line); step != "" {
			y.do("%s", step)
		}
	}
}

// do does a step and runs the checks. It returns the call if the step is a command. A step that is not possible does nothing, so
// that any part of a script is a script.
func (y *year) do(format string, args ...any) (c *call) {
	step := fmt.Sprintf(format, args...)
	y.played = append(y.played, step)
	y.tell("> %s", step)
	verb, tail, _ := strings.Cut(step, " ")
	switch {
	case verb == "orch", verb == "remote":
		c = y.command(y.asked(), step)
	case strings.HasSuffix(verb, ":"):
		c = y.command(y.named(strings.TrimSuffix(verb, ":")), tail)
	case verb == "join": // the next step follows at once
		name, volume, _ := strings.Cut(tail, " ")
		y.join(name, volume)
		return nil
	default:
		y.happen(verb, tail)
	}
	if strings.HasSuffix(step, "&") {
		y.wait(100 * time.Millisecond)
		return c
	}
	y.wait(2 * time.Second)
	y.checkKept()
	y.checkOutsideKept()
	y.checkGuarded()
	return c
}

// happen does a step that is no command.
func (y *year) happen(verb, args string) {
	subject, object, _ := strings.Cut(args, " ")
	switch verb {
	case "wait":
		y.wait(y.duration(subject))
	case "powercut":
		y.powerCut(y.duration(subject))
	case "await":
		y.expect(subject+" runs", func() bool { return y.runs(subject + ".0") })
	case "undo":
		y.undoDeletions()
	case "reach":
		y.compareReach()
	case "mend":
		y.mendLinks()
	case "compose", "config":
		name := map[string]string{"compose": "compose.yaml", "config": "conf"}[verb]
		dir := filepath.Join(y.mountPoint(), subject)
		y.must(os.MkdirAll(dir, 0o755))
		y.must(os.WriteFile(filepath.Join(dir, name), []byte(object), 0o600))
		for _, c := range y.calls { // a deploy that runs may read either version
			c.ships.Services = nil
			y.noteComposeFile(c, releaseIn(c.composeFile()))
		}
	case "interrupt":
		if len(y.calls) > 0 {
			y.calls[len(y.calls)-1].interrupt()
		}
	case "rename":
		y.rename(filepath.Join(y.mountPoint(), subject), filepath.Join(y.mountPoint(), object))
	default:
		if m := y.named(subject); m != nil && !m.gone {
			y.befall(m, verb, object)
		}
	}
}

// befall has something happen to a machine.
func (y *year) befall(m *machine, verb, object string) {
	switch verb {
	case "crash":
		m.crash()
	case "shutdown":
		m.shutDown()
	case "kill":
		m.kill()
	case "isolate":
		m.isolate()
	case "stall":
		y.stall(m, y.duration(object))
	case "boot":
		y.revive(m)
	case "cut":
		y.nodes.Net.Cut(m.Name, object)
		for _, end := range []*machine{m, y.named(object)} {
			end.cuts = append(end.cuts, span{time.Now(), never})
		}
	case "forecast":
		y.forecast(m)
	case "save":
		m.save()
	case "setback":
		if m.saved != nil {
			m.setBack(false)
			y.noteSetBack(m)
			y.outside.release(func(w *outsideWrite) bool { return w.on == m })
			y.revive(m)
		}
	case "prune":
		parts := m.partsOf(object)
		if len(parts) == 0 || m.Volumes.Prune(object) != nil {
			return
		}
		for _, dir := range parts {
			y.must(os.RemoveAll(dir))
		}
		y.noteHarm(y.dataNamed(object))
		y.outside.release(func(w *outsideWrite) bool { return w.on == m && w.volume == object })
	default:
		y.alter(m, verb, object)
	}
}

func (y *year) duration(text string) time.Duration {
	d, err := time.ParseDuration(text)
	y.must(err)
	return d
}

// revive brings a machine back if it is away, and gives the others some time to see it.
func (y *year) revive(m *machine) {
	if m.reachable() || m.gone {
		return
	}
	m.boot()
	y.until(time.Minute, y.allReady)
	m.absences[len(m.absences)-1].to = time.Now()
}

// mendLinks ends all cuts of single links.
func (y *year) mendLinks() {
	for _, m := range y.those((*machine).reachable) {
		m.link(true)
	}
	y.until(time.Minute, y.allReady)
	for _, m := range y.machines {
		endSpans(m.cuts)
	}
}

// stall cuts a machine off for so short a time that it is at most silent. It does nothing beside another fault, which it would mend.
func (y *year) stall(m *machine, d time.Duration) {
	if !m.reachable() || !y.calmSince(time.Now()) {
		return
	}
	m.cuts = append(m.cuts, span{time.Now(), time.Now().Add(d)})
	m.link(false)
	y.pass(d) // wait asks the nodes, which can take seconds during the fault
	m.link(true)
}

// rename moves the directory of a project on m1. Its data are the same under the new path.
func (y *year) rename(from, to string) {
	if os.Rename(from, to) != nil {
		return
	}
	root := y.machines[0].Root
	if err := os.Rename(root+from, root+to); !errors.Is(err, os.ErrNotExist) {
		y.must(err)
	}
	if d := y.data[from+"/data"]; d != nil {
		y.data[to+"/data"] = d
		d.lower(0)
		y.noteHarm(d)
	}
}

// finish ends all faults and commands, and waits until each check has come to a result.
func (y *year) finish() {
	y.tell("all faults end")
	for _, m := range y.machines {
		m.repairEngine()
		y.revive(m)
	}
	y.mendLinks()
	y.until(commandLimit, func() bool { return len(y.calls) == 0 })
	y.wait(news + copyEvery)
	y.until(5*time.Minute, func() bool { return len(y.owedAlerts) == 0 && !slices.ContainsFunc(y.allData(), y.inSuspense) })
	y.checkKept()
	y.checkOutsideKept()
	y.checkMoments()
	y.undoDeletions()
}

// wait lets time pass, and watches the cluster meanwhile.
func (y *year) wait(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		select {
		case <-time.After(min(time.Second, time.Until(end))):
		case <-y.exits: // a command is checked at the instant of its exit
		}
		y.pass(0)

		y.noteLeft()
		y.noteReplacements()
		y.reap()
		y.observe()
		y.checkStarts()
		if time.Since(y.watched) >= 5*time.Second {
			y.watch()
		}
	}
}

// until waits until ok is true, and reports whether that was before the limit.
func (y *year) until(limit time.Duration, ok func() bool) bool {
	for end := time.Now().Add(limit); !ok(); y.wait(time.Second) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

// noteLeft notes the machines whose agents have ended by themselves.
func (y *year) noteLeft() {
	for _, m := range y.those(func(m *machine) bool { return m.Agent != nil && m.Agent.Dead() }) {
		m.goAway()
		m.gone = true
	}
	y.nodes.ReapEnded()
}

// asked returns the first machine in reach that is ready, or nil.
func (y *year) asked() *machine {
	return first(y.those(func(m *machine) bool { return m.reachable() && m.Agent.Ready(y.t.Context()) == nil }))
}

// A view is what a node lists. It is empty if the node does not answer.
type view struct {
	jobs     []api.Job
	volumes  []api.VolumeCopy
	answered bool
}

func (y *year) viewOf(m *machine) view {
	if m == nil || m.Agent == nil {
		return view{}
	}
	agent := m.Agent
	jobs, jobsErr := agent.Jobs(y.t.Context())
	var volumes []api.VolumeCopy
	var err error
	y.nodes.Undisturbed(func() { volumes, err = agent.Volumes(y.t.Context()) })
	y.pass(0)
	if jobsErr != nil || err != nil {
		return view{}
	}
	return view{jobs, volumes, true}
}

// job returns the job of that name, or the zero Job.
func (v view) job(name string) api.Job {
	return first(where(v.jobs, func(j api.Job) bool { return j.Name == name }))
}

// entries returns all that is listed of a volume.
func (v view) entries(name string) []api.VolumeCopy {
	return where(v.volumes, func(e api.VolumeCopy) bool { return e.Name == name })
}

// home returns the name of the machine whose volume tasks use, or "".
func (v view) home(name string) string {
	return first(where(v.entries(name), func(e api.VolumeCopy) bool { return e.Used && !e.Copy })).NodeName
}

// copies returns the whole copies of a volume.
func (v view) copies(name string) []api.VolumeCopy {
	return where(v.entries(name), func(e api.VolumeCopy) bool { return e.Copy && e.Shows != nil })
}

// where returns those of all for which ok is true.
func where[T any](all []T, ok func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(one T) bool { return !ok(one) })
}

// A call is one run of a command.
type call struct {
	y       *year
	on      *machine
	remote  bool // the command runs on another computer, and connects to the machine
	line    string
	args    []string
	name    string // such as "run", "node drain" or "compose up"
	verb    string // the name, or what it means: see meanings
	began   time.Time
	ended   time.Time // never, while it runs
	before  view
	nodes   []api.Node // as they were listed before it
	beside  []*call    // the commands that ran at the same time
	file    release    // its Compose file
	ships   release    // of a deploy
	stakes  []*atStake // what it may delete
	effects []func()   // what the ledger has to note unless the command is refused

	archive  bytes.Buffer // what an export has written, or an import reads
	replaces *replacement // nil unless it may replace the data of a volume

	interrupt func()        // presses Ctrl-C
	done      chan struct{} // closed when code and out are final
	code      int
	out       transcript // nothing in it may switch a check off
	stderr    transcript
	refused   bool // it has ended, and claims to have changed nothing
}

// commandLimit is when the operator presses Ctrl-C.
const commandLimit = 5 * time.Minute

var (
	commandNames = commands.Names()
	waiting      = []string{"run", "deploy", "update", "rollback", "scale", "stop", "promote", "restart", "move", "rm", "leave", "node drain"}
)

// verbOf returns the name of the command with these arguments.
func verbOf(args []string) string {
	if two := strings.Join(args[:min(2, len(args))], " "); slices.Contains(commandNames, two) {
		return two
	}
	return args[0]
}

func (y *year) newCall(m *machine, line string) *call {
	line, remote := strings.CutPrefix(line, "remote ")
	r := csv.NewReader(strings.NewReader(strings.ReplaceAll(line, "$SRV", y.mountPoint())))
	r.Comma = ' '
	words, err := r.Read()
	y.must(err)
	c := &call{y: y, on: m, line: line, args: words[1:], name: verbOf(words[1:]), began: time.Now(), ended: never}
	c.remote = remote
	c.done = make(chan struct{})
	c.verb = cmp.Or(meanings[c.name], c.name)
	for i, word := range c.args {
		if d := y.data[word]; d != nil && c.args[0] == "volume" {
			c.args[i] = cmp.Or(d.volume, word)
		}
	}
	return c
}

// command runs a command line on a machine, and waits for it unless it ends with &.
func (y *year) command(m *machine, line string) *call {
	line, background := strings.CutSuffix(line, " &")
	c := y.newCall(m, line)
	if m == nil || m.Agent == nil {
		c.code = 7
		return c
	}
	y.watch()
	c.nodes, _ = m.Agent.Nodes(y.t.Context()) // a node that does not answer lists none
	c.before = y.viewOf(m)
	for _, other := range y.calls {
		other.beside = append(other.beside, c)
		c.beside = append(c.beside, other)
	}
	y.calls = append(y.calls, c)
	y.history = append(y.history, c)
	c.noteFile()
	y.noteFlags(c)
	y.noteComposeFile(c, c.file)
	y.noteTarget(c)
	y.noteIntent(c)
	y.noteStakes(c)
	y.intendReplacement(c)
	y.launch(c)
	if !background {
		y.until(2*commandLimit, func() bool { return !slices.Contains(y.calls, c) })
	}
	return c
}

// launch starts a command.
func (y *year) launch(c *call) {
	agent := c.on.Agent
	if y.dialers[agent] == nil {
		y.dialers[agent] = agent.ServeLocalAPI()
	}
	run := commands.Call{
		Args: slices.Clone(c.args), Stdin: strings.NewReader(c.input()), Stdout: &c.out, Stderr: io.MultiWriter(&c.out, &c.stderr),
		Dial:    y.dialers[agent],
		Environ: []string{"DOCKER_HOST=unix://" + filepath.Join(y.nodes.Dir, "no-docker")},
	}
	if c.remote {
		run.Dial = agent.ServeAPI()
	}
	switch {
	case c.name == "volume export":
		run.Stdout = &c.archive
	case c.name == "volume import":
		run.Stdin = &c.archive
	case slices.Contains(waiting, c.name) && !c.has("--timeout"):
		run.Args = slices.Insert(run.Args, len(strings.Fields(c.name)), "--timeout=40s")
	case c.name == "compose up", c.name == "compose start":
		run.Args = append(run.Args, "--wait-timeout=40")
	}

	ctx, cancel := context.WithTimeout(y.t.Context(), commandLimit)
	c.interrupt = cancel
	go func() {
		defer close(c.done)
		defer cancel()
		c.code = commands.Run(ctx, run)
		y.tell("exit %d: %s\n%s", c.code, c.line, &c.out)

		select {
		case y.exits <- struct{}{}:
		default: // a signal is already pending
		}
	}()
}

// reap judges the commands that have ended.
func (y *year) reap() {
	for _, c := range slices.Clone(y.calls) {
		select {
		case <-c.done:
			y.calls = where(y.calls, func(o *call) bool { return o != c })
			y.last = c
			c.ended = time.Now()
			c.refused = y.isRefusal(c)
			y.settleLayouts(c, y.viewOf(c.on))
			y.noteResult(c)
			y.noteUndos(c)
			y.noteRelease(c)
			y.noteMistake(c)
			y.noteExport(c)
			y.checkStarts()
			y.checkExit(c)
		default:
		}
	}
}

// input is what the command reads, such as the value of a secret.
func (c *call) input() string { return c.began.String() }

func (c *call) has(flag string) bool { return slices.Contains(c.args, flag) }

func (c *call) says(words string) bool { return strings.Contains(c.out.String(), words) }

// values returns the word after each use of a flag.
func (c *call) values(flag string) (all []string) {
	for i, word := range c.args[1:] {
		if c.args[i] == flag {
			all = append(all, word)
		}
	}
	return all
}

func (c *call) value(flag string) string { return first(c.values(flag)) }

// operand returns word i after the verb, without counting flags, or "". Flags with values have to follow the operands.
func (c *call) operand(i int) string {
	words := where(c.args[len(strings.Fields(c.name)):], func(w string) bool { return !strings.HasPrefix(w, "-") })
	return first(words[min(i, len(words)):])
}

// isRefusal reports whether c, which has just ended, claims to have changed nothing.
func (y *year) isRefusal(c *call) bool {
	switch {
	case c.has("--dry-run"), c.code == 2, c.code == 3:
		return true
	case c.code == 4: // it is also the code of a command whose write another one has overtaken
		overtaken := len(c.beside) > 0 || !y.calmSince(c.began)
		return !overtaken || !c.writesJobs() && c.verb != "node drain" && c.verb != "leave"
	case c.code == 1 && c.verb == "volume rm": // this refusal and the next have no exit code of their own
		return len(first(c.before.entries(c.operand(0))).Jobs) > 0 && c.on.Agent != nil
	case c.code == 1 && c.verb == "move":
		return c.nodeBefore(c.operand(1)).Status == api.NodeFailed
	}
	return false
}

// writesJobs reports whether c is a command that stores or removes jobs.
func (c *call) writesJobs() bool {
	return slices.Contains([]string{"run", "update", "rollback", "scale", "restart", "deploy", "promote", "stop", "rm"}, c.verb)
}

// composeFile returns the path of the file of a deploy.
func (c *call) composeFile() string {
	return first(where(c.args, func(w string) bool { return strings.HasSuffix(w, ".yaml") }))
}

// jobsIn returns the jobs that the command names.
func (c *call) jobsIn(v view) []api.Job {
	if c.isCompose() || c.verb == "deploy" && c.has("--file") {
		return c.composeJobsIn(v)
	}
	name, _, _ := strings.Cut(strings.ReplaceAll(c.operand(0), "=", "."), ".")
	project := c.value("-p")
	switch c.verb {
	case "run":
		name, project = c.value("--name"), ""
	case "update":
		project = ""
	case "deploy":
		project = cmp.Or(project, filepath.Base(filepath.Dir(c.composeFile())))
	}
	return where(v.jobs, func(j api.Job) bool { return j.Name == name || project != "" && j.Project() == project })
}

// names reports whether a job existed before c, and c names it.
func (c *call) names(job string) bool {
	return slices.ContainsFunc(c.jobsIn(c.before), func(j api.Job) bool { return j.Name == job })
}

// nodeBefore returns the node of that name as it was listed before c, or the zero Node.
func (c *call) nodeBefore(name string) api.Node {
	return first(where(c.nodes, func(n api.Node) bool { return n.Name == name }))
}

// callsBetween returns the commands that were not refused and began between two times. It includes those that still ran at the first
// time beside another command, since their effect may have come later.
func (y *year) callsBetween(from, to time.Time) []*call {
	return where(y.history, func(c *call) bool {
		later := !c.began.Before(from) || len(c.beside) > 0 && !c.ended.Before(from)
		return later && !c.began.After(to) && !c.refused
	})
}

// alerts returns what orch status lists, and whether a node could tell.
func (y *year) alerts() ([]api.Alert, bool) {
	m := y.asked()
	if m == nil {
		return nil, false
	}
	all, err := m.Agent.Alerts(y.t.Context())
	return all, err == nil
}

// homeOf returns the machine that is listed as the home of a volume, or nil.
func (y *year) homeOf(name string) *machine { return y.named(y.viewOf(y.asked()).home(name)) }

// copiesOf returns the machines that are listed with a whole copy of a volume.
func (y *year) copiesOf(name string) (on []*machine) {
	for _, e := range y.viewOf(y.asked()).copies(name) {
		on = append(on, y.named(e.NodeName))
	}
	return on
}
