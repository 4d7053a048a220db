package jobspec

import (
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// copyFlags say which copies of the named volumes other nodes have.
type copyFlags struct {
	count           int
	every, maxPause Seconds
}

func (c *copyFlags) register(set *pflag.FlagSet) {
	set.IntVar(&c.count, "copies", 0, "keep copies of the named volumes on `N` other nodes, up to a minute old, in case the task's node is lost; a lower number deletes copies with their history")
	set.Var(&c.every, "copy-every", "how often the copies are brought up to date (default 1m)")
	set.Var(&c.maxPause, "max-pause", "how long the tasks may stand still each time (default 1s)")
}

func (f *Flags) setCopies(job *api.Job) error {
	if f.set.Changed("copies") {
		job.Copies = f.copies.count
	}
	for _, flag := range []struct {
		name  string
		value Seconds
		to    *api.Duration
	}{{"copy-every", f.copies.every, &job.CopyEvery}, {"max-pause", f.copies.maxPause, &job.MaxPause}} {
		if !f.set.Changed(flag.name) {
			continue
		}
		if job.Copies == 0 {
			return exit.Usagef("--%s is about copies, and the job has none: add --copies 1", flag.name)
		}
		*flag.to = api.Duration(flag.value)
	}
	return nil
}
