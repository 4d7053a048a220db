package compose

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A report is the transcript of a seed: the Compose file and its changes, the commands, and the problems.
type report struct {
	text         strings.Builder
	firstProblem string
	lastFile     string // the Compose file of the previous step
}

// add appends a step, in which orch has run with args.
func (r *report) add(c comparison, args string, problems []string) {
	file := c.step.project.yaml()
	for line := range strings.Lines(file) {
		if !strings.Contains(r.lastFile, line) {
			r.text.WriteString("compose.yaml | " + line)
		}
	}
	r.lastFile = file
	for _, name := range slices.Sorted(maps.Keys(c.step.files)) {
		fmt.Fprintf(&r.text, "%s | %s", name, c.step.files[name])
	}

	var places []string
	running := c.orch.running()
	for _, task := range c.orch.runningTasks() {
		places = append(places, fmt.Sprintf("%s on %s", task, running[task].machine.Name))
	}
	outcome := fmt.Sprintf("exit code %d after %.1f s", c.orch.result.code, c.orch.result.took.Seconds())
	fmt.Fprintf(&r.text, "step %d: orch %s  [%s] %s\n", c.step.number, args, outcome, strings.Join(places, ", "))

	// A drain often leaves tasks behind, and its output is mostly about other seeds.
	if len(problems) > 0 || !c.orch.result.succeeded() && c.step.kind != drain {
		r.addOutput("orch", c.orch.result)
	}
	if !c.docker.result.succeeded() {
		r.addOutput("docker", c.docker.result)
	}
	for _, problem := range problems {
		fmt.Fprintf(&r.text, "    DIFFERENCE: %s\n", problem)
	}

	if r.firstProblem == "" && len(problems) > 0 {
		r.firstProblem = fmt.Sprintf("step %d (%s): %s", c.step.number, c.step.kind, problems[0])
	}
}

// addOutput appends the messages of a command, without the files that a one-off command has printed.
func (r *report) addOutput(program string, from result) {
	for line := range strings.Lines(from.output) {
		if !strings.HasPrefix(line, "/") {
			fmt.Fprintf(&r.text, "    %s> %s\n", program, strings.TrimSpace(line))
		}
	}
}
