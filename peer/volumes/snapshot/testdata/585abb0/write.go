// Write brings a copy through some of a fixed series of moments, with the package store of the tree that it is built in.
//
//	write COPY WANT FIRST LAST STEPS
//
// It puts the files of each moment below WANT, and the moments that the copy lists in the end in COPY.past. It dies with exit
// code 3 after STEPS steps of the last turn, unless that is negative.
package main

import (
	"bytes"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/exitae337/orchestergo/peer/carry/tree"
	"github.com/exitae337/orchestergo/peer/copies/store"
)

const block = 8 << 10

// The last moment has the history merge the first three.
var minutes = []int{0, 10, 20, 70, 80, 200}

// files returns the contents at a moment, by ID. The ID is the name, too.
func files(n int) [5][]byte {
	text := func(s string, size int) []byte { return bytes.Repeat([]byte(s), size)[:size] }
	if n < 0 {
		return [5][]byte{}
	}
	all := [5][]byte{1: text("photo", 9000), 2: text("rows", 3*block), 3: text("log", []int{100, 9000, 20000, 50, 8192, 8200}[n])}
	copy(all[2][n%3*block:], fmt.Sprint("turn ", n))
	if n%2 == 0 {
		all[4] = text(fmt.Sprint("temporary", n), 300)
	}
	if n == 5 {
		all[1] = nil
	}
	return all
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func main() {
	first, last, steps := must(strconv.Atoi(os.Args[3])), must(strconv.Atoi(os.Args[4])), must(strconv.Atoi(os.Args[5]))
	must(0, os.MkdirAll(os.Args[1], 0o700))
	root, left := must(os.OpenRoot(os.Args[1])), -1
	exit := func(code int) {
		var past []byte
		for _, at := range must(store.Past(root)) {
			past = fmt.Appendln(past, at.Unix())
		}
		must(0, os.WriteFile(os.Args[1]+".past", past, 0o600))
		os.Exit(code)
	}
	s := must(store.Open(root, func() error {
		left--
		if left == -1 {
			exit(3)
		}
		return nil
	}))
	must(0, store.Settle([]*store.Store{s}))
	for n := first; n <= last; n++ {
		if n == last {
			left = steps
		}
		must(0, s.Prepare(turn(s, n)))
		must(0, store.Settle([]*store.Store{s}))
	}
	exit(0)
}

// turn sends the steps that lead to a moment.
func turn(s *store.Store, n int) (time.Time, map[string]tree.Entry) {
	at := time.Date(2001, 1, 1, 0, minutes[n], 0, 0, time.UTC)
	want := filepath.Join(os.Args[2], fmt.Sprint(at.Unix()))
	must(0, os.MkdirAll(want, 0o700))
	names := map[string]tree.Entry{".": {Mode: os.ModeDir | 0o700, UID: math.MaxUint32, GID: math.MaxUint32}} // whoever runs the test
	for id, b := range files(n) {
		name, old, e := strconv.Itoa(id), files(n - 1)[id], names["."]
		if b == nil && old != nil {
			must(0, s.Add(tree.Step{Do: tree.Remove, Name: name}))
		}
		if b == nil {
			continue
		}
		e.ID, e.Mode, e.Size = uint64(id), 0o600, int64(len(b))
		names[name] = e
		must(0, os.WriteFile(filepath.Join(want, name), b, 0o600))
		if old == nil {
			must(0, s.Add(tree.Step{Do: tree.Make, Name: name}))
		}
		if len(old) != len(b) {
			must(0, s.Add(tree.Step{Do: tree.Resize, Name: name, Entry: e}))
		}
		for i := 0; i < len(b); i += block {
			if data := b[i:min(len(b), i+block)]; !bytes.Equal(data, old[min(len(old), i):min(len(old), i+block)]) {
				must(0, s.Add(new(tree.Packer).Pack(tree.Step{Do: tree.Write, Name: name, Offset: int64(i), Data: data})))
			}
		}
	}
	return at, names
}
