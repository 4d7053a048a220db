package state

// DriverWith returns a driver of the node that implements the interface D, or nil.
func DriverWith[D any](s *State) (found D) {
	for _, driver := range s.Drivers {
		if d, ok := driver.(D); ok {
			return d
		}
	}
	return found
}
