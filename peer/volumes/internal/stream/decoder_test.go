package stream_test

import (
	"bytes"
	"encoding/gob"
	"errors"
	"io"
	"reflect"
	"runtime"
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/stream"
)

type message struct {
	Sizes map[string]int64
	Data  []byte
}

func TestDecoder(t *testing.T) {
	sent := []message{{Sizes: map[string]int64{"a": 1, "b": 2}}, {Data: make([]byte, 5<<20)}, {}, {Data: []byte("last")}}
	var encoded bytes.Buffer
	out := gob.NewEncoder(&encoded)
	for _, m := range sent {
		testkit.Must(t, out.Encode(m))
	}
	in := stream.NewDecoder(&encoded)
	for i, want := range sent {
		var got message
		if err := in.Decode(&got); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("message %d: got %v and %d bytes, %v; want %v and %d", i, got.Sizes, len(got.Data), err, want.Sizes, len(want.Data))
		}
	}
	if err := in.Decode(new(message)); !errors.Is(err, io.EOF) {
		t.Errorf("at the end: got %v, want %v", err, io.EOF)
	}
}

// A map announces four million entries, and has one.
func TestMapThatAnnouncesTooMuch(t *testing.T) {
	types, value := testkit.Gob(t, message{Sizes: map[string]int64{"a": 7}})
	value = bytes.Replace(value, []byte("\x01\x01a"), []byte("\xfd\x40\x00\x00\x01a"), 1)
	value[0] += 3 // the length of the message
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	err := stream.NewDecoder(bytes.NewReader(slices.Concat(types, value))).Decode(new(message))
	runtime.ReadMemStats(&after)
	if got := after.TotalAlloc - before.TotalAlloc; err == nil || got > 1<<20 {
		t.Errorf("got %v after %d bytes were allocated, want an error and at most 1 MiB", err, got)
	}
}
