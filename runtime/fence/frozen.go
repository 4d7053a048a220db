package fence

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"
)

// frozenFile is the name of the file, in the folder with the leases, that lists the frozen containers. The process that has frozen them
// keeps it locked. So if it lists some and is not locked, that process was killed, or could not resume them.
const frozenFile = "held"

// frozenList is the first JSON value in frozenFile: the frozen containers, and the machine's boot ID at that time. The file is
// overwritten and never truncated, so that a full disk does not prevent a freeze, and thus replication.
type frozenList struct {
	Containers []Container `json:"containers,omitempty"`
	Boot       string      `json:"boot,omitempty"`
}

// lockFrozen opens frozenFile in folder with the additional open flag, and locks it with the flock operation how until it is closed.
func lockFrozen(folder string, flag, how int) (*os.File, error) {
	f, err := os.OpenFile(filepath.Join(folder, frozenFile), os.O_RDWR|flag, 0o600)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), how); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// readFrozen returns the containers that the content of frozenFile lists. There are none if it is damaged, or from before the machine's
// restart.
func readFrozen(f io.Reader) []Container {
	var h frozenList
	if json.NewDecoder(f).Decode(&h) != nil || len(h.Containers) == 0 {
		return nil
	}
	if _, boot, err := sinceBoot(); err == nil && h.Boot != boot {
		return nil
	}
	return h.Containers
}

func writeFrozen(f *os.File, all []Container) error {
	h := frozenList{Containers: all}
	if len(all) > 0 {
		_, h.Boot, _ = sinceBoot() // readFrozen does without it too
	}
	b, err := json.Marshal(h)
	if err == nil {
		_, err = f.WriteAt(b, 0)
	}
	return err
}

func anyFrozen(folder string) bool {
	f, err := os.Open(filepath.Join(folder, frozenFile))
	if err != nil {
		return false
	}
	defer f.Close()
	return len(readFrozen(f)) > 0
}

// anyWork reports whether the folder has a lease or lists a frozen container, so that a fence process is needed.
func anyWork(folder string) bool { return anyLease(folder) || anyFrozen(folder) }

// enforce kills the containers whose leases have run out, and then resumes those that a dead process has left frozen. In the other
// order, a container could write after a failover to another node. What does not succeed is tried again with the next call.
func enforce(folder string) {
	killExpired(folder)
	if !anyFrozen(folder) {
		return
	}
	f, err := lockFrozen(folder, 0, syscall.LOCK_EX|syscall.LOCK_NB)
	if err != nil {
		return
	}
	defer f.Close()
	_ = resumeAll(f, readFrozen(f), nil)
}

// resumeAll thaws the containers in all. It then writes to f, the locked frozenFile, those that could not be thawed, together with those
// in left.
func resumeAll(f *os.File, all, left []Container) (err error) {
	for _, c := range all {
		if fault := c.resume(); fault != nil {
			err = errors.Join(err, fmt.Errorf("container %.12s cannot be resumed: %w", c.ID, fault))
			left = append(left, c)
		}
	}
	return errors.Join(err, writeFrozen(f, left))
}
