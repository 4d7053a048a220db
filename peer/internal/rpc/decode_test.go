package rpc_test

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"io"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/libp2p/go-libp2p/core/network"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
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
		if said[i], err = json.Marshal(v); err != nil {
			t.Fatalf("%+v cannot be encoded: %v", v, err)
		}
		if v, err = read(said[i]); err != nil {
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

// saying is a stream that delivers the contents of what, and then ends.
type saying struct {
	network.Stream
	what io.Reader
}

func (s saying) Read(b []byte) (int, error) { return s.what.Read(b) }

func FuzzQuestion(f *testing.F) {
	later := aMoment.Add(time.Hour)
	zone := "a"
	addJSON(f, rpc.Question{Op: "time"}, rpc.Question{Op: "bye", Boot: "b1", For: time.Minute},
		rpc.Question{Op: "logs", Job: "web", Life: 7, Slot: 1, Epoch: 2, Logs: api.LogOptions{Tail: -1, Follow: true, Since: later}},
		rpc.Question{Op: "release", Job: "web", Life: 7, Stamp: gossip.Stamp{Major: 7, Minor: 2, Writer: "n.b"}},
		rpc.Question{Op: rpc.Verify, Names: []string{"pgdata"}, On: true},
		rpc.Question{Op: "label", Labels: api.LabelChange{"zone": &zone, "disk": nil}},
		rpc.Question{Op: "restore", Restoring: &api.Restoring{Job: "web", File: "aside-1.json"}, Options: api.WriteOptions{Key: "k"}})
	f.Add([]byte(`{"op":1}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		passedOn(t, b, func(b []byte) (rpc.Question, error) {
			frame := append(binary.AppendUvarint(nil, uint64(len(b))), b...)
			return rpc.ReadQuestion(saying{what: bytes.NewReader(frame)})
		})
	})
}

func FuzzAnswer(f *testing.F) {
	code := 137
	job := api.NewJob()
	addJSON(f, rpc.Answer{Last: true, Error: &api.Error{Code: api.Stale, Detail: "changed", Hint: "read it", Current: &job}},
		rpc.Answer{Line: &api.LogLine{Time: aMoment, Task: "web.1", Line: "a\xff"}}, rpc.Answer{Line: &api.LogLine{Fault: api.Errorf(api.NodeUnreachable, "gone")}},
		rpc.Answer{Nodes: []api.Node{{ID: somebody, Capacity: api.Resources{CPUs: 1500, Memory: 1 << 30}, SeenAt: aMoment}}},
		rpc.Answer{Task: &api.Task{State: api.Failed, ExitCode: &code}, Labels: map[string]string{"zone": "a"}, Time: 1763842000000})
	f.Add([]byte(`{"pending":{"1":{"why":"no room"},"x":{}}}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		passedOn(t, b, rpc.DecodeAnswer)
	})
}

// FuzzAwardRecord decodes records as they come with awards and answers.
func FuzzAwardRecord(f *testing.F) {
	addJSON(f, gossip.Record{Key: "j/web", Value: []byte(`{"name":"web"}`), Stamp: gossip.Stamp{Major: 7, Minor: 1, Writer: "w"}, Time: 1},
		gossip.Record{Key: "a/web/7/0", Stamp: gossip.Stamp{Major: 3, Mid: somebody, Writer: "w"}, Removed: true, Time: -1})
	for _, b := range []string{"null", `{"k":"j/\u001b[2J","s":{"a":1}}`, `{"k":"\ud800","v":"","s":{"w":"w"}}`, `{"k":"x","t":` + strings.Repeat("1", 1000) + `}`} {
		f.Add([]byte(b))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		passedOn(t, b, record.Unmarshal)
		if r, err := record.Unmarshal(b); err == nil && r.Check() != nil {
			t.Errorf("the invalid record %+v was accepted", r)
		}
	})
}
