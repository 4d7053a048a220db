package store_test

import (
	"bufio"
	"bytes"
	"reflect"
	"testing"

	"github.com/exitae337/orchestergo/peer/carry/tree"
	"github.com/exitae337/orchestergo/peer/copies/store"
	"github.com/exitae337/orchestergo/scenarios/testkit"
)

// FuzzStep reads a step from any file. What it accepts has to be the same after it was written and read again.
func FuzzStep(f *testing.F) {
	encode := func(t testing.TB, s tree.Step) []byte {
		var file bytes.Buffer
		out := bufio.NewWriter(&file)
		testkit.Must(t, store.WriteStep(out, s))
		testkit.Must(t, out.Flush())
		return file.Bytes()
	}
	decode := func(file []byte) (tree.Step, error) {
		return store.ReadStep(bufio.NewReader(bytes.NewReader(file)), make([]byte, 1024))
	}
	f.Add(encode(f, tree.Step{Do: tree.Resize, Name: "7", Entry: tree.Entry{Size: 1 << 40}}))
	f.Add(encode(f, new(tree.Packer).Pack(tree.Step{Do: tree.Write, Name: "7", Offset: 8192, Data: make([]byte, 8192)})))
	f.Fuzz(func(t *testing.T, file []byte) {
		want, err := decode(file)
		if err != nil {
			return
		}
		if got, err := decode(encode(t, want)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
		if got, err := new(tree.Packer).Unpack(want); err == nil && got.Len() != want.Len() {
			t.Errorf("got %d bytes, want %d", got.Len(), want.Len())
		}
	})
}
