package record

// VolumeGroup is what moves at once: slots, and the named volumes that they mount.
type VolumeGroup struct {
	Slots   []SlotKey
	Volumes []string // that exist
	Unmade  []string // that no task has started with yet, so that there is nothing to copy
}
