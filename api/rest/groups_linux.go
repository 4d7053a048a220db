package rest

import (
	"fmt"
	"os"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/prometheus/procfs"
)

// isInGroup reports whether the owner of a client's socket is a member of a group.
func isInGroup(client socket, gid int) bool {
	group := strconv.Itoa(gid)
	if account, err := user.LookupId(strconv.Itoa(client.uid)); err == nil {
		groups, _ := account.GroupIds() // after an error, the processes decide
		if slices.Contains(groups, group) {
			return true
		}
	}

	// Without cgo, package user reads only /etc/passwd and /etc/group. A process also has the groups that it got from LDAP or from
	// systemd. Only root can see which process of another user has the socket.
	processes, _ := procfs.AllProcs()
	return slices.ContainsFunc(processes, func(p procfs.Proc) bool {
		if !slices.Contains(groupsOf(p.PID, client.uid), group) {
			return false
		}
		files, _ := p.FileDescriptorTargets() // the process may have exited
		return slices.Contains(files, fmt.Sprintf("socket:[%d]", client.inode))
	})
}

// groupsOf returns the real group and the supplementary groups of a process. It returns nil unless the process belongs to uid.
func groupsOf(pid, uid int) (groups []string) {
	dir := "/proc/" + strconv.Itoa(pid)
	info, err := os.Stat(dir)
	if err != nil || int(info.Sys().(*syscall.Stat_t).Uid) != uid {
		return nil
	}

	status, _ := os.ReadFile(dir + "/status") // the process may have exited
	for line := range strings.Lines(string(status)) {
		name, value, _ := strings.Cut(line, ":")
		ids := strings.Fields(value)
		switch {
		case name == "Gid" && len(ids) > 0:
			groups = append(groups, ids[0])
		case name == "Groups":
			groups = append(groups, ids...)
		}
	}
	return groups
}
