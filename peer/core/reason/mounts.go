package reason

// NoDisk begins the reason of an attempt that is not started before a disk is mounted.
const NoDisk = "waits for the disk of its data: "
