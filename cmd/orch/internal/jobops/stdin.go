package jobops

import (
	"os"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// warnOfUnreadInput prints a warning if stdin has input that the named command has not passed on. It is called at the end, by
// when the writer of a pipe has had time to write.
func warnOfUnreadInput(env *console.Env, command string) {
	if !hasInput(env) {
		return
	}
	env.Report().Warnf("stdin was not passed to the command; use %s -i to attach it, or </dev/null to silence this warning", command)
}

// hasInput reports whether stdin is a file or a pipe from which bytes could be read now. It reads none, and does not wait.
func hasInput(env *console.Env) bool {
	stdin, ok := env.Stdin.(*os.File)
	if !ok || env.IsTerminal(stdin) {
		return false
	}

	raw, err := stdin.SyscallConn()
	if err != nil {
		return false
	}

	var unread int
	_ = raw.Control(func(fd uintptr) { // it fails only if stdin is closed
		unread, err = unix.IoctlGetInt(int(fd), ioctlUnreadBytes)
	})
	return err == nil && unread != 0
}
