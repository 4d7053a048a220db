package soak

import (
	"errors"
	"fmt"
	"os/exec"
	"strings"

	"github.com/exitae337/orchestergo/scenarios/lab"
)

// foreigners are processes that do not belong to the cluster. It must leave them alone.
type foreigners struct {
	all   map[string]*exec.Cmd // by description
	ended chan string
}

// startForeigners starts a plain process, and one with the environment of a task of another
// cluster.
func startForeigners(like lab.Proc) (*foreigners, error) {
	f := &foreigners{all: map[string]*exec.Cmd{}, ended: make(chan string, 2)}
	for what, env := range map[string][]string{"a process of its own": {}, "a task of another cluster": remarked(like.Env)} {
		cmd := exec.Command("sleep", "1000000")
		cmd.Env = env
		if err := cmd.Start(); err != nil {
			return nil, errors.Join(fmt.Errorf("start %s: %w", what, err), f.end())
		}
		f.all[what] = cmd
		go func() {
			f.ended <- fmt.Sprintf("%s ended: %v", what, cmd.Wait())
		}()
	}
	return f, nil
}

// remarked returns the environment of a task with the name of another cluster.
func remarked(env []string) []string {
	out := make([]string, len(env))
	for i, v := range env {
		name, _, _ := strings.Cut(v, "=")
		switch name {
		case "ORCH_CLUSTER":
			v += "-foreign"
		case "ORCH_DIR":
			v = name + "=/elsewhere/task" // outside the lab, so that it is not counted as an instance
		}
		out[i] = v
	}
	return out
}

// end ends the processes. It returns an error if one had ended before.
func (f *foreigners) end() error {
	var err error
	select {
	case how := <-f.ended:
		err = errors.New("a process that is not of the cluster was touched: " + how)
		f.ended <- how
	default:
	}
	for _, cmd := range f.all {
		_ = cmd.Process.Kill() // it may have ended
	}
	for range f.all {
		<-f.ended
	}
	return err
}
