package year

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// The tests in this file break off a failover after the copy has been promoted on the disk, and before the cluster knows of it.

// pastOn returns the snapshots of va that m can restore.
func (y *year) pastOn(m *machine) []time.Time {
	all, err := m.Agent.Volume(y.t.Context(), "va")
	y.must(err)
	return first(where(all, func(e api.VolumeCopy) bool { return e.NodeName == m.Name })).Past
}

// hasPast reports whether m can restore all these snapshots of va.
func (y *year) hasPast(m *machine, want []time.Time) bool {
	got := y.pastOn(m)
	return !slices.ContainsFunc(want, func(at time.Time) bool { return !slices.ContainsFunc(got, at.Equal) })
}

// isolateInFailover cuts off the primary m1, and then the node with the copy, as soon as that has put the files into its volume. It
// returns that node, and the snapshots that it had.
func (y *year) isolateInFailover() (*machine, []time.Time) {
	holder := y.runCopied(y.named("m1"))
	y.do("wait 30s")
	y.do("isolate m1")
	past := y.pastOn(holder)
	if len(past) < 3 {
		y.t.Fatalf("got the snapshots %v, want at least 3", past)
	}

	y.do("wait 45s")
	y.catch("the copy is promoted", time.Millisecond, func() bool { return len(y.filesOn(holder, "va")) > 0 })
	holder.isolate()
	return holder, past
}

func TestCopyFollowsAfterAbandonedFailover(t *testing.T) {
	for name, fault := range map[string]func(*machine){
		"second vote fails": func(*machine) {},
		"agent is killed":   (*machine).kill,
		"power fails":       (*machine).crash,
	} {
		t.Run(name, func(t *testing.T) {
			inYear(t, setup{machines: 3}, func(y *year) {
				holder, past := y.isolateInFailover()
				fault(holder)
				y.do("boot m1")
				y.wantOn("a", y.named("m1"))
				y.do("boot %s", holder)

				y.wantCopies("va", 1)
				if !y.hasPast(holder, past) {
					t.Errorf("got the snapshots %v, want also %v", y.pastOn(holder), past)
				}
				if got := y.events(api.EventVolumeSetAside); len(got) > 0 {
					t.Errorf("got %v, want nothing set aside", got)
				}
			})
		})
	}
}

func TestAbandonedFailoverKeepsSnapshotsWithoutPrimary(t *testing.T) {
	for name, script := range map[string]string{
		"second vote fails": "",
		"agent restarts":    "kill HOLDER\ncrash OTHER\nboot HOLDER\nboot OTHER",
	} {
		t.Run(name, func(t *testing.T) {
			inYear(t, setup{machines: 3}, func(y *year) {
				holder, past := y.isolateInFailover()
				other := first(y.those((*machine).reachable))
				y.play(strings.NewReplacer("HOLDER", holder.Name, "OTHER", other.Name).Replace(script))
				y.expect("the copy has its snapshots", func() bool { return y.hasPast(holder, past) })

				y.do("boot %s", holder)
				y.wantOn("a", holder)
			})
		})
	}
}

// The first node to take over is cut off before its record has left it, and the second one takes over too.
func TestCopyFollowsAfterLostFailover(t *testing.T) {
	inYear(t, setup{machines: 5}, func(y *year) {
		y.do("orch volume create va --node m1")
		y.do("orch run --name a -v va:/va --copies 2 %s a:1", soon)
		y.wantCopies("va", 2)
		y.do("isolate m1")
		holders := y.those(func(m *machine) bool { return m.reachable() && len(m.partsOf("va")) > 0 })
		past := map[*machine][]time.Time{holders[0]: y.pastOn(holders[0]), holders[1]: y.pastOn(holders[1])}

		y.do("wait 45s")
		claims := func(m *machine) bool { return m.Agent.State().View().PrimaryOf("va").Node == m.ID }
		y.catch("a record is stored", time.Millisecond, func() bool { return slices.ContainsFunc(holders, claims) })
		loser := first(where(holders, claims))
		loser.isolate()
		y.expect("a runs on the other copy", func() bool { return len(holders[0].running("a"))+len(holders[1].running("a")) > 0 })

		y.do("boot %s", loser)
		y.expect("the copy has its snapshots", func() bool { return len(past[loser]) > 0 && y.hasPast(loser, past[loser]) })
		if got := y.events(api.EventVolumeSetAside); len(got) > 0 {
			t.Errorf("got %v, want nothing set aside", got)
		}
	})
}

// The slow engine makes the promotion on m1 last until m1 is cut off.
func TestFailoverAbandonedAfterMove(t *testing.T) {
	inYear(t, setup{machines: 3, seed: 13}, func(y *year) {
		y.play(`
			m1: orch run --name c -v vc:/vc --copies 1 --copy-every 10s --failover-after 1m --constraint node.hostname!=m2 c:1
			m1: orch move c.0 m3
			wait 40s`)
		y.named("m1").SetEngineFaults(peertest.EngineFaults{Delay: 700 * time.Millisecond})
		y.play(`
			isolate m3
			wait 60s
			isolate m1
			boot m3
			wait 15s`)
		y.named("m1").RepairEngine()
		y.do("boot m1")
		y.wantOn("c", y.named("m3"))
		y.wantCopies("vc", 1)
	})
}
