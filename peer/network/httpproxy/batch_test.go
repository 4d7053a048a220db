package httpproxy

import (
	"bytes"
	"crypto/rand"
	"io"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
)

// sendBatched writes data to a batchConn in small pieces, and closes that as TLS does. It returns the client's end, and a channel that is
// closed when the connection has given back its place.
func sendBatched(t *testing.T, data []byte) (net.Conn, <-chan struct{}) {
	near, far := net.Pipe()
	ended := make(chan struct{})
	b := newBatchConn(newClientConn(t.Context(), far, func() { close(ended) }))
	b.http2 = true
	go func() {
		for piece := range slices.Chunk(data, 1000) {
			_, _ = b.Write(piece)
		}
		_ = b.SetWriteDeadline(time.Now())
		b.Close()
	}()
	synctest.Wait()
	return near, ended
}

func TestWritesAreJoined(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		c, _ := sendBatched(t, make([]byte, batchSize))
		buf := make([]byte, batchSize)
		first, _ := c.Read(buf) // a pipe joins no writes
		second, _ := c.Read(buf)
		if first+second != batchSize {
			t.Errorf("two writes have %d bytes, want all %d", first+second, batchSize)
		}
	})
}

func TestSlowClientGetsAllThatIsQueued(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		want := make([]byte, 5*batchSize)
		_, _ = rand.Read(want)
		c, _ := sendBatched(t, want)
		var got bytes.Buffer
		var err error
		for err == nil {
			time.Sleep(stallTime * 3 / 7)
			_, err = io.CopyN(&got, c, minProgress)
		}
		if !bytes.Equal(got.Bytes(), want) {
			t.Errorf("got %d bytes and %v, want the %d that were written", got.Len(), err, len(want))
		}
	})
}

func TestStalledClientLosesItsQueue(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		for _, size := range []int{1, 5 * batchSize} {
			began := time.Now()
			_, ended := sendBatched(t, make([]byte, size))
			<-ended
			if got := time.Since(began); got != stallTime {
				t.Errorf("with %d bytes, the connection has ended after %s, want %s", size, got, stallTime)
			}
		}
	})
}
