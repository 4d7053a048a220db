package rig

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// An OnCall is somebody who reads the alerts of one node, and does what they say.
type OnCall struct {
	T   *testing.T
	Ctx context.Context
	Lab *lab.Lab
	At  *lab.Node
}

// Sees waits for an alert whose id begins with id, and checks that its message has the words.
func (o OnCall) Sees(id string, words ...string) (found api.Alert) {
	o.T.Helper()
	Eventually(o.Ctx, o.T, o.At.Name+" has the alert "+id, 3*time.Minute, func(ctx context.Context) error {
		all, err := o.At.Service().Alerts(ctx)
		i := slices.IndexFunc(all, func(a api.Alert) bool {
			lacks := func(word string) bool { return !strings.Contains(a.Message, word) }
			return strings.HasPrefix(a.ID, id) && !slices.ContainsFunc(words, lacks)
		})
		if i < 0 {
			return fmt.Errorf("it has %+v (%v), and none with %q", all, err, words)
		}
		found = all[i]
		return nil
	})
	o.T.Logf("%s: %s", id, found.Message)
	return found
}

// Follows types the command of an alert, which has to succeed, and checks that its output has the words.
func (o OnCall) Follows(a api.Alert, words ...string) {
	o.T.Helper()
	command, ok := strings.CutPrefix(a.Command, "orch ")
	if !ok {
		o.T.Fatalf("the command of %s is %q", a.ID, a.Command)
	}
	out := o.Types(0, strings.Fields(command)...)
	Says(o.T, a.Command, out.Stdout+out.Stderr, words...)
}

func (o OnCall) Types(code int, args ...string) lab.Output {
	o.T.Helper()
	return Typist(o.Ctx, o.T, o.Lab, o.At)(code, args...)
}

// SeesNone waits until no live node has an alert about the subject, such as "job web".
func (o OnCall) SeesNone(about string) {
	o.T.Helper()
	o.SeesNo("alert about "+about, o.Lab.Alive(), func(a api.Alert) bool { return a.About == about })
}

func (o OnCall) SeesNo(what string, on []*lab.Node, matches func(api.Alert) bool) {
	o.T.Helper()
	Eventually(o.Ctx, o.T, "there is no "+what, Patience, func(ctx context.Context) error {
		for _, n := range on {
			all, err := n.Service().Alerts(ctx)
			if i := slices.IndexFunc(all, matches); i >= 0 {
				err = fmt.Errorf("%s has %+v", n.Name, all[i])
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// An onlooker asks one node for its alerts, and types commands there.
type Onlooker struct {
	T     *testing.T
	Get   func(context.Context) ([]byte, error) // the body of GET /v1/alerts
	Shell func(ctx context.Context, line string) *exec.Cmd
}

// Awaits waits until the node has just alerts of these kinds, and returns them.
func (o Onlooker) Awaits(ctx context.Context, kinds ...api.AlertKind) (all []api.Alert) {
	o.T.Helper()
	Eventually(ctx, o.T, fmt.Sprint("the alerts are ", kinds), Patience, func(ctx context.Context) error {
		body, err := o.Get(ctx)
		if err != nil {
			return err
		}
		all = nil
		err = json.Unmarshal(body, &all)
		if err != nil || !slices.EqualFunc(all, kinds, func(a api.Alert, k api.AlertKind) bool { return a.Kind == k }) {
			return fmt.Errorf("got %s", body)
		}
		return nil
	})
	return all
}

// Follows waits until the node has one alert, which has to be of that kind and say the words. It types the alert's command, and returns
// what that prints.
func (o Onlooker) Follows(ctx context.Context, kind api.AlertKind, code int, words ...string) string {
	o.T.Helper()
	a := o.Awaits(ctx, kind)[0]
	Says(o.T, "the alert", a.Message, words...)
	cmd := o.Shell(ctx, a.Command)
	out, err := cmd.CombinedOutput()
	o.T.Logf("%s: %s\n$ %s\n%s", a.ID, a.Message, a.Command, out)
	if cmd.ProcessState.ExitCode() != code {
		o.T.Errorf("%s: %v, want exit code %d", a.Command, err, code)
	}
	return string(out)
}
