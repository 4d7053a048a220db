package logcopy

import (
	"os"
	"path/filepath"
	"sync"
	"syscall"
)

// The maps have paths as keys, so that parallel tests can share them.
var (
	Synced      sync.Map // the files and directories that have been synced
	FailingDirs sync.Map // the directories whose files cannot be synced
)

func init() {
	realSync := syncPath
	syncPath = func(path string) error {
		if _, fails := FailingDirs.Load(filepath.Dir(path)); fails {
			return &os.PathError{Op: "sync", Path: path, Err: syscall.EIO}
		}
		defer Synced.Store(path, nil)
		return realSync(path)
	}
}
