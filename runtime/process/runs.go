package process

import (
	"os"
	"path/filepath"
	"slices"
	"time"
)

// An attempt that is restarted in place appends to its logs, as a container does. Their lines have no times, so the driver records where
// each earlier run has ended.

// maxRuns is how many earlier runs of an attempt are told apart. Older ones count as one.
const maxRuns = 100

// A run describes the output of one start of an attempt.
type run struct {
	StartedAt time.Time            `json:"started_at"`
	Ends      [len(streams)]logEnd `json:"ends"`
}

// A logEnd is the end of the log of one stream.
type logEnd struct {
	Size    int64     `json:"size"`
	Written time.Time `json:"written"` // the time of the last write
}

// lastWrite returns the latest time that a line of the run can have.
func (r run) lastWrite() time.Time {
	return slices.MaxFunc([]time.Time{r.StartedAt, r.Ends[0].Written, r.Ends[1].Written}, time.Time.Compare)
}

func logPath(dir, stream string) string { return filepath.Join(dir, stream+".log") }

// earlierRuns returns the runs before the attempt's last one, oldest first.
func earlierRuns(dir string) (runs []run) {
	_ = readJSON(filepath.Join(dir, runsFile), &runs) // most attempts have no such file
	return runs
}

// endRun prepares the logs of an exited attempt for its next start, and returns all its runs. It fails if the logs cannot be continued.
func endRun(old attempt) ([]run, error) {
	last := run{StartedAt: old.wrapper.StartedAt}
	for i, stream := range streams {
		var err error
		last.Ends[i], err = endLastLine(logPath(old.dir, stream))
		if err != nil {
			return nil, err
		}
	}

	runs := append(earlierRuns(old.dir), last)
	if len(runs) > maxRuns {
		runs[1].StartedAt = runs[0].StartedAt
		runs = runs[1:]
	}
	return runs, nil
}

// endLastLine adds a newline to a log that lacks the last one, so that the next run does not continue that line.
func endLastLine(path string) (logEnd, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_APPEND, 0)
	if err != nil {
		return logEnd{}, err
	}
	defer f.Close()

	info, err := f.Stat()
	if err != nil {
		return logEnd{}, err
	}
	end := logEnd{Size: info.Size(), Written: info.ModTime()}
	if end.Size == 0 {
		return end, nil
	}

	var last [1]byte
	if _, err := f.ReadAt(last[:], end.Size-1); err != nil || last[0] == '\n' {
		return end, err
	}
	end.Size++
	_, err = f.WriteString("\n")
	return end, err
}

// moveLogs moves the logs of an attempt's earlier runs into its new directory.
func moveLogs(from, to string, runs []run) error {
	if err := createJSON(filepath.Join(to, runsFile), runs); err != nil {
		return err
	}
	for _, stream := range streams {
		if err := os.Rename(logPath(from, stream), logPath(to, stream)); err != nil {
			return err
		}
	}
	return nil
}
