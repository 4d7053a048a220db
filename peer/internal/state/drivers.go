package state

import "github.com/exitae337/orchestergo/runtime"

// DriverWith returns the driver of a node that has what D asks for, or nil.
func DriverWith[D any](p *State) (found D) {
	for _, driver := range p.Drivers {
		if d, ok := driver.(D); ok {
			return d
		}
	}
	return found
}

// isMounted returns the function that core.Config wants, or nil.
func (p *State) isMounted() func(string) bool {
	if d := DriverWith[runtime.MountDriver](p); d != nil {
		return d.IsMounted
	}
	return nil
}
