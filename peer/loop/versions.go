package loop

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
)

// This file stores the earlier versions of jobs in the directory identity.Replaced, with one file per job. The table also holds the most
// recent of these versions, so little is lost if the agent crashes before writing a file.

// historyPath returns the path of the file that stores the earlier versions of a job.
func (l *Loop) historyPath(job string) string {
	return filepath.Join(l.cfg.Dir.Path, identity.Replaced, job+".json")
}

// loadHistories reads the earlier versions of jobs from disk into the core, and deletes the files that are no longer needed.
// Errors are only logged, because a node can run without the history.
func (l *Loop) loadHistories(c *core.Core) {
	dir := filepath.Join(l.cfg.Dir.Path, identity.Replaced)
	files, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		l.log.WithError(err).Warn("failed to read the job history")
	}

	for _, file := range files {
		path := filepath.Join(dir, file.Name())
		log := l.log.WithField("file", path)

		// A file that is not named after a job is left over from a crash.
		job, isJSON := strings.CutSuffix(file.Name(), ".json")
		if isJSON && api.ValidJobName(job) {
			keep, err := loadHistoryFile(c, job, path)
			if err != nil {
				log.WithError(err).Warn("some earlier versions of job " + job + " cannot be read")
			}
			if keep {
				continue
			}
		}

		if err := atomicfile.Wipe(path); err != nil {
			log.WithError(err).Warn("failed to remove an obsolete file")
		}
	}
}

// loadHistoryFile reads one job's history into the core. It reports whether to keep the file, even if it returns an error.
func loadHistoryFile(c *core.Core, job, path string) (keep bool, err error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return true, err // keep a file that cannot be read
	}
	return c.Table.LoadHistory(job, data)
}

// beginSaveHistories returns a function that writes the changed job histories to disk. It returns nil if no history has changed, or if a
// previous write is still in progress. The core must be locked.
func (l *Loop) beginSaveHistories(c *core.Core) func(context.Context) {
	if l.savingHistory {
		return nil
	}
	jobs := c.Table.ChangedHistories()
	if len(jobs) == 0 {
		return nil
	}

	l.savingHistory = true
	return func(context.Context) {
		for _, job := range jobs {
			if err := l.saveHistory(job); err != nil {
				l.log.WithError(err).WithField("job", job).
					Warn("failed to store the job history; this node may lose earlier versions when it restarts")
			}
		}
		l.state.Update(func(*core.Core) { l.savingHistory = false })
	}
}

// saveHistory writes the earlier versions of one job to disk, or deletes its file if there are none.
func (l *Loop) saveHistory(job string) error {
	history := l.state.Get(func(c *core.Core) index.Replaced { return c.Table.History(job) })
	path := l.historyPath(job)
	if len(history) == 0 {
		return atomicfile.Wipe(path)
	}

	b, err := history.Encode(l.cfg.Secret.ClusterID())
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return atomicfile.Overwrite(path, b)
}
