package world_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// membersAfterDeath returns the world of a node 30 s after a death. Each letter describes another member:
//
//	a  has answered since the death     d  is dead
//	g  is alive only in gossip          h  is dead, and its host shows that
//	s  has answered, but is silent now  w  is dead and written off
//	r  has answered, after a partition  x  was removed
//	v  is dead, and had vanished before
func membersAfterDeath(others string) *world.World {
	death := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	w := &world.World{Self: "self", Now: death.Add(30 * time.Second)}
	w.Nodes = map[api.NodeID]*world.Node{"self": {ID: "self", Member: true, Alive: true}}

	for i, letter := range others {
		node := &world.Node{ID: api.NodeID(strconv.Itoa(i)), Member: letter != 'x', AnsweredAt: death.Add(-time.Second)}
		switch letter {
		case 'a', 's', 'r':
			node.Alive = true
			node.AnsweredAt = death.Add(time.Second)
		case 'g':
			node.Alive = true
		default:
			node.AbsentSince = death
		}

		node.Halted = letter == 'h'
		node.Contact.WrittenOff = letter == 'w'
		node.Contact.Vanished = letter == 'v'
		if letter == 's' {
			node.SilentSince = w.Now
		}
		if letter == 'r' {
			node.Contact.MissedAt = w.Now.Add(-time.Second)
		}
		w.Nodes[node.ID] = node
	}
	return w
}

func TestMinority(t *testing.T) {
	for _, test := range []struct {
		name, others        string
		minority, writesOff bool
	}{
		{name: "one of five is dead", others: "aaad", writesOff: true},
		{name: "three of five have answered", others: "aagd", writesOff: true},
		{name: "the first death of a partition", others: "gggd", minority: true},
		{name: "one of five is cut off", others: "dddd", minority: true},
		{name: "two of five are cut off", others: "addd", minority: true},
		{name: "an even split", others: "add", writesOff: true},
		{name: "one of two", others: "d", writesOff: true},
		{name: "the others have fallen silent", others: "ssd", minority: true},
		{name: "four of five are halted", others: "hhhh"},
		{name: "one is halted, and one has vanished", others: "hd"},
		{name: "one is halted, and two have vanished", others: "hdd", minority: true},
		{name: "the last of four deaths in turn", others: "wwwd", writesOff: true},
		{name: "cut off after an earlier death", others: "wddd", minority: true},
		{name: "the last of four deaths before their verdicts", others: "vvvd", writesOff: true},
		{name: "cut off between a silence and its verdict", others: "gggv", minority: true},
		{name: "two die together after two in turn", others: "vvdd", minority: true},
		{name: "the lost members were removed", others: "xxxd", writesOff: true},
		{name: "some are back after a partition", others: "rrrd", minority: true},
		{name: "all are back after a partition", others: "rrrr"},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := membersAfterDeath(test.others)
			w.Minority = w.FindMinority(time.Time{})
			if got := w.Minority != nil; got != test.minority {
				t.Errorf("got minority %v, want %v", got, test.minority)
			}

			w.NoteAnswers()
			if got := w.Nodes[api.NodeID(strconv.Itoa(len(test.others)-1))].Contact.WrittenOff; got != test.writesOff {
				t.Errorf("the last member: got written off %v, want %v", got, test.writesOff)
			}
		})
	}
}

func TestVanished(t *testing.T) {
	for _, test := range []struct {
		name, others string
		witnesses    int
		want         bool
	}{
		{name: "one of five", others: "saaa", witnesses: 3, want: true},
		{name: "two of five at once", others: "ssaa", witnesses: 2, want: true},
		{name: "three of five at once", others: "sssa", witnesses: 1},
		{name: "the third of five in turn", others: "svva", witnesses: 1, want: true},
		{name: "after two were killed", others: "shha", witnesses: 1, want: true},
		{name: "the only witness has stopped since", others: "sssh", witnesses: 1},
		{name: "another member reaches it", others: "saaa"},
		{name: "nobody is left to confirm", others: "s"},
	} {
		w := membersAfterDeath(test.others)
		w.Nodes["0"].Witnesses = test.witnesses
		w.NoteAnswers()
		if got := w.Nodes["0"].Contact.Vanished; got != test.want {
			t.Errorf("%s: got vanished %v, want %v", test.name, got, test.want)
		}
	}
}

func TestMinorityPlacesOnlyItsOwnNewJobs(t *testing.T) {
	for _, test := range []struct {
		name, writer string
		age          time.Duration
		wantPlaced   bool
	}{
		{name: "written here during the partition", writer: "self.boot", age: time.Second, wantPlaced: true},
		{name: "written on this side during the partition", writer: "0.boot", age: time.Second, wantPlaced: true},
		{name: "written on this side by a member that answers late", writer: "4.boot", age: time.Second, wantPlaced: true},
		{name: "written by a member that has just returned", writer: "5.boot", age: time.Second},
		{name: "written here before the partition", writer: "self.boot", age: time.Minute},
		{name: "written on the other side", writer: "1.boot", age: time.Second},
		{name: "written automatically on the other side", writer: "-1.boot", age: time.Second},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := membersAfterDeath("adddgg")
			w.Nodes["5"].AliveChangedAt = w.Now
			w.Index = index.New(w.Self, w.Now, nil, testkit.Quiet())
			w.AssignmentOf = w.Index.Slot
			w.PinRecord = w.Index.Pin
			w.Minority = w.FindMinority(time.Time{})

			job := nodetest.Job("report", 1)
			job.Spec.Type = api.BatchJob
			job.Stamp.Writer = test.writer
			job.UpdatedAt = w.Now.Add(-test.age)

			why := w.WhyNoTakeover(job, job.Slot(0))
			if got := why == nil; got != test.wantPlaced {
				t.Errorf("got placed %v (%v), want %v", got, why, test.wantPlaced)
			}
		})
	}
}
