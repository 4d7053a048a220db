package console

import (
	"net"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/prometheus/procfs"
)

// socketDirs returns the directories in which a program of this network namespace has a Unix socket named like the agent's. Any user
// can have opened these, so the caller has to check their owners.
func socketDirs() (dirs []string) {
	kernel, err := procfs.NewDefaultFS()
	if err != nil {
		return nil
	}
	table, err := kernel.NetUNIX()
	if err != nil {
		return nil
	}
	for _, row := range table.Rows {
		if dir := filepath.Dir(row.Path); filepath.IsAbs(dir) && filepath.Base(row.Path) == LocalSocket && !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// defaultIsTaken reports whether a program of root or of this user listens at DefaultAPI, and on no other address.
func defaultIsTaken() bool {
	kernel, err := procfs.NewDefaultFS()
	if err != nil {
		return false
	}
	table, _ := kernel.NetTCP() //nolint:staticcheck // netlink is faster, but a command asks only once
	for _, row := range table {
		if row.RemPort == 0 && isOwnUser(int(row.UID)) &&
			net.JoinHostPort(row.LocalAddr.String(), strconv.FormatUint(row.LocalPort, 10)) == DefaultAPI {
			return true
		}
	}
	return false
}
