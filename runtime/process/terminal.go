package process

import (
	"io"
	"os"

	"github.com/creack/pty"
	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api"
)

// startOnTerminal starts the command with a terminal of its own.
func (x *execution) startOnTerminal(e api.Exec, c api.ExecClient) error {
	terminal, theirs, err := openTerminal()
	if err != nil {
		return err
	}
	defer theirs.Close()
	if e.Rows > 0 && e.Cols > 0 {
		err = resize(terminal, e.Rows, e.Cols)
	}
	if err == nil {
		x.cmd.Stdin = theirs
		x.cmd.Stdout = theirs
		x.cmd.Stderr = theirs
		x.cmd.SysProcAttr.Setctty = true
		err = x.cmd.Start()
	}
	if err != nil {
		terminal.Close()
		return err
	}
	x.terminal = terminal
	if e.Stdin {
		go func() { _, _ = io.Copy(terminal, c.Stdin) }() // it fails once the terminal is closed
	}
	x.outputs.Go(func() { x.copyOutput(c.Stdout, terminal) })
	return nil
}

// openTerminal returns a new terminal, and the end of it that is for a program. Reading the terminal
// can be interrupted by a deadline.
func openTerminal() (terminal, theirs *os.File, err error) {
	opened, theirs, err := pty.Open()
	if err != nil {
		return nil, nil, err
	}
	defer opened.Close()
	fd, err := unix.FcntlInt(opened.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	if err == nil {
		err = unix.SetNonblock(fd, true) // package pty makes it wait in the kernel
	}
	if err != nil {
		theirs.Close()
		return nil, nil, err
	}
	return os.NewFile(uintptr(fd), opened.Name()), theirs, nil
}

// resize tells a terminal its size. The kernel then sends SIGWINCH to the program.
func resize(terminal *os.File, rows, cols int) error {
	conn, err := terminal.SyscallConn()
	if err != nil {
		return err
	}
	size := &unix.Winsize{Row: uint16(rows), Col: uint16(cols)}
	failed := conn.Control(func(fd uintptr) { err = unix.IoctlSetWinsize(int(fd), unix.TIOCSWINSZ, size) })
	if failed != nil {
		return failed
	}
	return err
}
