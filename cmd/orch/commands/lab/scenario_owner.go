package lab

import (
	"os"
	"strconv"

	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/scenarios/experiment/results"
)

// sudoUser returns the user who has made this process root with sudo, or nil.
func sudoUser(env *console.Env) *results.Owner {
	uid, badUID := strconv.Atoi(env.Getenv("SUDO_UID"))
	gid, badGID := strconv.Atoi(env.Getenv("SUDO_GID"))
	if os.Geteuid() != 0 || badUID != nil || uid <= 0 {
		return nil
	}
	if badGID != nil {
		gid = -1 // keeps the group
	}
	return &results.Owner{UID: uid, GID: gid}
}

// writeReports writes the reports of a result, and warns if the user who called sudo could not be made the owner of its files.
func writeReports(env *console.Env, r *results.Result, dir string) error {
	err := r.WriteReports(dir)
	if r.Owner != nil && r.Owner.Err != nil {
		env.Report().Warnf("cannot make user %d the owner of the results: %v", r.Owner.UID, r.Owner.Err)
	}
	return err
}
