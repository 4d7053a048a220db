package reload

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// Each old agent keeps a file locked, by which the agent counts it. It ends when that is removed.
const oldSuffix = ".old"

const (
	// StopTime is how long an agent that stops waits for open requests and connections. An upgrade kills it after twice that.
	StopTime = 3 * time.Second

	maxStay    = 24 * time.Hour
	maxAlone   = 30 * time.Second // without an agent, nobody would tell an old one that a member was put out
	checkEvery = 500 * time.Millisecond
)

// Why an old agent ends before its connections have.
var (
	errDayOver     = errors.New("the old agent reached its one-day limit for draining connections")
	errOtherSecret = errors.New("the node has left its cluster, or the cluster secret was rotated")
	errAlone       = errors.New("the node no longer has an agent")
	errStopped     = errors.New("the agent was stopped")
)

// Stay counts a boot of this process as an old agent of dir, until end is called. The cause of the context that it returns says why the
// connections of that boot have to end. Secret is the one with which they were made. The end of ctx counts as a stop.
func Stay(ctx context.Context, dir *identity.Dir, boot string, secret identity.Secret) (_ context.Context, end func()) {
	return stayFor(ctx, maxStay, dir, boot, secret)
}

func stayFor(ctx context.Context, limit time.Duration, dir *identity.Dir, boot string, secret identity.Secret) (context.Context, func()) {
	staying, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	path := filepath.Join(dir.Path, folder, boot+oldSuffix)
	f, err := createLocked(path)
	if err != nil { // nobody could end it later
		time.AfterFunc(StopTime, func() { cancel(err) })
		return staying, func() { cancel(nil) }
	}
	go func() {
		began := time.Now()
		agentSeen := began
		for timing.Sleep(staying, checkEvery) {
			if !identity.LockFree(dir.LockPath()) {
				agentSeen = time.Now()
			}
			current, _, _ := dir.Secret() // one that cannot be read may be another one
			_, removed := os.Stat(path)
			switch {
			case current != secret:
				cancel(errOtherSecret)
			case time.Since(began) >= limit:
				cancel(errDayOver)
			case time.Since(agentSeen) >= maxAlone:
				cancel(errAlone)
			case removed != nil || ctx.Err() != nil:
				timing.Sleep(staying, StopTime)
				cancel(errStopped)
			}
		}
	}()
	return staying, func() {
		cancel(nil)
		_ = os.Remove(path) // without its lock it does not count
		_ = f.Close()
	}
}

func createLocked(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// CountOld returns how many old agents a data directory has.
func CountOld(dataDir string) (count int, err error) {
	paths, err := filesWith(dataDir, oldSuffix)
	for _, path := range paths {
		if !identity.LockFree(path) {
			count++
		}
	}
	return count, err
}

// StopOld has the old agents of a data directory stop. The agent cannot be reloaded afterwards. Also after an error the caller has to call
// wait, which returns when they have closed their connections, or have had the time for it.
func StopOld(dataDir string) (wait func(), err error) {
	paths, err := filesWith(dataDir, oldSuffix)
	var files []*os.File
	for _, path := range paths {
		if f, err := os.Open(path); err == nil { // else its agent has just ended
			files = append(files, f)
		}
	}
	deadline := time.Now().Add(StopTime + 2*checkEvery)
	wait = func() {
		tick := time.Tick(checkEvery / 10)
		for _, f := range files {
			for syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB) != nil && time.Now().Before(deadline) {
				<-tick
			}
			_ = f.Close() // nothing was written to it
		}
	}
	return wait, errors.Join(err, os.RemoveAll(filepath.Join(dataDir, folder)))
}

// filesWith returns the paths of the files in folder that have a suffix.
func filesWith(dataDir, suffix string) (paths []string, err error) {
	files, err := os.ReadDir(filepath.Join(dataDir, folder))
	if err != nil && !errors.Is(err, os.ErrNotExist) { // only agents under systemd have it
		return nil, err
	}
	for _, f := range files {
		if filepath.Ext(f.Name()) == suffix {
			paths = append(paths, filepath.Join(dataDir, folder, f.Name()))
		}
	}
	return paths, nil
}
