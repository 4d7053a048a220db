package timing

import (
	"sync/atomic"
	"time"
)

// Waking up costs an idle agent more than the work that follows. So its periodic timers all fire on one grid, which is that of Serf's
// timers. Only the agent's process has a grid: nodes that share a process, as in tests, must not run in lockstep.
var grid struct {
	enabled atomic.Bool
	origin  atomic.Pointer[time.Time]
}

// EnableGrid lets [AnchorGrid] take effect in this process.
func EnableGrid() { grid.enabled.Store(true) }

// AnchorGrid makes the present instant a point of the grid.
func AnchorGrid() {
	if grid.enabled.Load() {
		now := time.Now()
		grid.origin.Store(&now)
	}
}

// OnGrid returns the pause that is closest to period, and ends on the grid. It is for periodic work, and not for deadlines.
func OnGrid(period time.Duration) time.Duration {
	origin := grid.origin.Load()
	if origin == nil {
		return period
	}
	return alignPause(time.Since(*origin), period)
}

// alignPause is OnGrid when the grid is elapsed old.
func alignPause(elapsed, period time.Duration) time.Duration {
	const half = time.Second / 2
	step := min(period.Truncate(half), time.Second) // 0 for short periods, which Round leaves alone
	return (elapsed + period).Round(step) - elapsed
}

// A Ticker is like a [time.Ticker] on the grid, for use by one goroutine.
type Ticker struct {
	period time.Duration
	timer  *time.Timer
	due    time.Time
}

// NewTicker returns a ticker whose first tick is one period away.
func NewTicker(period time.Duration) *Ticker {
	pause := OnGrid(period)
	return &Ticker{period: period, timer: time.NewTimer(pause), due: time.Now().Add(pause)}
}

// C returns the channel with the next tick. It has to be called before each wait.
func (t *Ticker) C() <-chan time.Time {
	if isPending := t.timer.Stop(); !isPending {
		missed := time.Since(t.due).Truncate(t.period)
		t.due = t.due.Add(missed + t.period)
	}
	t.timer.Reset(time.Until(t.due))
	return t.timer.C
}

// Stop turns the ticker off.
func (t *Ticker) Stop() { t.timer.Stop() }
