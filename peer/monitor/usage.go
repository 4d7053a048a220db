package monitor

import (
	"cmp"
	"context"
	stdruntime "runtime"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/procfs"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/rpc"
)

// usageWait is how long the nodes have to say what they use. Whoever asks wants to see the others at once.
const usageWait = 500 * time.Millisecond

// Usage says what the machines of all live nodes use, see api.Service.
func (m *Monitor) Usage(ctx context.Context) ([]api.Usage, error) {
	ctx, cancel := context.WithTimeout(ctx, usageWait)
	defer cancel()
	all := m.state.ListFromAll(ctx, rpc.Usage, rpc.Empty{}, func(resp rpc.UsageResponse) []api.Usage {
		if resp.Usage == nil {
			return nil
		}
		return []api.Usage{*resp.Usage}
	})
	slices.SortFunc(all, func(a, b api.Usage) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Node, b.Node)) })
	return append([]api.Usage{}, all...), nil
}

// meterPause is the shortest time over which a meter averages the use of processors. Readings within it get the last result.
const meterPause = time.Second

// A meter measures what the programs of this machine use.
type meter struct {
	mu   sync.Mutex // guards the following
	at   time.Time  // of the last reading; zero before the first
	busy float64    // seconds for which CPUs had worked then
	last api.Usage
}

// read returns what the machine uses now. It fails where there is no /proc.
func (m *meter) read(now time.Time) (api.Usage, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if now.Sub(m.at) < meterPause {
		return m.last, nil
	}
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return api.Usage{}, err
	}
	stat, err := proc.Stat()
	if err != nil {
		return api.Usage{}, err
	}
	memory, err := proc.Meminfo()
	if err != nil {
		return api.Usage{}, err
	}
	c := stat.CPUTotal
	busy := c.User + c.Nice + c.System + c.IRQ + c.SoftIRQ + c.Steal
	all := kibibytes(memory.MemTotal)
	free := kibibytes(memory.MemAvailable)
	m.last.Has = api.Resources{CPUs: api.CPUs(1000 * stdruntime.NumCPU()), Memory: all}
	m.last.Used.Memory = all - free
	if !m.at.IsZero() {
		m.last.Used.CPUs = api.CPUs(max(0, 1000*(busy-m.busy)/now.Sub(m.at).Seconds()))
	}
	m.at, m.busy = now, busy
	return m.last, nil
}

func kibibytes(n *uint64) api.Bytes {
	if n == nil {
		return 0
	}
	return api.Bytes(*n) << 10
}

// serveUsage says how much processor time and memory this machine uses.
func (m *Monitor) serveUsage(context.Context, rpc.Empty) (rpc.UsageResponse, error) {
	u, err := m.meter.read(time.Now())
	if err != nil {
		return rpc.UsageResponse{}, api.Errorf(api.NotSupported, "node %s cannot measure its resource usage: %v", m.cfg.Name, err)
	}
	u.Node, u.Name = m.state.ID, m.cfg.Name
	return rpc.UsageResponse{Usage: &u}, nil
}
