package rpc_test

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/rpc"
)

// The fuzz tests in this file check the decoding of messages between nodes. These may come from any
// release, and from anyone who has the cluster's secret.

const somebody = "12D3KooWGXg32yrRxeESAyTxra3m9UgfqwbCn8ue9r2tieto12wW"

var aMoment = time.Unix(1_700_000_000, 0)

// fuzzed limits the size of fuzzed messages, so that they still fit into a frame after escaping.
const fuzzed = 64 << 10

// refused checks that an error message is short and printable, since it is logged and shown to
// users.
func refused(t *testing.T, err error) {
	t.Helper()
	if s := err.Error(); len(s) > 500 || strings.ContainsFunc(s, unicode.IsControl) {
		t.Errorf("an error of %d bytes does not say in a few words what is wrong: %.600q", len(s), s)
	}
}

// passedOn checks that a message keeps its meaning when a node reads it and sends it on.
func passedOn[T any](t *testing.T, b []byte, read func([]byte) (T, error)) {
	t.Helper()
	if len(b) > fuzzed {
		return
	}
	v, err := read(b)
	if err != nil {
		refused(t, err)
		return
	}
	var said [2][]byte
	for i := range said {
		said[i], err = json.Marshal(v)
		if err != nil {
			t.Fatalf("%+v cannot be encoded: %v", v, err)
		}
		v, err = read(said[i])
		if err != nil {
			t.Fatalf("the encoded message cannot be read: %v\n%s", err, said[i])
		}
	}
	if !bytes.Equal(said[0], said[1]) {
		t.Errorf("got  %s\nwant %s", said[1], said[0])
	}
}

// addJSON adds values to the corpus as they are sent between nodes.
func addJSON(f *testing.F, values ...any) {
	for _, v := range values {
		b, err := json.Marshal(v)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
}

func FuzzRequest(f *testing.F) {
	for _, s := range samples() {
		addJSON(f, s.request)
	}
	addJSON(f, rpc.Logs.Request(rpc.LogsRequest{Job: "web",
		Options: api.LogOptions{Tail: -1, Follow: true, Since: aMoment.Add(time.Hour)}}),
		rpc.RestoreJob.Request(rpc.RestoreJobRequest{Restoring: &api.Restoring{Job: "web", File: "aside-1.json"}}))
	f.Add([]byte(`{"op":1}`))
	e := servesAll()
	f.Fuzz(func(t *testing.T, b []byte) {
		passedOn(t, b, func(b []byte) (any, error) { return readRequest(e, b) })
	})
}

// FuzzResponse decodes each frame as a response to every operation.
func FuzzResponse(f *testing.F) {
	code := 137
	job := api.NewJob()
	node := api.Node{ID: somebody, Capacity: api.Resources{CPUs: 1500, Memory: 1 << 30}, SeenAt: aMoment}
	addJSON(f, rpc.Release.Response(rpc.Empty{}, &api.Error{Code: api.Stale, Detail: "changed", Hint: "read it", Current: &job}, true),
		rpc.LogsResponse{Line: &api.LogLine{Time: aMoment, Task: "web.1", Line: "a\xff"}},
		rpc.LogsResponse{Line: &api.LogLine{Fault: api.Errorf(api.NodeUnreachable, "gone")}},
		rpc.NodesResponse{Nodes: []api.Node{node}}, rpc.TaskResponse{Task: &api.Task{State: api.Failed, ExitCode: &code}})
	f.Add([]byte(`{"pending":{"1":{"why":"no room"},"x":{}}}`))
	all := samples()
	for _, s := range all {
		addJSON(f, s.response)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, s := range all {
			passedOn(t, b, s.readResponse)
		}
	})
}

// FuzzAwardRecord decodes records as they come with awards and answers.
func FuzzAwardRecord(f *testing.F) {
	addJSON(f, gossip.Record{Key: "j/web", Value: []byte(`{"name":"web"}`), Stamp: gossip.Stamp{Major: 7, Minor: 1, Writer: "w"}, Time: 1},
		gossip.Record{Key: "a/web/7/0", Stamp: gossip.Stamp{Major: 3, Mid: somebody, Writer: "w"}, Removed: true, Time: -1})
	long := `{"k":"x","t":` + strings.Repeat("1", 1000) + `}`
	for _, b := range []string{"null", `{"k":"j/\u001b[2J","s":{"a":1}}`, `{"k":"\ud800","v":"","s":{"w":"w"}}`, long} {
		f.Add([]byte(b))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		passedOn(t, b, record.Unmarshal)
		if r, err := record.Unmarshal(b); err == nil && r.Check() != nil {
			t.Errorf("the invalid record %+v was accepted", r)
		}
	})
}
