package migrate

// This file identifies a finished migration for the record of the volume.

// Move returns the ID under which [Migration.Finish] has added this move to the data's lineage, or 0.
func (m *Migration) Move() uint64 {
	if len(m.lineage) == 0 {
		return 0
	}
	return uint64(m.lineage[len(m.lineage)-1])
}
