package replica_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
)

// Malformed records are refused, and do not affect the others. Unknown fields are ignored.
func TestMalformedAndLaterRecords(t *testing.T) {
	a := newAttack(t, nil)
	base := used()
	s := a.stream(replica.PushProtocol)
	_ = s.SetDeadline(time.Now().Add(30 * time.Second))
	later := `{"min":1,"max":9,"boot":"evil","later":{"x":[1]},"records":[
		{"k":"","s":{"a":1,"w":"e"}},
		{"k":"j/` + strings.Repeat("x", gossip.MaxKey) + `","s":{"a":1,"w":"e"}},
		{"k":"j/nowriter","s":{"a":1}},
		{"k":"a/none/7/1","s":{"a":1,"w":"e"}},
		{"k":"j/later","v":"eyJsYXRlciI6MX0=","s":{"a":7,"w":"e","z":5},"t":1,"later":true}]}`
	var reply struct{ Refused []string }
	ask(t, s, later, &reply)
	if len(reply.Refused) != 4 {
		t.Errorf("refused %q, want the four malformed ones", reply.Refused)
	}
	if _, ok := a.node.Get("j/later"); !ok || a.node.Len() != 1 {
		t.Errorf("%d records are there, want the one of a later release", a.node.Len())
	}
	_ = s.Reset()
	for _, junk := range []string{`{"min":9,"max":9,"boot":"evil"}`, `[]`, `nonsense`, ``} {
		s := a.stream(replica.PushProtocol)
		_ = s.SetDeadline(time.Now().Add(30 * time.Second))
		var no struct{ Error string }
		ask(t, s, junk, &no)
		_ = s.Reset()
		if !strings.Contains(no.Error, "sync protocol") {
			t.Errorf("%q: the answer is %q, want an error", junk, no.Error)
		}
	}
	a.unhurt(base)
}

// pushAlone sends a frame on a stream of its own. The time limit is for a whole stream, and busy cores would use it up with many frames.
func pushAlone(t *testing.T, a *attack, frame string, reply any) {
	t.Helper()
	s := a.stream(replica.PushProtocol)
	_ = s.SetDeadline(time.Now().Add(30 * time.Second))
	ask(t, s, frame, reply)
	_ = s.Reset()
}

// A peer that sends a million records fills the table up to its limit. The records that were there
// before can still be changed and removed.
func TestAMillionTinyRecords(t *testing.T) {
	testkit.Long(t)
	const room = 1 << 14
	a := newAttack(t, func(c *replica.Config) { c.MaxRecords = room })
	job := jobRecord("web", 7, 1, "n")
	testkit.Must(t, a.node.Put(t.Context(), job))
	base := used()
	const frames, each = 100, 10_000
	for f := range frames {
		var b strings.Builder
		fmt.Fprintf(&b, `{"min":1,"max":9,"boot":"%s","records":[`, a.boot)
		for i := range each {
			if i > 0 {
				b.WriteByte(',')
			}
			fmt.Fprintf(&b, `{"k":"j/%d","s":{"a":1,"w":"e"}}`, f*each+i)
		}
		b.WriteString("]}")
		var reply struct {
			Refused []string
			Error   string
		}
		pushAlone(t, a, b.String(), &reply)
		if reply.Error != "" || (f > room/each && len(reply.Refused) != each) {
			t.Fatalf("frame %d: %d refused, %q; want all %d refused above the limit", f, len(reply.Refused), reply.Error, each)
		}
	}
	if n := a.node.Len(); n != room {
		t.Errorf("%d records, want the %d that there is room for", n, room)
	}
	if a.node.FullSince().IsZero() {
		t.Error("Full does not report a full table")
	}
	if err := a.node.Put(t.Context(), jobRecord("new", 7, 1, "n")); !errors.Is(err, gossip.ErrFull) {
		t.Errorf("a new record in a full table: %v, want ErrFull", err)
	}
	next := jobRecord("web", 7, 2, "n")
	if err := a.node.Put(t.Context(), next); err != nil {
		t.Errorf("another version in a full table: %v", err)
	}
	if now := used(); now.heap > base.heap+64<<20 {
		t.Errorf("tiny records take %d MiB", (now.heap-base.heap)>>20)
	}
	gone := tombstoneOf(next, time.Now(), "n")
	if err := a.node.Put(t.Context(), gone); err != nil {
		t.Errorf("a removal in a full table: %v", err)
	}
	honest := newNode(t, nil)
	testkit.Must(t, honest.Put(t.Context(), jobRecord("theirs", 7, 1, "h")))
	p2ptest.Connect(t, honest.host, a.node.host)
	testkit.Await(t, "the removal, and all else, at an honest peer with room", func() bool {
		return hasRecord(honest, gone) && honest.Len() == room+1
	})
	if ack, err := honest.Replicate(t.Context(), 2, jobRecord("more", 7, 1, "h")); err != nil || ack.Disks != 1 {
		t.Errorf("a record for which the other has no room: %+v, %v, want 1 disk", ack, err)
	}
}

// While OnChange is slow, a limited amount of records is merged.
func TestSlowOwnerHoldsPushesBack(t *testing.T) {
	testkit.Long(t)
	heard := make(chan struct{})
	var called atomic.Bool
	a := newAttack(t, func(c *replica.Config) {
		c.OnChange = func([]gossip.Record, []string) {
			called.Store(true)
			<-heard
		}
	})
	hear := sync.OnceFunc(func() { close(heard) })
	defer hear() // else the node would not end after a failure
	base := used()
	const streams, each, size = 16, 20, 300 << 10
	const fit = 16 << 20 / size
	const most = fit + 1 + streams // each stream may have passed the limit with one record
	frame := func(name string) []byte {
		job := jobRecord(name, 7, 1, "e")
		job.Value = make([]byte, size)
		return replica.EncodePush(a.boot, false, job)
	}
	testkit.Must(t, a.stream(replica.PushProtocol).SendBytes(frame("slow"))) // its answer waits for OnChange
	testkit.Await(t, "OnChange to be called", called.Load)
	for i := range fit - 1 {
		pushAlone(t, a, string(frame(fmt.Sprint("first", i))), new(struct{}))
	}
	if n := a.node.Len(); n != fit {
		t.Fatalf("got %d records below the limit, want %d", n, fit)
	}
	for i := range streams {
		s := a.stream(replica.PushProtocol)
		go func() {
			for v := range each {
				if s.SendBytes(frame(fmt.Sprint("job", i, "-", v))) != nil {
					return
				}
				if _, err := s.NextBytes(); err != nil {
					return
				}
			}
		}()
	}
	<-time.After(time.Second)
	if n := a.node.Len(); n > most {
		t.Errorf("%d records of %d KiB were merged before OnChange returned, want at most %d", n, size>>10, most)
	}
	hear()
	a.unhurt(usage{base.goroutines, base.heap + 3*streams*each*size}) // the honest peer has the records too
}
