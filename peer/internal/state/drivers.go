package state

// DriverWith returns the driver of a node that has what D asks for, or nil.
func DriverWith[D any](p *State) (found D) {
	for _, driver := range p.Drivers {
		if d, ok := driver.(D); ok {
			return d
		}
	}
	return found
}
