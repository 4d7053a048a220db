package p2p

import (
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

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

// pausedBatchConn returns a batchConn without its goroutine, so that all writes are of one moment.
func pausedBatchConn(below net.Conn) *batchConn {
	return &batchConn{Conn: below, closed: make(chan struct{}), writing: make(chan struct{}, 1)}
}

func TestBatchesKeepTheOrder(t *testing.T) {
	below := &recordingConn{}
	c := pausedBatchConn(below)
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
	testkit.InVirtualTime(t, func(t *testing.T) {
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

func TestCloseSendsTheLastBatch(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		near, far := net.Pipe()
		c := pausedBatchConn(near)
		_, err := io.WriteString(c, "goodbye")
		testkit.Must(t, err)
		go c.Close()

		if got, err := io.ReadAll(far); string(got) != "goodbye" || err != nil {
			t.Errorf("got %q, %v; want goodbye", got, err)
		}
		if _, err := io.WriteString(c, "more"); !errors.Is(err, net.ErrClosed) {
			t.Errorf("a write after Close: got %v, want %v", err, net.ErrClosed)
		}
	})
}

func TestDeadPeerDoesNotBlockClose(t *testing.T) {
	for name, tt := range map[string]struct {
		open func(net.Conn) *batchConn
		want time.Duration
	}{
		"a batch is pending": {pausedBatchConn, closeTimeout},
		"a write is blocked": {newBatchConn, 0},
	} {
		testkit.InVirtualTime(t, func(t *testing.T) {
			near, _ := net.Pipe()
			c := tt.open(near)
			_, err := io.WriteString(c, "a")
			testkit.Must(t, err)
			synctest.Wait()

			began := time.Now()
			testkit.Must(t, c.Close())
			if got := time.Since(began); got != tt.want {
				t.Errorf("%s: Close took %v, want %v", name, got, tt.want)
			}
		})
	}
}

func TestWriteBehindABlockedBatchTimesOut(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		near, _ := net.Pipe()
		c := newBatchConn(near)
		testkit.Must(t, c.SetWriteDeadline(time.Now().Add(time.Second)))
		_, err := io.WriteString(c, "a")
		testkit.Must(t, err)
		synctest.Wait()

		if _, err := io.WriteString(c, "b"); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("got %v, want %v", err, os.ErrDeadlineExceeded)
		}
	})
}
