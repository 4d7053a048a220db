package sstable_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot/sstable"
)

func write(t testing.TB, before string, values map[string]string) []byte {
	b := bytes.NewBufferString(before)
	w := sstable.NewWriter(b)
	for _, key := range slices.Sorted(maps.Keys(values)) {
		testkit.Must(t, w.Add([]byte(key), []byte(values[key])))
	}
	testkit.Must(t, w.Close([]byte("meta")))
	return b.Bytes()
}

func read(b []byte) (map[string]string, error) {
	one, err := sstable.Open(bytes.NewReader(b), int64(len(b)))
	if err != nil {
		return nil, err
	}
	all := map[string]string{"": string(one.Meta)}
	return all, sstable.Stack{one}.ScanWithTombstones(nil, nil, func(key, value []byte) error {
		all[string(key)] = string(value)
		return nil
	})
}

// TestStack compares a stack of tables with a map.
func TestStack(t *testing.T) {
	rng, want := rand.New(rand.NewPCG(1, 2)), map[string]string{}
	var stack sstable.Stack
	for _, n := range []int{2000, 0, 500, 1, 300} {
		change := map[string]string{}
		for range n {
			change[fmt.Sprint(rng.IntN(3000))] = strings.Repeat(fmt.Sprint(n), rng.IntN(3)*rng.IntN(200))
		}
		maps.Copy(want, change)
		b := write(t, "something else", change)
		one, err := sstable.Open(bytes.NewReader(b), int64(len(b)))
		testkit.Must(t, err)
		stack = slices.Insert(stack, 0, one)
	}
	for i := range 3000 {
		if got, err := stack.Get(fmt.Append(nil, i)); err != nil || string(got) != want[fmt.Sprint(i)] {
			t.Fatalf("key %d: got %q, %v; want %q", i, got, err, want[fmt.Sprint(i)])
		}
	}
	for _, prefix := range []string{"", "1", "29", "x"} {
		var got, keys []string
		testkit.Must(t, stack.Scan([]byte(prefix), func(key, value []byte) error {
			got = append(got, string(key)+"="+string(value))
			return nil
		}))
		for _, key := range slices.Sorted(maps.Keys(want)) {
			if strings.HasPrefix(key, prefix) && want[key] != "" {
				keys = append(keys, key+"="+want[key])
			}
		}
		if !slices.Equal(got, keys) {
			t.Errorf("prefix %q: got %d keys, want %d, or they differ", prefix, len(got), len(keys))
		}
	}
}

func TestOrder(t *testing.T) {
	w := sstable.NewWriter(new(bytes.Buffer))
	testkit.Must(t, w.Add([]byte("b"), nil))
	if w.Add([]byte("b"), nil) == nil || w.Add([]byte("a"), nil) == nil {
		t.Error("a table takes keys out of order")
	}
}

// TestDamage changes each byte of a table, and cuts it off at each.
func TestDamage(t *testing.T) {
	b := write(t, "", map[string]string{"a": "1", "b": "", "c": "3"})
	for i := range b {
		flipped := slices.Clone(b)
		flipped[i] ^= 1
		for _, bad := range [][]byte{flipped, b[:i]} {
			if got, err := read(bad); !errors.Is(err, sstable.ErrDamaged) {
				t.Errorf("byte %d: got %q, %v; want ErrDamaged", i, got, err)
			}
		}
	}
}

func FuzzTable(f *testing.F) {
	f.Add(write(f, "before", map[string]string{"a": "1", "b": ""}))
	f.Fuzz(func(t *testing.T, b []byte) {
		if _, err := read(b); err != nil && !errors.Is(err, sstable.ErrDamaged) {
			t.Errorf("got %v, want none or ErrDamaged", err)
		}
	})
}
