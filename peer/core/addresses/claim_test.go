package addresses

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

const instant = 10 * time.Millisecond

// A machine is an agent and its kernel.
type machine struct {
	*Claim
	expires time.Time // of the address in its kernel
	thaws   time.Time // its agent does not run before this
	apart   bool      // from the router, and from the machines that are not
	inbox   []Packet
}

// A wire is a simulated LAN with a router.
type wire struct {
	t        *testing.T
	dice     *rand.Rand
	now      time.Time
	machines []*machine
	loss     float64
	flying   map[time.Time][]func()
	latest   time.Time // when the last of them arrives
	most     int       // holders at once
}

// onWires runs a test with many seeds. Two to five machines have claimed the address at once, and one of them holds it.
func onWires(t *testing.T, test func(w *wire, holder *machine)) {
	for seed := range uint64(100) {
		w := &wire{t: t, dice: rand.New(rand.NewPCG(seed, 0)), now: time.Unix(1e9, 0), flying: map[time.Time][]func(){}}
		for _, i := range w.dice.Perm(2 + int(seed%4)) {
			c := NewClaim(MAC(fmt.Sprint(i)), false, w.now.Add(w.upTo(400*time.Millisecond)))
			c.HasRouter = true
			w.machines = append(w.machines, &machine{Claim: c})
		}
		w.pass(5*time.Second + w.upTo(time.Second))
		w.wantNoOverlap()
		test(w, w.holder())
		if t.Failed() {
			t.Fatalf("with the seed %d", seed)
		}
	}
}

func (w *wire) upTo(d time.Duration) time.Duration {
	return time.Duration(w.dice.Int64N(int64(d/instant)+1)) * instant
}

// fly has a packet arrive a little later, or never. It overtakes no other.
func (w *wire) fly(arrive func()) {
	if w.dice.Float64() >= w.loss {
		if at := w.now.Add(instant + w.upTo(2*instant)); at.After(w.latest) {
			w.latest = at
		}
		w.flying[w.latest] = append(w.flying[w.latest], arrive)
	}
}

func (w *wire) do(m *machine, step Step) {
	switch step.Change {
	case Assign:
		m.expires = w.now.Add(Lifetime + w.upTo(400*time.Millisecond))
	case Unassign:
		m.expires = time.Time{}
	}
	for _, s := range step.Send {
		if s == AskRouter {
			s = Use
			if !m.apart {
				w.fly(func() { m.inbox = append(m.inbox, Packet{RouterAnswer, "router"}) })
			}
		}
		for _, to := range w.machines {
			if to != m && to.apart == m.apart {
				w.send(s, m, to)
			}
		}
	}
}

func (w *wire) send(s Signal, from, to *machine) {
	w.fly(func() {
		to.inbox = append(to.inbox, Packet{s, from.self})
		if (s == Probe || s == Release) && w.now.Before(to.expires) {
			w.send(Use, to, from)
		}
	})
}

func (w *wire) pass(d time.Duration) {
	for range d / instant {
		w.now = w.now.Add(instant)
		for _, arrive := range w.flying[w.now] {
			arrive()
		}
		delete(w.flying, w.now)
		for _, m := range w.machines {
			if w.now.Before(m.thaws) {
				continue
			}
			for _, p := range m.inbox {
				w.do(m, m.HandlePacket(p, w.now))
			}
			m.inbox = nil
			w.do(m, m.Tick(w.now))
		}
		w.most = max(w.most, len(w.holders()))
	}
}

// holders returns the machines at which the router finds the address.
func (w *wire) holders() []*machine {
	return slices.DeleteFunc(slices.Clone(w.machines), func(m *machine) bool { return m.apart || !w.now.Before(m.expires) })
}

func (w *wire) holder() *machine {
	w.t.Helper()
	all := w.holders()
	if len(all) != 1 {
		w.t.Errorf("got %d holders, want 1", len(all))
		return w.machines[0]
	}
	return all[0]
}

func (w *wire) wantNoOverlap() {
	w.t.Helper()
	if w.most > 1 {
		w.t.Errorf("got %d holders at once, want 1", w.most)
	}
}

// moves checks that after d another machine has the address, and returns it.
func (w *wire) moves(from *machine, d time.Duration) *machine {
	w.t.Helper()
	w.pass(d)
	if w.holder() == from {
		w.t.Errorf("%s still has the address after %s", from.self, d)
	}
	return w.holder()
}

