package compose

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A side is one of the two systems that are compared: Docker Compose on one machine, or orch on several.
type side struct {
	program  string    // "docker" or "orch"
	machines []Machine // the first has the host paths
	client   Machine   // where the user works
}

func (s side) isOrch() bool { return s.program == "orch" }

// mountedDir returns the directory that the project's bind mounts refer to.
func (s side) mountedDir(p project) string {
	if s.isOrch() && p.nodeDir {
		return p.dirOnNode()
	}
	return p.dir()
}

// writeFiles writes files to the project's directory, and to its node directory.
func (s side) writeFiles(p project, files map[string]string) error {
	return errors.Join(s.client.writeFiles(p.dir(), files), s.machines[0].writeFiles(s.mountedDir(p), files))
}

// command runs docker or orch with these arguments.
func (s side) command(ctx context.Context, dir, args string) (result, error) {
	return s.client.run(ctx, dir, s.program+" "+args)
}

// perform makes the edits of a step and runs its command. It returns when a detached one-off command has exited too.
func (s side) perform(ctx context.Context, st step) (result, error) {
	p := st.project
	err := errors.Join(s.writeFiles(p, st.files), s.writeFiles(p, map[string]string{"compose.yaml": p.yaml()}))
	if err != nil {
		return result{}, err
	}

	dir := p.dir()
	if st.kind == downByName {
		dir = "/"
	}
	r, err := s.command(ctx, dir, st.args)
	if err != nil || st.kind != runDetached || !r.succeeded() {
		return r, err
	}

	name := st.oneOffName()
	followUps := []string{"wait " + name, "logs " + name}
	if s.isOrch() {
		followUps = []string{"wait --for complete " + name, "logs --raw --tail all " + name + ".0"}
	}
	for _, args := range followUps {
		next, err := s.command(ctx, dir, args)
		r = result{code: next.code, output: r.output + next.output, took: r.took + next.took}
		if err != nil || !r.succeeded() {
			return r, err
		}
	}
	return r, nil
}

// moveTarget returns one of the nodes on which the task of a move step does not run.
func (s side) moveTarget(st step, now observation) string {
	current := now.running()[st.task].machine.Name
	others := slices.DeleteFunc(slices.Clone(s.machines), func(m Machine) bool { return m.Name == current })
	return others[st.number%len(others)].Name
}

// moveArgs returns the arguments of orch for a move step. Task numbers count from 1 in Compose, and from 0 in orch.
func moveArgs(st step, node string) string {
	return fmt.Sprintf("move %s-%s.%d %s", st.project.name, st.task.service, st.task.number-1, node)
}

// cleanUp removes what a project has left, so that later seeds do not pay for it in their drains. Its commands may fail, since a seed
// can end in any state.
func (s side) cleanUp(ctx context.Context, p project) error {
	if _, err := s.command(ctx, "/", "compose -p "+p.name+" down -v --remove-orphans"); err != nil {
		return err
	}

	volumes, err := s.volumes(ctx)
	names := slices.DeleteFunc(volumes, func(name string) bool { return !p.mayOwn(name) })
	if err != nil || len(names) == 0 {
		return err
	}
	_, err = s.command(ctx, "/", "volume rm "+strings.Join(names, " "))
	return err
}
