package nodes_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// deathTime is longer than nodes with the profile lan need to take a silent member for dead.
const deathTime = 10 * time.Second

// newNATLab makes an empty lab on an internet, whose homes have that uplink. The test fails if a server sends to a private address.
func newNATLab(t testing.TB, uplink lab.Uplink, cfg lab.Config) (context.Context, *lab.Lab) {
	t.Helper()
	rig.NeedNetwork(t)
	cfg.Profile = "lan"
	_, l := rig.NewLab(t, cfg)
	t.Cleanup(func() { rig.NothingToPrivate(t, l.Internet()) })
	ctx := rig.Deadline(t, 3*rig.Patience)
	setUplinks(ctx, t, l, uplink)
	return ctx, l
}

func setUplinks(ctx context.Context, t testing.TB, l *lab.Lab, uplink lab.Uplink) {
	t.Helper()
	must(t, l.Home(lab.Home1).SetUplink(ctx, uplink))
	must(t, l.Home(lab.Home2).SetUplink(ctx, uplink))
}

// greeter runs a job with one task on n, which has written a line, and returns its name.
func greeter(ctx context.Context, t testing.TB, l *lab.Lab, n *lab.Node) string {
	t.Helper()
	job := rig.Sleeper("on-"+n.Name, 1)
	job.Command, job.Constraints = []string{"sh", "-c", "echo hello; exec sleep 100000"}, []string{"node.hostname==" + n.Name}
	rig.Place(ctx, t, l, l.Alive()[0], job, rig.Patience)
	return job.Name
}

// reaches returns an error unless from gets the log of a job of greeter, and runs a command in its task.
func reaches(ctx context.Context, l *lab.Lab, from *lab.Node, job string) error {
	for _, args := range [][]string{{"logs", "-n", "1", job + ".0"}, {"exec", job, "echo", "hello"}} {
		out, err := l.Orch(ctx, slices.Insert(args, 1, "--api", from.APIAddr())...)
		if err != nil {
			return err
		}
		if out.Code != 0 || out.Stdout != "hello\n" {
			return fmt.Errorf("orch %s at %s: got %+v, want hello", args[0], from.Name, out)
		}
	}
	return nil
}

// awaitTraffic waits until from reaches a job of greeter.
func awaitTraffic(ctx context.Context, t testing.TB, l *lab.Lab, from *lab.Node, job string) {
	t.Helper()
	rig.Eventually(ctx, t, from.Name+" reaches "+job, rig.Patience, func(ctx context.Context) error { return reaches(ctx, l, from, job) })
}

// relayOf waits until from is connected to a node through a living relay, and returns that.
func relayOf(ctx context.Context, t testing.TB, l *lab.Lab, from, to *lab.Node) (relay *lab.Node) {
	t.Helper()
	rig.Eventually(ctx, t, from.Name+" has a relay to "+to.Name, rig.Patience, func(ctx context.Context) error {
		seen, err := from.Service().Node(ctx, string(to.ID()))
		if err != nil {
			return err
		}
		for _, relay = range l.Alive() {
			if seen.Reachable && relay.Name == seen.Via {
				return nil
			}
		}
		return fmt.Errorf("it is connected: %t, via %q", seen.Reachable, seen.Via)
	})
	return relay
}

// direct returns an error unless from is connected to a node without a relay.
func direct(ctx context.Context, from, to *lab.Node) error {
	seen, err := from.Service().Node(ctx, string(to.ID()))
	if err == nil && (!seen.Reachable || seen.Via != "") {
		err = fmt.Errorf("it is connected: %t, via %q", seen.Reachable, seen.Via)
	}
	return err
}

// awaitFailed waits until all other living nodes take n for dead.
func awaitFailed(ctx context.Context, t testing.TB, l *lab.Lab, n *lab.Node) {
	t.Helper()
	rig.Eventually(ctx, t, "all know that "+n.Name+" has failed", rig.Patience, func(ctx context.Context) error {
		for _, asked := range l.Alive() {
			if asked == n {
				continue
			}
			if seen, err := asked.Service().Node(ctx, string(n.ID())); err != nil || seen.Status != api.NodeFailed {
				return fmt.Errorf("%s says that it is %s: %v", asked.Name, seen.Status, err)
			}
		}
		return nil
	})
}

// falseDeaths returns an error if a node has taken another for dead since that time. Lost nodes are neither asked nor counted.
func falseDeaths(ctx context.Context, l *lab.Lab, since time.Time, lost ...*lab.Node) error {
	var deaths []string
	for _, asked := range l.Alive() {
		if slices.Contains(lost, asked) {
			continue
		}
		err := asked.Service().Events(ctx, api.EventFilter{Since: since, Types: []api.EventType{api.EventNodeFailed}}, func(e api.Event) error {
			if !slices.Contains(lost, l.NodeByID(e.Node)) {
				deaths = append(deaths, fmt.Sprintf("%s at %s: %s", asked.Name, e.Seen.Format(time.StampMilli), e.Message))
			}
			return nil
		})
		if err != nil {
			return fmt.Errorf("the events of %s: %w", asked.Name, err)
		}
	}
	if len(deaths) > 0 {
		return fmt.Errorf("living nodes were taken for dead:\n%s", strings.Join(deaths, "\n"))
	}
	return nil
}

// nobodyDies ends the test if there is a false death since that time, or during the next deathTime.
func nobodyDies(ctx context.Context, t testing.TB, l *lab.Lab, since time.Time, lost ...*lab.Node) {
	t.Helper()
	must(t, lab.Pause(ctx, deathTime))
	must(t, falseDeaths(ctx, l, since, lost...))
}

// silence drops all packets from and to n.
func silence(ctx context.Context, t testing.TB, l *lab.Lab, n *lab.Node) {
	t.Helper()
	must(t, l.Cut(ctx, &lab.Cut{From: []*lab.Node{n}, To: rig.Others(l, n), BothWays: true, Loss: lab.Silence}))
}

// addStopped adds a node without an agent.
func addStopped(ctx context.Context, t testing.TB, l *lab.Lab) *lab.Node {
	t.Helper()
	n, err := l.AddStopped(ctx)
	must(t, err)
	return n
}

// failsToJoin has n join through a member, which must fail, and returns the error that it prints.
func failsToJoin(ctx context.Context, t testing.TB, l *lab.Lab, n, member *lab.Node) string {
	t.Helper()
	token, err := l.TokenFile(ctx)
	must(t, err)
	must(t, n.Run(ctx, "join", member.GossipAddr(), "--token-file", token))
	limited, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	code, err := n.Wait(limited)
	must(t, err)
	_, message, _ := strings.Cut("\n"+testkit.Read(t, n.LogFile()), "\nerror: ")
	t.Logf("the join of %s: %s", n.Name, message)
	if code == 0 {
		t.Errorf("the join of %s has the exit code 0, want a failure", n.Name)
	}
	return message
}

// joinThrough has n join through a member, and waits until all living nodes see each other.
func joinThrough(ctx context.Context, t testing.TB, l *lab.Lab, n, member *lab.Node) {
	t.Helper()
	token, err := l.TokenFile(ctx)
	must(t, err)
	must(t, n.Join(ctx, member, token))
	must(t, l.AwaitReady(ctx))
}
