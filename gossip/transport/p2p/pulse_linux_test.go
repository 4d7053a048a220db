package p2p

import (
	"io"
	"net"
	"testing"
	"time"

	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/exitae337/orchestergo/api/testkit"
)

func TestPulseIsIdle(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	defer listener.Close()
	address, err := manet.FromNetAddr(listener.Addr())
	testkit.Must(t, err)
	dialed, err := manet.Dial(address)
	testkit.Must(t, err)
	defer dialed.Close()
	far, err := listener.Accept()
	testkit.Must(t, err)
	defer far.Close()

	host := &sockets{open: map[string]*socket{}}
	near := host.add(dialed)
	pulse := pulseOf(host.of(near))
	isIdleAfterReading := func() bool {
		pulse.Read()
		return pulse.IsIdle()
	}

	_, err = near.Write([]byte{0})
	testkit.Must(t, err)
	if pulse.IsIdle() {
		t.Error("got an idle pulse after a write, want it to need a reading")
	}
	testkit.Await(t, "the byte is acknowledged", isIdleAfterReading)
	_, err = io.CopyN(io.Discard, far, 1)
	testkit.Must(t, err)

	// The far end reads only one byte, so the buffers fill up. A deadline that is set in advance could pass before the write begins.
	go func() {
		_, _ = io.CopyN(io.Discard, far, 1)
		_ = near.SetWriteDeadline(time.Now())
	}()
	sent, _ := near.Write(make([]byte, 64<<20))
	if isIdleAfterReading() {
		t.Error("got an idle pulse with bytes in the send buffer, want a busy one")
	}

	_, err = io.CopyN(io.Discard, far, int64(sent)-1)
	testkit.Must(t, err)
	testkit.Await(t, "all bytes are acknowledged", isIdleAfterReading)
}
