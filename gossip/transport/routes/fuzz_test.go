package routes

import (
	"bytes"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"

	"github.com/exitae337/orchestergo/gossip/transport/p2p"
)

// discardStream is a stream that takes any write.
type discardStream struct{ network.Stream }

func (discardStream) Write(b []byte) (int, error) { return len(b), nil }

// FuzzFrame checks that no frame changes a packet, or makes a stream wait for less than minSilence or more than maxSilence.
func FuzzFrame(f *testing.F) {
	f.Add([]byte("pgossip"))
	f.Add([]byte{})
	for _, kind := range []byte{framePing, framePong, 'x'} {
		f.Add([]byte{kind, 1})
		f.Add(append([]byte{kind}, bytes.Repeat([]byte{0xff}, 16)...))
		f.Add(append([]byte{kind}, bytes.Repeat([]byte{0x7f}, 16)...))
	}
	f.Fuzz(func(t *testing.T, frame []byte) {
		r := &Router{cfg: Config{OnDelay: func(time.Duration) {}, OnPacket: func(got []byte) {
			if !bytes.Equal(got, frame[1:]) {
				t.Errorf("got the packet %q, want %q", got, frame[1:])
			}
		}}}
		s := &stream{Stream: p2p.NewStream(discardStream{}, frameLimits), opened: time.Now()}
		_ = r.handle(s, bytes.Clone(frame))
		if got := silence(time.Duration(s.rtt.Load())); got < minSilence || got > maxSilence {
			t.Errorf("the stream may be silent for %s, want %s to %s", got, minSilence, maxSilence)
		}
	})
}
