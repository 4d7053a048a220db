package dirsync_test

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
)

func TestPacker(t *testing.T) {
	noise := make([]byte, 8192)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	for _, tt := range []struct {
		name string
		data []byte
		most int // the most bytes after Compress
	}{
		{"nothing", nil, 0},
		{"zeros", make([]byte, 256<<10), 64},
		{"rows", bytes.Repeat([]byte("1,a row\n"), 1024), 64},
		{"noise", noise, len(noise)},
	} {
		var from, to dirsync.Compressor
		packed := from.Compress(dirsync.Step{Do: dirsync.Write, Data: tt.data})
		if len(packed.Data) > tt.most || packed.Len() != int64(len(tt.data)) {
			t.Errorf("%s: got %d bytes for %d, want at most %d for %d", tt.name, len(packed.Data), packed.Len(), tt.most, len(tt.data))
		}
		if got, err := to.Decompress(packed); err != nil || !bytes.Equal(got.Data, tt.data) {
			t.Errorf("%s: got other data back, or %v", tt.name, err)
		}
		packed.Packed++
		if len(tt.data) > 0 {
			if _, err := to.Decompress(packed); err == nil {
				t.Errorf("%s: a step with a wrong size was unpacked", tt.name)
			}
		}
	}
}
