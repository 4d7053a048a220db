package snapshot_test

import (
	"bufio"
	"bytes"
	"reflect"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
)

// FuzzStep reads a step from any file. What it accepts has to be the same after it was written and read again.
func FuzzStep(f *testing.F) {
	encode := func(t testing.TB, s dirsync.Step) []byte {
		var file bytes.Buffer
		out := bufio.NewWriter(&file)
		testkit.Must(t, snapshot.WriteStep(out, s))
		testkit.Must(t, out.Flush())
		return file.Bytes()
	}
	decode := func(file []byte) (dirsync.Step, error) {
		return snapshot.ReadStep(bufio.NewReader(bytes.NewReader(file)), make([]byte, 1024))
	}
	f.Add(encode(f, dirsync.Step{Do: dirsync.Resize, Name: "7", Entry: dirsync.Entry{Size: 1 << 40}}))
	f.Add(encode(f, new(dirsync.Compressor).Compress(dirsync.Step{Do: dirsync.Write, Name: "7", Offset: 8192, Data: make([]byte, 8192)})))
	f.Fuzz(func(t *testing.T, file []byte) {
		want, err := decode(file)
		if err != nil {
			return
		}
		if got, err := decode(encode(t, want)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
		if got, err := new(dirsync.Compressor).Decompress(want); err == nil && got.Len() != want.Len() {
			t.Errorf("got %d bytes, want %d", got.Len(), want.Len())
		}
	})
}
