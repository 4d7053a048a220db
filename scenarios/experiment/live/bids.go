package live

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/scenarios/experiment/results"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// countBids records the new bids of nodes, if the experiment measures them. An agent's count is lost with the agent, so it must be
// read before a fault.
func (x *run) countBids(ctx context.Context, nodes []*lab.Node) {
	if x.bids == nil {
		return
	}

	for _, n := range x.answering(nodes) {
		e := results.Event{What: results.LabBids, Nodes: []string{n.Name}}
		total, err := bidsOf(ctx, n)
		if err != nil {
			e.Text = fmt.Sprintf("cannot read the bids of %s: %v", n.Name, err)
			x.note(e)
			continue
		}

		x.mu.Lock()
		e.Bids = total - x.bids[n.PID()]
		x.bids[n.PID()] = total
		x.mu.Unlock()
		x.note(e)
	}
}

// bidsOf returns how many calls for bids a node's agent has answered since it started.
func bidsOf(ctx context.Context, n *lab.Node) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, checkLimit)
	defer cancel()
	metrics, err := n.Raw(ctx, "/metrics")
	if err != nil {
		return 0, err
	}

	for line := range strings.Lines(string(metrics)) {
		if value, ok := strings.CutPrefix(line, "orch_bids_total "); ok {
			total, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
			return int(total), err
		}
	}
	return 0, errors.New("its metrics have no orch_bids_total")
}
