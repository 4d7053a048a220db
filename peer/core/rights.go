package core

import (
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// NoteSecrets has the secrets of a job note its project, unless jobs of other projects use them too. Only names that two
// projects can claim need that, such as shop_eu_key. A value that a person sets at the same time has the greater stamp.
func (c *Core) NoteSecrets(spec api.Job, now time.Time) {
	project := spec.Project()
	for _, f := range spec.Secrets {
		old := c.index.Secret(f.Secret)
		if project == "" || old == nil || old.Project == project || strings.Count(f.Secret, "_") < 2 ||
			slices.ContainsFunc(c.index.JobsWithSecret(f.Secret), func(job string) bool { return c.index.Jobs[job].Spec.Project() != project }) {
			continue
		}
		next := *old
		next.Project, next.Stamp = project, c.writer.Next(old.Stamp)
		next.Stamp.Writer = record.AutoWriter + next.Stamp.Writer
		if r, err := next.Record(now); err == nil && len(r.Value) <= gossip.MaxValue {
			c.put(next.Record, now)
		}
	}
}
