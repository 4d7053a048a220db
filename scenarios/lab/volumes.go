package lab

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/docker/docker/api/types/volume"

	"github.com/exitae337/orchestergo/api"
)

// removeDeletedVolumes erases the deleted volumes that the nodes of the lab in dir keep outside it, which no agent would expire any more.
func removeDeletedVolumes(dir string) error {
	var records []string
	for _, dataDir := range []string{"data", diskDir + "/data"} {
		found, _ := filepath.Glob(filepath.Join(dir, "*", dataDir, "deleted", "*@*")) // fails only for a malformed pattern
		records = append(records, found...)
	}

	var err error
	for _, file := range records {
		var record struct{ Dir string }
		content, readErr := os.ReadFile(file)
		if readErr == nil && json.Unmarshal(content, &record) == nil && strings.Contains(record.Dir, "orch-deleted") {
			readErr = errors.Join(os.RemoveAll(record.Dir), os.RemoveAll(record.Dir+".erasing"))
		}
		err = errors.Join(err, readErr)
	}
	return err
}

// removeVolumes removes the volumes that [Config.VolumePrefix] describes. The lab's containers must be gone.
func (l *Lab) removeVolumes(ctx context.Context) error {
	engine := l.Engine()
	if l.cfg.VolumePrefix == "" || engine == nil {
		return nil
	}

	list, err := engine.VolumeList(ctx, volume.ListOptions{})
	if err != nil {
		return fmt.Errorf("list volumes: %w", err)
	}

	var errs []error
	for _, v := range list.Volumes {
		owner := api.NodeID(v.Labels[labelNode])
		ofTask := owner != "" && l.NodeByID(owner) != nil
		if ofTask || strings.HasPrefix(v.Name, l.cfg.VolumePrefix) {
			errs = append(errs, engine.VolumeRemove(ctx, v.Name, true))
		}
	}
	return errors.Join(errs...)
}
