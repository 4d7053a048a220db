package console

import (
	"net"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// DefaultAPI is where the API listens, and where commands look for it, unless they are told another address.
const DefaultAPI = "127.0.0.1:7070"

// LocalSocket is the name of a Unix socket in the data directory. An agent whose API is not on loopback also serves it there, so that
// commands on its machine need neither an address nor a token.
const LocalSocket = "orch-api.sock"

// LocalAPI returns the address of the socket on which the agent of a data directory serves this user, or "" if there is none.
func LocalAPI(dataDir string) string {
	path, err := filepath.Abs(filepath.Join(dataDir, LocalSocket))
	if err != nil || !isTrusted(path) {
		return ""
	}
	c, err := net.DialTimeout("unix", path, time.Second)
	if err != nil {
		return ""
	}
	_ = c.Close() // nothing was sent
	return "unix://" + path
}

// FindLocalAPI is like [LocalAPI] if the data directory is not known. It returns the address only if exactly one agent on this
// machine serves this user on such a socket, and no program of root or of this user listens at [DefaultAPI]. Otherwise it returns
// "".
func FindLocalAPI() (address string) {
	for _, dir := range socketDirs() {
		found := LocalAPI(dir)
		switch {
		case found == "" || found == address:
		case address != "":
			return ""
		default:
			address = found
		}
	}
	if address == "" || defaultIsTaken() {
		return ""
	}
	return address
}

// isTrusted reports whether path is a socket of root or of this user, which nobody else can have put there or can replace.
func isTrusted(path string) bool {
	info, err := os.Lstat(path)
	if err != nil || info.Mode()&os.ModeSocket == 0 || !isOwnFile(info) {
		return false
	}
	dir, err := filepath.EvalSymlinks(filepath.Dir(path))
	return err == nil && isProtected(dir) && (dir == filepath.Dir(path) || isProtected(filepath.Dir(path)))
}

// isProtected reports whether dir and all its parents belong to root or to this user, and none lets every user replace its entries.
func isProtected(dir string) bool {
	for ; ; dir = filepath.Dir(dir) {
		info, err := os.Lstat(dir)
		if err != nil || !isOwnFile(info) || isOpenToAll(info) {
			return false
		}
		if dir == filepath.Dir(dir) {
			return true
		}
	}
}

func isOwnFile(info os.FileInfo) bool {
	st, ok := info.Sys().(*syscall.Stat_t)
	return ok && isOwnUser(int(st.Uid))
}

// isOwnUser reports whether uid is that of root or of this user.
func isOwnUser(uid int) bool { return uid == 0 || uid == os.Geteuid() }

// isOpenToAll reports whether info is of a directory whose entries every user can replace.
func isOpenToAll(info os.FileInfo) bool {
	return info.IsDir() && info.Mode().Perm()&0o002 != 0 && info.Mode()&os.ModeSticky == 0
}
