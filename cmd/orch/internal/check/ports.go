package check

import (
	"fmt"
	"strconv"

	"github.com/exitae337/orchestergo/api"
)

// checkPorts lists the ingress ports that a node cannot open, and those that two jobs ask for.
func (c *comparison) checkPorts() {
	for _, s := range c.Services {
		for _, j := range c.Jobs {
			for _, p := range s.Ingress {
				wantsTasks := j.Replicas > 0 && j.Status != nil && j.Status.State != api.JobStopped
				if j.Name != s.Job && j.HasIngress(p.Published) && wantsTasks {
					c.found = append(c.found, Finding{
						Kind: NotServed, Rule: "port", Job: j.Name, Subject: strconv.Itoa(p.Published), Expected: "an open port",
						Found: fmt.Sprintf("port %d is forwarded to the older job %s instead of %s; to remove the port from either job, run: orch update JOB --port-rm %[1]d",
							p.Published, s.Job, j.Name),
					})
				}
			}
		}
		for _, p := range s.ClosedPorts {
			c.add(p.Node, Finding{
				Kind: NotServed, Rule: "port", Job: s.Job, Subject: strconv.Itoa(p.Port),
				Found: fmt.Sprintf("port %d is not forwarded to %s: %s", p.Port, s.Job, p.Reason), Expected: "an open port",
			})
		}
	}
}
