package crash

import "golang.org/x/sys/unix"

// forbidCore keeps the kernel from dumping this process. The hard limit stays, so that tasks can ask for dumps of their own.
func forbidCore() error {
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_CORE, &limit); err != nil {
		return err
	}
	limit.Cur = 0
	return unix.Setrlimit(unix.RLIMIT_CORE, &limit)
}
