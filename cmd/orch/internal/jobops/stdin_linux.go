package jobops

import "golang.org/x/sys/unix"

// ioctlUnreadBytes is FIONREAD.
const ioctlUnreadBytes = unix.TIOCINQ
