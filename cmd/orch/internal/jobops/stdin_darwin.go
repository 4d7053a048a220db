package jobops

// ioctlUnreadBytes is FIONREAD, which package unix lacks on this system.
const ioctlUnreadBytes = 0x4004667f
