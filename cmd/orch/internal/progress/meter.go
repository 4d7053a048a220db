package progress

import (
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// A Meter shows on a terminal how many bytes of a transfer have been written to it. It is safe for concurrent use.
type Meter struct {
	bytes   atomic.Int64
	stop    chan struct{}
	drawing sync.WaitGroup
}

// StartMeter returns a Meter that keeps a line on out until Stop. It shows nothing unless redraw says that out is a terminal, and
// nothing before it has counted quietBytes.
func StartMeter(out io.Writer, redraw bool, label string, quietBytes int64) *Meter {
	m := &Meter{stop: make(chan struct{})}
	if redraw {
		m.drawing.Go(func() { m.draw(NewScreen(out, "meter"), label, quietBytes) })
	}
	return m
}

// Write counts p.
func (m *Meter) Write(p []byte) (int, error) {
	m.bytes.Add(int64(len(p)))
	return len(p), nil
}

// Stop removes the line.
func (m *Meter) Stop() {
	close(m.stop)
	m.drawing.Wait()
}

// draw includes the time, which shows that the node is at work before the first byte and after the last.
func (m *Meter) draw(screen *Screen, label string, quietBytes int64) {
	defer screen.Show("meter", nil)
	for start := time.Now(); ; {
		elapsed := time.Since(start).Truncate(time.Second)
		if count := m.bytes.Load(); count >= quietBytes {
			screen.Show("meter", []string{fmt.Sprintf("%s: %s in %s", label, api.Bytes(count), elapsed)})
		}

		select {
		case <-m.stop:
			return
		case <-time.After(200 * time.Millisecond):
		}
	}
}
