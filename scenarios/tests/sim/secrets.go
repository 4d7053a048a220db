package sim

import (
	"fmt"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// This file has the steps and checks for secrets. The job "keeper" uses the secret "pin".

// setSecret gives a secret its n-th value, or removes it if n is 0.
func (s *Sim) setSecret(at *host, what, name string, n int) {
	if !at.awake() {
		return
	}
	c, now := at.agent.core, at.agent.now()
	r, err := c.Editor().RemoveSecret(name, now)
	if n > 0 {
		value := fmt.Sprint(n)
		r, err = c.Editor().SetSecret(name, record.SealedValue{Version: value, Size: len(value), Sealed: []byte(value)}, now)
	}
	if err == nil && r != nil {
		recs := []gossip.Record{*r}
		c.Table.SetPrecedence(recs, at.agent.reachesMajority())
		s.store(at, what, recs[0])
	}
}

// outdated names a job that does not use the present value of its secret, or returns "". If its tasks have
// failed with that value, the job keeps the one before.
func outdated(agents []*agent) string {
	j := agents[0].core.Table.Job("keeper")
	if j == nil || j.Removed || j.Rollback != nil {
		return ""
	}
	for _, f := range j.Spec.Secrets {
		if now, err := status.Secrets(agents[0].core.World(agents[0].now()), f.Secret); err == nil && now[0].Version != f.Version {
			return fmt.Sprintf("outdated: job keeper has value %q of its secret, and the present one is %q", f.Version, now[0].Version)
		}
	}
	return ""
}

// pinFile returns the secret files of the job "keeper".
func pinFile() []api.SecretFile { return []api.SecretFile{{Secret: "pin"}} }
