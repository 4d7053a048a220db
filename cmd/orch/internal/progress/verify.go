package progress

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

const (
	barWidth  = 30              // width of a progress bar, in characters
	lineEvery = 5 * time.Second // time between two progress lines for a node, if stderr is not a terminal
)

// Verifying shows the progress of the nodes that verify their replicas of a volume: with a bar for each on a terminal, and elsewhere
// with a line now and then.
type Verifying struct {
	screen *Screen
	report output.Reporter // prints above the bars
	redraw bool
	now    func() time.Time
	last   []api.Verification // each node's latest report, in the order in which they began
	told   map[api.NodeID]time.Time
}

// NewVerifying returns a Verifying that writes to out. Redraw says that this is a terminal on which lines can be drawn over.
func NewVerifying(out io.Writer, redraw bool, now func() time.Time) *Verifying {
	screen := NewScreen(out, "bars")
	return &Verifying{screen: screen, report: output.ReportTo(screen), redraw: redraw, now: now, told: map[api.NodeID]time.Time{}}
}

// Show displays a new progress report of one node. It lists the damaged files when the node first reports some.
func (p *Verifying) Show(v api.Verification) {
	i := slices.IndexFunc(p.last, func(o api.Verification) bool { return o.Node == v.Node })
	if i < 0 {
		i, p.last = len(p.last), append(p.last, api.Verification{})
	}
	if p.last[i].Damaged == 0 && v.Damaged > 0 {
		p.nameFiles(v)
	}
	p.last[i] = v
	switch {
	case p.redraw:
		p.screen.Show("bars", p.bars())
	case !v.State.Final() && v.Size > 0 && p.now().Sub(p.told[v.Node]) >= lineEvery:
		p.told[v.Node] = p.now()
		p.report.Notef("%s: %s", v.NodeName, howFar(v))
	}
}

// End removes the bars, and returns the last report of each node.
func (p *Verifying) End() []api.Verification {
	p.screen.Show("bars", nil)
	return p.last
}

func (p *Verifying) nameFiles(v api.Verification) {
	p.report.Notef("%s: checksums do not match for %s. Fetching the damaged data again:", v.NodeName, output.Count(v.Damaged, "file"))
	for _, file := range v.Files {
		p.report.Notef("  %s", file)
	}
	if more := v.Damaged - len(v.Files); more > 0 {
		p.report.Notef("  and %d more", more)
	}
}

func (p *Verifying) bars() []string {
	var t output.Table
	for _, v := range p.last {
		full := percent(v) * barWidth / 100
		t.Add(v.NodeName, "["+strings.Repeat("=", full)+strings.Repeat(" ", barWidth-full)+"]", howFar(v))
	}
	return t.Lines()
}

func howFar(v api.Verification) string {
	if v.State != api.CopyReading || v.Size == 0 {
		return string(v.State)
	}
	return fmt.Sprintf("read %d%% of %s", percent(v), api.Bytes(v.Size))
}

// percent returns how much of its replica a node has read, from 0 to 100. It caps the value, since a replica can grow meanwhile.
func percent(v api.Verification) int { return int(min(100, max(0, 100*v.Read/max(1, v.Size)))) }
