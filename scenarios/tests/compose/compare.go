package compose

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

type differenceKind int

const (
	missingLine differenceKind = iota
	extraLine
	missingVolume
	extraVolume
	newContainer
	oldContainer
	onlyOrchFails
	onlyDockerFails
)

// A difference is something that orch's side lacks or has in addition, compared with Docker's.
type difference struct {
	kind   differenceKind
	fact   fact   // of a line; for a container, its task and its ID
	volume string // the name of a volume
}

// A comparison holds both sides after one step.
type comparison struct {
	*history
	step         step
	docker, orch observation
}

// problems returns a sentence for each difference that is not allowed, and updates the history.
func (c comparison) problems() []string {
	c.learn(c.step, c.docker)
	defer c.advance(c.step, c.docker, c.orch)

	if problem := c.divergence(); problem != "" {
		return []string{problem}
	}

	status := c.statusDifferences()
	problems := c.judge("", status)
	problems = append(problems, c.judge("", c.volumeDifferences())...)
	problems = append(problems, c.judge("", c.containerDifferences())...)
	problems = append(problems, c.judge("", c.lineDifferences(c.docker.seen, c.orch.seen))...)
	if len(status) == 0 {
		problems = append(problems, c.judge("in the result of cp, ", c.lineDifferences(c.docker.copied, c.orch.copied))...)
	}
	return problems
}

// divergence returns why neither files nor later steps can be compared, or "".
func (c comparison) divergence() string {
	if c.orch.result.code == timedOut || c.docker.result.code == timedOut {
		return fmt.Sprintf("the command has not returned within %d s", commandSeconds)
	}
	if got, want := c.orch.runningTasks(), c.docker.runningTasks(); !slices.Equal(got, want) {
		return fmt.Sprintf("orch runs %v, Docker runs %v", got, want)
	}
	return ""
}

// hasCaughtUp reports whether orch runs the same tasks as Docker, and has no volume left to delete. Other nodes delete their volumes a
// moment after the command has returned.
func (c comparison) hasCaughtUp(orch observation) bool {
	c.orch = orch
	isPending := func(d difference) bool { return d.kind == extraVolume && !c.settled[d] && !c.allows(d) }
	isDeleting := c.step.deletesVolumes() && slices.ContainsFunc(c.volumeDifferences(), isPending)
	return !isDeleting && slices.Equal(orch.runningTasks(), c.docker.runningTasks())
}

func (c comparison) statusDifferences() []difference {
	switch {
	case c.step.kind == move || c.step.kind == drain || c.orch.result.succeeded() == c.docker.result.succeeded():
		return nil
	case c.docker.result.succeeded():
		return []difference{{kind: onlyOrchFails}}
	}
	return []difference{{kind: onlyDockerFails}}
}

// volumeDifferences compares the named volumes. Anonymous volumes have different names on the two sides, so they are only compared once
// Docker has deleted all of its own.
func (c comparison) volumeDifferences() []difference {
	var differences []difference
	for name := range c.declared {
		inDocker, inOrch := slices.Contains(c.docker.volumes, name), slices.Contains(c.orch.volumes, name)
		if inDocker && !inOrch {
			differences = append(differences, difference{kind: missingVolume, volume: name})
		}
		if inOrch && !inDocker {
			differences = append(differences, difference{kind: extraVolume, volume: name})
		}
	}

	dockerHasAnonymous := slices.ContainsFunc(c.docker.volumes, func(name string) bool { return c.anonymous[name] })
	if dockerHasAnonymous || !deletedEverything(c.step, c.docker) {
		return differences
	}
	for _, name := range c.orch.volumes {
		if c.step.project.mayOwn(name) && !c.declared[name] {
			differences = append(differences, difference{kind: extraVolume, volume: name})
		}
	}
	return differences
}

func (c comparison) lineDifferences(want, got facts) []difference {
	var differences []difference
	for f := range want {
		if !got[f] {
			differences = append(differences, difference{kind: missingLine, fact: f})
		}
	}
	for f := range got {
		if !want[f] {
			differences = append(differences, difference{kind: extraLine, fact: f})
		}
	}
	return differences
}

// judge returns the differences that are new and not allowed, as sorted sentences with a prefix. The lines of one file share a sentence.
func (c comparison) judge(prefix string, differences []difference) []string {
	items := map[string][]string{}
	for _, d := range differences {
		if c.settled[d] {
			continue
		}

		// A lost line stays lost. What orch has in addition is judged again after each step, since a down -v must delete it.
		allowed := c.allows(d)
		isStatus := d.kind == onlyOrchFails || d.kind == onlyDockerFails
		c.settled[d] = d.kind == missingLine || !allowed && !isStatus
		if !allowed {
			subject, item := c.describe(d)
			items[subject] = append(items[subject], item)
		}
	}

	var sentences []string
	for _, subject := range slices.Sorted(maps.Keys(items)) {
		slices.Sort(items[subject])
		sentences = append(sentences, prefix+subject+": "+strings.Join(items[subject], ", "))
	}
	return sentences
}

func (c comparison) describe(d difference) (subject, item string) {
	line, _ := strings.CutSuffix(d.fact.line, " "+strings.TrimSuffix(d.fact.file, "/log"))
	switch d.kind {
	case missingLine:
		return fmt.Sprintf("only with Docker, %s sees in %s", d.fact.viewer, d.fact.file), line
	case extraLine:
		return fmt.Sprintf("only with orch, %s sees in %s", d.fact.viewer, d.fact.file), line
	case newContainer:
		return "only with orch, there is a new container for", d.fact.viewer.String()
	case oldContainer:
		return "only with Docker, there is a new container for", d.fact.viewer.String()
	case missingVolume:
		return "only Docker has the volume", d.volume
	case extraVolume:
		return "only orch has the volume", d.volume
	}
	return "the exit codes differ", fmt.Sprintf("got %d from orch, want %d", c.orch.result.code, c.docker.result.code)
}

// moveProblems checks the outcome of a move to a node: the task runs there, or the move was refused for a reason and changed nothing.
func moveProblems(st step, node string, before, after observation) []string {
	if after.result.succeeded() {
		if got := after.running()[st.task].machine.Name; got != node {
			return []string{fmt.Sprintf("the move succeeded, but %s runs on %q", st.task, got)}
		}
		return nil
	}

	// A move that a constraint forbids stays pending, as the help of orch move says.
	var problems []string
	if after.result.code == exitWaiting && !st.project.needsConstraint(st.project.service(st.task.service)) {
		problems = append(problems, "the move was neither finished nor refused")
	}
	if !st.project.mayRefuseMove(st.project.service(st.task.service)) {
		problems = append(problems, "the move failed, although the task has volumes and no host path")
	}
	if !maps.EqualFunc(before.running(), after.running(), func(a, b instance) bool { return a.ID == b.ID }) {
		problems = append(problems, "the move failed, but containers were replaced")
	}
	return problems
}
