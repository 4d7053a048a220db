package wire_test

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/gossip/wire"
)

// frameOf returns a frame: b, preceded by its length.
func frameOf(b string) []byte {
	return append(binary.AppendUvarint(nil, uint64(len(b))), b...)
}

func TestReadFrame(t *testing.T) {
	tests := []struct {
		name string
		in   []byte
		want error // nil if the frame is accepted
	}{
		{"a frame", frameOf(`{"a":[1,2,{"b":"\",\\"}]}`), nil},
		{"commas in a text", frameOf(`{"a":"` + strings.Repeat(",[", 1<<17) + `"}`), nil},
		{"as deep as may be", frameOf(strings.Repeat("[", 32) + strings.Repeat("]", 32)), nil},
		{"nothing", nil, io.EOF},
		{"part of a frame", frameOf(`{"a":1}`)[:5], io.ErrUnexpectedEOF},
		{"a length and nothing", binary.AppendUvarint(nil, wire.MaxFrame), io.ErrUnexpectedEOF},
		{"one byte too long", binary.AppendUvarint(nil, wire.MaxFrame+1), wire.ErrFrame},
		{"the longest length", binary.AppendUvarint(nil, 1<<64-1), wire.ErrFrame},
		{"very many elements", frameOf(`{"records":[{}` + strings.Repeat(",{}", 1<<17) + `]}`), wire.ErrFrame},
		{"very many numbers", frameOf(`{"records":[0` + strings.Repeat(",0", 1<<17) + `]}`), wire.ErrFrame},
		{"very deep", frameOf(strings.Repeat(`{"a":[`, 1<<10)), wire.ErrFrame},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got, err := wire.ReadFrame(bufio.NewReader(bytes.NewReader(tt.in)), wire.Limits{Bytes: wire.MaxFrame, Elements: 1 << 16})
			if !errors.Is(err, tt.want) || (tt.want == nil && !bytes.HasSuffix(tt.in, got)) {
				t.Errorf("got %d bytes, %v; want %v", len(got), err, tt.want)
			}
		})
	}
}

// Memory is reserved as the bytes arrive, whatever length the peer claims.
func TestReadFrameTakesMemoryAsItComes(t *testing.T) {
	in := append(binary.AppendUvarint(nil, wire.MaxFrame), make([]byte, 100)...)
	got := testing.AllocsPerRun(1, func() {}) // warm up
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	const times = 64
	for range times {
		if _, err := wire.ReadFrame(bufio.NewReader(bytes.NewReader(in)),
			wire.Limits{Bytes: wire.MaxFrame, Elements: 1}); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Fatalf("got %v, want an unexpected end", err)
		}
	}
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / times; each > 64<<10 {
		t.Errorf("%d bytes taken for 100 (%v)", each, got)
	}
}

// FuzzReadFrame reads any frames from a stream. Valid JSON must be accepted exactly if it is within
// the limits.
func FuzzReadFrame(f *testing.F) {
	const most = 8
	f.Add(slices.Concat(frameOf(`{"a":[1,2,{"b":"\",\\"}]}`), frameOf("[]")))
	f.Add(frameOf("[0,1,2,3,4,5,6,7,8,9]"))
	f.Add(frameOf(strings.Repeat("[", 33) + strings.Repeat("]", 33)))
	f.Add(frameOf(`",`)[:2])
	f.Add(binary.AppendUvarint(nil, wire.MaxFrame+1))
	texts := regexp.MustCompile(`"(\\.|[^"\\])*"`)
	f.Fuzz(func(t *testing.T, in []byte) {
		r := bufio.NewReader(bytes.NewReader(in))
		for {
			length, n := binary.Uvarint(in)
			got, err := wire.ReadFrame(r, wire.Limits{Bytes: wire.MaxFrame, Elements: most})
			whole := n > 0 && uint64(len(in)-n) >= length
			if errors.Is(err, io.EOF) != (len(in) == 0) || errors.Is(err, io.ErrUnexpectedEOF) && whole {
				t.Fatalf("%d bytes came, and then: %v", len(in), err)
			}
			if !whole || length > wire.MaxFrame {
				if err == nil {
					t.Fatalf("got %.80q of %.80q", got, in)
				}
				return
			}
			sent := in[n : n+int(length)]
			in = in[n+int(length):]
			bare := texts.ReplaceAll(sent, nil)
			fits := bytes.Count(bare, []byte(",")) <= most && deepest(bare) <= 32
			if json.Valid(sent) && (err == nil) != fits || err != nil && !errors.Is(err, wire.ErrFrame) {
				t.Fatalf("%.80q: got %v, want it taken: %v", sent, err, fits)
			}
			if err != nil {
				return
			}
			if !bytes.Equal(got, sent) {
				t.Fatalf("got %.80q, want %.80q", got, sent)
			}
		}
	})
}

// deepest returns the depth of nested lists and objects in JSON without strings.
func deepest(bare []byte) int {
	now, most := 0, 0
	for _, c := range bare {
		switch c {
		case '{', '[':
			now++
		case '}', ']':
			now--
		}
		most = max(most, now)
	}
	return most
}
