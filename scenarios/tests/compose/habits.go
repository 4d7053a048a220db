package compose

import (
	"fmt"
	"slices"
)

// habitsSeed stands for the fixed steps of [habitSteps], instead of random ones.
const habitsSeed = 0

// habitSteps returns the commands with which users expect new files, new containers or new anonymous volumes.
func habitSteps() []step {
	const password, settings = "./password", "./settings"
	web := service{name: "web", image: plainImage, replicas: 2, release: 1, mounts: []mount{
		{kind: readOnlyBind, source: siteDir, target: "/w/site", readOnly: true},
		{kind: readOnlyBind, source: configOf("web"), target: "/w/app.conf", readOnly: true},
		{kind: secret, source: password, target: "/w/password"},
		{kind: config, source: settings, target: "/w/settings"},
	}}
	db := service{name: "db", image: stateImage, replicas: 1, release: 1, mounts: []mount{
		{kind: named, source: "data", target: dataPath},
		{kind: anonymous, target: cachePath},
	}}
	g := &generator{project: project{name: "habits", services: []service{db, web}}, running: map[string]bool{}}

	add := func(kind stepKind, args string, edited ...string) {
		files := map[string]string{}
		for _, name := range edited {
			files[name] = fmt.Sprintf("edited in step %d\n", g.nextNumber())
		}
		g.add(step{kind: kind, args: "compose " + args, files: files})
	}
	all := []string{siteDir + "/log", configOf("web"), password, settings}

	add(up, "up -d", all...)
	add(restart, "restart", all...)
	add(restart, "restart")
	add(recreate, "up -d --force-recreate")
	add(recreate, "up -d --force-recreate") // a fault may show only every second time
	add(stop, "stop")
	add(start, "start", all...)
	add(stop, "stop")
	add(recreate, "up -d --force-recreate")
	add(renewVolumes, "up -d --renew-anon-volumes db")
	add(removeVolumes, "rm -sfv db")
	add(upAfterRemoval, "up -d")
	g.down(downVolumes, true, true)
	return g.steps
}

// startsAfresh reports whether the user has asked for new containers or new anonymous volumes.
func (s step) startsAfresh() bool {
	return slices.Contains([]stepKind{recreate, renewVolumes, upAfterRemoval}, s.kind)
}

// containerDifferences returns the tasks that have a new container on only one side, after a command whose purpose depends on that.
func (c comparison) containerDifferences() (differences []difference) {
	if c.step.kind != restart && !c.step.startsAfresh() {
		return nil
	}

	for _, task := range c.docker.runningTasks() {
		inDocker, inOrch := c.docker.running()[task].ID, c.orch.running()[task].ID
		if isNew := !c.containers[inOrch]; isNew != !c.containers[inDocker] {
			kind := oldContainer
			if isNew {
				kind = newContainer
			}
			differences = append(differences, difference{kind: kind, fact: fact{viewer: task, line: inOrch}})
		}
	}
	return differences
}

// getsEditedFiles reports whether the step restarts a task after the user has edited one of its files.
func (c comparison) getsEditedFiles(task taskID) bool {
	isEdited := func(m mount) bool { return c.step.files[m.source] != "" || c.step.files[m.source+"/log"] != "" }
	return c.step.kind == restart && slices.ContainsFunc(c.step.project.service(task.service).mounts, isEdited)
}
