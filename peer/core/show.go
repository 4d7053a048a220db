package core

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// ShowJob returns a job as users see it now.
func (c *Core) ShowJob(j *record.Job, now time.Time) api.Job { return status.Job(c.view(now), j) }