// stays checks that m holds the address throughout d, and in the end alone.
func (w *wire) stays(m *machine, d time.Duration) {
	w.t.Helper()
	w.pass(d)
	if got := m.Role(w.now); w.holder() != m || got.HeldFor < d || got.HasConflict() {
		w.t.Errorf("got %+v, want it to have held the address for %s", got, d)
	}
}

func TestPulledPlug(t *testing.T) {
	onWires(t, func(w *wire, first *machine) {
		first.apart = true
		next := w.moves(first, 3500*time.Millisecond)
		w.pass(w.upTo(20 * time.Second))
		w.wantNoOverlap()
		first.apart = false
		w.stays(next, 15*time.Second)
	})
}

func TestFrozenHolder(t *testing.T) {
	onWires(t, func(w *wire, first *machine) {
		first.thaws = w.now.Add(5*time.Second + w.upTo(5*time.Second))
		w.stays(w.moves(first, 5*time.Second), 15*time.Second)
		w.wantNoOverlap()
	})
}

func TestStallsOfStandbysAndShortOnesOfTheHolderMoveNothing(t *testing.T) {
	onWires(t, func(w *wire, holder *machine) {
		for _, m := range w.machines {
			m.thaws = w.now.Add(w.upTo(10 * time.Second))
		}
		holder.thaws = w.now.Add(w.upTo(1900 * time.Millisecond))
		w.stays(holder, 15*time.Second)
		w.wantNoOverlap()
	})
}

func TestSomeLossMovesNothing(t *testing.T) {
	onWires(t, func(w *wire, holder *machine) {
		w.loss = 0.05
		w.stays(holder, time.Minute)
	})
}

func TestDrainsInARow(t *testing.T) {
	onWires(t, func(w *wire, holder *machine) {
		for range len(w.machines) - 1 {
			w.do(holder, holder.SetDraining(true, w.now))
			holder = w.moves(holder, 500*time.Millisecond)
		}
		w.stays(holder, 5*time.Second)
		w.do(holder, holder.SetDraining(true, w.now)) // now all drain
		w.stays(holder, 5*time.Second)
		for _, m := range w.machines {
			w.do(m, m.SetDraining(m == holder, w.now))
		}
		w.moves(holder, 1500*time.Millisecond)
		w.wantNoOverlap()
	})
}

func TestDrainingNodesComeLast(t *testing.T) {
	onWires(t, func(w *wire, first *machine) {
		want := w.machines[slices.IndexFunc(w.machines, func(m *machine) bool { return m != first })]
		for _, m := range w.machines {
			w.do(m, m.SetDraining(m != first && m != want, w.now))
		}
		w.pass(2 * time.Second)
		first.thaws = w.now.Add(time.Hour)
		if got := w.moves(first, 5*time.Second); got != want {
			t.Errorf("got the holder %s, want %s", got.self, want.self)
		}
	})
}

func TestOneHolderRemainsAfterAnyFaults(t *testing.T) {
	onWires(t, func(w *wire, _ *machine) {
		hasRouter := w.dice.IntN(2) == 0
		for range 20 {
			m := w.machines[w.dice.IntN(len(w.machines))]
			m.HasRouter = hasRouter
			m.apart = w.dice.IntN(2) == 0
			w.do(m, m.SetDraining(w.dice.IntN(3) == 0, w.now))
			m.thaws = w.now.Add(w.upTo(4 * time.Second))
			w.loss = w.dice.Float64()
			w.pass(w.upTo(4 * time.Second))
		}
		w.loss = 0
		for _, m := range w.machines {
			m.apart = false
		}
		w.pass(10 * time.Second)
		holder := w.holder()
		w.pass(rivalGap)
		w.stays(holder, 5*time.Second)
	})
}

func TestProbesBeginAnewAfterAStall(t *testing.T) {
	c := NewClaim("a", false, time.Unix(1e9, 0))
	for range probeCount {
		c.Tick(c.Due())
	}
	if got := c.Tick(c.Due().Add(time.Minute)); c.Holds() {
		t.Errorf("got %+v, want another probe", got)
	}
}

func TestDeviceThatClaimsNowAndThen(t *testing.T) {
	onWires(t, func(w *wire, holder *machine) {
		for range 3 {
			if got := holder.HandlePacket(Packet{Use, "printer"}, w.now); !slices.Equal(got.Send, []Signal{Announce}) {
				t.Errorf("got %+v, want an announcement", got)
			}
			w.pass(6 * time.Second)
		}
		if got := holder.Role(w.now); !got.HasConflict() || got.Rival != "printer" {
			t.Errorf("got %+v, want a conflict with the printer", got)
		}
		w.stays(holder, rivalGap)
	})
}
