package daemon

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"testing"
)

// TestAskKeeperThatEnds has the daemon end before it has read the request, as one does that was just killed.
func TestAskKeeperThatEnds(t *testing.T) {
	dir, err := os.MkdirTemp("", "lab") // the names of sockets must be short
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	l, err := net.Listen("unix", filepath.Join(dir, socket))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		if c, err := l.Accept(); err == nil {
			_, _ = c.Read(make([]byte, 1)) // the rest stays unread
			c.Close()
		}
	}()
	if _, err := Call(t.Context(), dir, Request{Do: "list"}); !errors.Is(err, ErrNoLab) {
		t.Errorf("Ask = %v, want %v", err, ErrNoLab)
	}
}
