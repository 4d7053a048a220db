package p2p

import (
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/exitae337/orchestergo/api/testkit"
)

// recordingConn keeps each write, and answers it with err.
type recordingConn struct {
	net.Conn
	err    error
	writes []string
	closed bool
}

func (c *recordingConn) Write(b []byte) (int, error) {
	c.writes = append(c.writes, string(b))
	return len(b), c.err
}

func (c *recordingConn) Close() error {
	c.closed = true
	return nil
}

func TestBatchesKeepTheOrder(t *testing.T) {
	below := &recordingConn{}
	c := &batchConn{Conn: below} // without its goroutine, so that all writes are of one moment
	full, large := strings.Repeat("f", maxBatch), strings.Repeat("l", maxBatch+1)
	for _, frame := range []string{"a", "b", large, "c", full, "d", "e"} {
		_, err := io.WriteString(c, frame)
		testkit.Must(t, err)
	}
	c.flush()
	if want := []string{"ab", large, "c", full, "de"}; !slices.Equal(below.writes, want) {
		t.Errorf("got the writes %.4q, want %.4q", below.writes, want)
	}
}

func TestFailedBatchEndsTheConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		below := &recordingConn{err: io.ErrClosedPipe}
		c := newBatchConn(below)
		_, err := io.WriteString(c, "a")
		testkit.Must(t, err)
		synctest.Wait()
		if _, err := io.WriteString(c, "b"); !errors.Is(err, below.err) || !below.closed {
			t.Errorf("got %v, and closed is %v; want %v and true", err, below.closed, below.err)
		}
	})
}
