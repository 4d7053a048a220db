package sim

import (
	"time"
)

// split adds steps that cut the first n hosts off from the others for the time d.
func (p *Plan) split(at time.Duration, n int, d time.Duration) {
	for i := range n {
		for j := n; j < p.Nodes; j++ {
			p.Steps = append(p.Steps, Step{At: at, Do: "cut", Host: i, Peer: j, For: d})
		}
	}
}
