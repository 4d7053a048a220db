package crash

import "golang.org/x/sys/unix"

// forbidCore keeps the kernel from dumping this process. RLIMIT_CORE would not do: dumps that are piped to a program ignore it, and
// tasks would inherit it.
//
// From then on, other processes need CAP_SYS_PTRACE to open /proc/PID/exe of this one, and so do its children.
func forbidCore() error { return unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0) }
