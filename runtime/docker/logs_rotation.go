package docker

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// clockTick is how far the time at which a file was created can lag behind the clock. A container takes longer than that to start.
const clockTick = 10 * time.Millisecond

var _ runtime.LogRotator = (*Driver)(nil)

// HasRotatedLog implements [runtime.LogRotator]. The engine does not report rotations, so this works only if the agent can see the log's
// files. The first of them is created before the container's program starts, and each later one for a line that was already written.
func (d *Driver) HasRotatedLog(ctx context.Context, id string) bool {
	in, _, err := d.inspect(ctx, id)
	if err != nil || in.HostConfig == nil {
		return false
	}

	path := lastLogFile(in)
	if path == "" {
		return false
	}
	if _, err := os.Stat(path + ".gz"); err == nil {
		return true // compression has replaced the file, so its age is unknown, and the log has reached its limit
	}

	created := birthTime(path)
	if created.IsZero() {
		return false
	}

	var firstLine time.Time
	_, _ = d.logs(ctx, in, api.LogOptions{Tail: -1}, func(line api.LogLine) error { // without a line, nothing is known
		firstLine = line.Time
		return errors.New("only the first line is needed")
	})
	return !firstLine.IsZero() && created.After(firstLine.Add(-clockTick))
}

// lastLogFile returns the path that the oldest file of a container's log has once the log has all its files. It returns "" if the log is
// not rotated.
func lastLogFile(in container.InspectResponse) string {
	config := in.HostConfig.LogConfig
	path, files := in.LogPath, config.Config["max-file"]
	switch {
	case config.Type == "local":
		containers := filepath.Dir(filepath.Dir(in.HostnamePath))
		path = filepath.Join(containers, in.ID, "local-logs", "container.log")
		files = cmp.Or(files, "5")
	case config.Type != "json-file" || config.Config["max-size"] == "":
		return ""
	}

	if n, _ := strconv.Atoi(files); n > 1 { // json-file has one file by default
		path += "." + strconv.Itoa(n-1)
	}
	return path
}
