package console

// socketDirs returns nothing, since macOS has no table of sockets to read. Commands need ORCH_DATA_DIR there.
func socketDirs() []string { return nil }

func defaultIsTaken() bool { return false }
