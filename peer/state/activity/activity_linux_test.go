package activity

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
)

func TestTrackerReadsRealSockets(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	defer listener.Close()
	agent, err := net.Dial("tcp", listener.Addr().String())
	testkit.Must(t, err)
	defer agent.Close()
	task, err := listener.Accept()
	testkit.Must(t, err)
	defer task.Close()

	var tracker Tracker
	tracker.Add("web", agent)
	transfer := func(from, to net.Conn, written, read int) {
		_, err := from.Write(make([]byte, written))
		testkit.Must(t, err)
		_, err = io.ReadFull(to, make([]byte, read))
		testkit.Must(t, err)
	}
	wantCounters := func(when string, want counters) {
		t.Helper()
		got, err := readCounters(tracker.sockets[0].conn)
		testkit.Must(t, err)
		got.silence = 0
		if got != want {
			t.Errorf("%s: got %+v, want %+v", when, got, want)
		}
	}

	wantDemand := func(when string, startedAt time.Time, wantClients, wantBacklog bool) {
		t.Helper()
		if clients, backlog := tracker.Demand("web", startedAt); clients != wantClients || backlog != wantBacklog {
			t.Errorf("%s: got clients %t and a backlog %t, want %t and %t", when, clients, backlog, wantClients, wantBacklog)
		}
	}

	wantCounters("unused", counters{})
	transfer(agent, task, 10, 10)
	wantCounters("after a request", counters{sent: 10, unanswered: true})
	wantDemand("one request", time.Now(), true, false)
	tracker.Add("web", agent)
	wantDemand("two requests", time.Now(), true, true)
	transfer(task, agent, 100, 1)
	wantCounters("during the response", counters{sent: 10, received: 100, unread: true})

	if web, db := tracker.IsBusy("web"), tracker.IsBusy("db"); !web || db {
		t.Errorf("got web busy %t and db busy %t, want only web", web, db)
	}
	testkit.Must(t, agent.Close())
	if tracker.IsBusy("web") {
		t.Error("got busy after the connection was closed, want idle")
	}
	wantDemand("just closed", time.Time{}, true, false)
	wantDemand("after a restart", time.Now(), false, false)
}
